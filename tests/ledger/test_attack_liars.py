"""No member steers the audit, whatever it writes beside sound replicas: `tests.corpus.liars`."""

import shutil
from pathlib import Path
from random import Random

import pytest

from tclearn.ledger.audit import AuditOptions, Judgement, Level, audit_run
from tclearn.ledger.audit.attribution import list_proven_faults
from tests.corpus.liars import LIES, WORLDS, Case, files, liars_of
from tests.support.campaign import thinned, tries

pytestmark = pytest.mark.slow

CASES = tries(200, 800)
PARTS = tries(4, 4)
"""Each has worlds of its own."""
RARE = {0: (13, 16, 17, 32), 1: (20,), 2: (13, 17, 28), 3: (28,)}
"""By part, the cases that reach lines of the audit which the first twelve do not."""


@pytest.mark.campaign
@pytest.mark.parametrize("part", range(PARTS))
def test_whatever_liars_write_convicts_nobody_honest_and_clears_nobody(
    tmp_path: Path, part: int
) -> None:
    worlds = [make(Random(f"{part}")) for make in WORLDS]
    recorded = [files(each) for each in worlds]
    for number in thinned(range(CASES // PARTS), (*range(12), *RARE.get(part, ()))):
        rng = Random(f"{part} {number}")
        world = worlds[number % len(worlds)]
        run = tmp_path / str(number)
        for name, content in recorded[number % len(worlds)].items():
            (run / name).parent.mkdir(parents=True, exist_ok=True)
            (run / name).write_bytes(content)
        case = Case(run, world, liars_of(world, rng), rng)
        lies = rng.choices(LIES, k=rng.randint(1, 4))
        for lie in lies:
            lie(case)
        try:
            check(case)
        except Exception as error:
            told = ", ".join(each.__name__ for each in lies)
            error.add_note(f"part {part}, number {number}: {', '.join(case.liars)}: {told}")
            raise
        shutil.rmtree(run)


def check(case: Case) -> None:
    """Audit a run, half of them with an anchor."""
    anchor = case.rng.choice((None, case.world.anchor))
    level = case.rng.choice((Level.L2, Level.L3))
    report = audit_run(case.run, AuditOptions(level=level, anchor=anchor))
    named = {each.node for each in list_proven_faults(report.findings, report.recorded)}
    named |= {each.node for each in report.excluded}  # by a quorum, if the evidence file is gone
    assert not named & {*case.honest}
    fled = set() if anchor else {each for each in case.liars if case.begins_anew(each)}
    assert case.world.culprits - fled <= named
    invalid = {each.node for each in report.replicas if each.judgement is Judgement.INVALID}
    assert not invalid & {*case.honest}
    folders = {path.name for path in (case.run / "ledger").iterdir()}
    assert {*case.world.nodes} - folders <= {*report.missing}
