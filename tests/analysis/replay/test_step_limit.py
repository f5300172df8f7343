"""Level L4 checks each step against the limit, and L5 repeats the trial that set it."""

from dataclasses import replace

import pytest

from tclearn.analysis.replay.audit import audit_by_replay
from tclearn.simulation.coalition import bootstrap
from tclearn.simulation.coalition.hospital import validation
from tclearn.simulation.runs.writing.running import run
from tests.support.seven_in_turn import WIDE, poison, seven

pytestmark = pytest.mark.slow

SMALL = "hospitals=4", "rounds=4"
ENLARGES = poison("hospital: 1, attack: scaling, factor: 50")


def run_with_limit(out, factor):
    """A run of an edited program, whose limit is a multiple of the true one, or absent."""
    find = bootstrap.find_step_limit

    def falsify(*arguments):
        limit = find(*arguments)
        return factor and replace(limit, weights=int(factor * limit.weights))

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(bootstrap, "find_step_limit", falsify)
        run(seven(*SMALL), out)
    return out


def test_shortened_and_refused_steps_are_reproduced(tmp_path):
    result = run(seven(*SMALL, WIDE, ENLARGES, "proof={norm_bound: 50}"), tmp_path / "run")
    assert "too-far" in set(result.verdicts.reason)
    assert result.updates.kept_share.min() < 1
    report = audit_by_replay(tmp_path / "run", "L5")
    assert (report.findings, report.unchecked) == ((), ())


def test_verdicts_that_ignore_the_limit_are_not_reproduced(tmp_path):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(validation, "refuse_long_step", lambda verdict, *_: verdict)
        run(seven(*SMALL, ENLARGES), tmp_path / "run")
    (difference,) = audit_by_replay(tmp_path / "run", "L4").unchecked
    assert difference.startswith("Not reproduced: verdicts on models")


@pytest.mark.parametrize("factor", [10, 0.5, None])
def test_a_limit_that_the_trial_does_not_give_is_a_finding(tmp_path, factor):
    report = audit_by_replay(run_with_limit(tmp_path / "run", factor), "L5")
    assert [each.code for each in report.findings] == ["STEP_LIMIT_DIFFERS"]


def test_a_last_digit_blames_nobody_and_only_a_tolerance_excuses_it(tmp_path):
    out = run_with_limit(tmp_path / "run", 1.02)
    strict = audit_by_replay(out, "L5")
    assert not strict.findings
    assert "a step limit of" in strict.unchecked[0]
    tolerant = audit_by_replay(out, "L5", tolerance_ppm=10_000)
    assert tolerant.tolerated
    assert not tolerant.unchecked
