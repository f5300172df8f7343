"""A hospital that is misled into another decision is no fork, unless it records that block."""

import json
import shutil

import pytest

import tclearn
from tclearn.analysis.ending.run_ending import LedgerStatus, read_ending
from tclearn.ledger.audit import Judgement, audit_run
from tclearn.reports.run.answers import list_answers
from tclearn.simulation.coalition.accounts import Disagreement
from tclearn.simulation.coalition.monitor import decisions
from tests.support.forge import Forge, start
from tests.support.reporting import read_answers
from tests.support.unlike_trust import any_of, core_with, store_run

pytestmark = pytest.mark.slow

EQUIVOCATION = {"kind": "equivocate", "hospital": "d"}
MISLED = core_with(e=any_of(1, "d")) | {"rounds": 3, "faults": [EQUIVOCATION]}


@pytest.fixture(scope="module")
def misled(tmp_path_factory):
    return store_run(tmp_path_factory.mktemp("misled"), **MISLED)


def test_equal_copies_are_no_fork(misled):
    assert len({end.chain_head for end in misled.facts.replicas.values()}) == 1
    assert misled.facts.disagreement == Disagreement(
        is_recorded=False, misled=("e",), intact=("a", "b", "c"), do_intact_agree=True
    )
    ending = read_ending(misled)
    assert ending.ledger is LedgerStatus.COMPLETE
    assert "e was misled" in read_answers(list_answers(misled, ending))["ledger"]
    assert audit_run(misled.path).judgement is Judgement.VALID


@pytest.fixture(scope="module")
def lagging(tmp_path_factory):
    times = {"e": "1 s", "c": "50 min"}
    crashes = [{"kind": "crash", "hospital": name, "at": at} for name, at in times.items()]
    keys = MISLED | {"faults": [EQUIVOCATION, *crashes]}
    return store_run(tmp_path_factory.mktemp("lagging"), **keys)


def test_a_later_crash_leaves_the_hospitals_of_a_slot_intact(lagging):
    assert lagging.facts.disagreement.intact == ("a", "b", "c")


def test_a_copy_that_lags_is_no_fork_either(lagging, tmp_path):
    run = lagging
    assert len({end.chain_head for end in run.facts.replicas.values()}) > 1
    assert (run.facts.has_disagreement, run.facts.has_fork) == (True, False)
    tclearn.share(run.path, tmp_path / "copy")
    for folder in run.path, tmp_path / "copy":
        assert not any("reports a fork" in doubt for doubt in audit_run(folder).not_ruled_out)


@pytest.mark.parametrize("is_removed", [False, True])
def test_an_earlier_run_has_no_fork_if_all_its_copies_agree(is_removed, lagging, tmp_path):
    folder = shutil.copytree(lagging.path, tmp_path / "run")
    stated = lagging.facts.as_json()
    del stated["disagreement"]
    (folder / "run.json").write_text(json.dumps(stated))
    if is_removed:
        shutil.rmtree(folder / "ledger" / "e")
    assert any("reports a fork" in doubt for doubt in audit_run(folder).not_ruled_out) == is_removed
    assert (read_ending(tclearn.load_run(folder)).ledger is LedgerStatus.FORKED) == is_removed


def judge(values, correct):
    """Judge the values of h1 to h4, of which three are a quorum; capitals are recorded."""
    seen = decisions.Decisions()
    for number, value in enumerate(values, 1):
        seen.add(f"h{number}", 1, value.lower().encode(), is_recorded=value.isupper())
    seen.forget(1)
    names = {f"h{number}" for number in correct}
    found = seen.judge(start(Forge().genesis()), names, names)
    return found.is_recorded, found.misled, found.intact, found.do_intact_agree


@pytest.mark.parametrize(
    ("values", "correct", "expected"),
    [
        ("XY", "12", (True, (), (), None)),
        ("Xy", "12", (False, ("h2",), (), None)),
        ("xxxY", "123", (False, ("h4",), ("h1", "h2", "h3"), True)),
        ("XXY", "123", (True, (), ("h1", "h2", "h3"), False)),
    ],
)
def test_the_intact_hospitals_or_else_the_only_block_tell_who_was_misled(values, correct, expected):
    assert judge(values, correct) == expected


def test_a_search_that_gives_up_calls_nobody_intact(monkeypatch):
    monkeypatch.setattr(decisions, "SEARCH_STEPS_MAX", 0)
    assert judge("XXXy", "123") == (False, ("h4",), None, None)
