"""Row counts are committed: who claims more is refused, convicted, and weighs nothing."""

from pathlib import Path

import pytest

from tclearn.ledger.audit import Judgement
from tclearn.ledger.format.block import RecordType
from tclearn.ledger.format.genesis import Genesis
from tests.support.engine import faults, run

pytestmark = pytest.mark.slow

GREEDY = "{kind: poison, hospital: hospital-2, attack: label-flip, claims: 100%s}"


@pytest.mark.parametrize(
    "more",
    [
        "training: {epochs: 1, scheme: sequential}",
        "training: {epochs: 1, scheme: fedavg}",
        "{training: {epochs: 1, scheme: fedavg}, admission: {}}",
        "{training: {epochs: 1, scheme: fedavg}, proof: {norm_bound: 5}}",
    ],
)
def test_who_claims_more_rows_than_it_has_is_convicted_by_its_signature(
    tmp_path: Path, more: str
) -> None:
    found = run(tmp_path, more, rounds=4, faults=faults(GREEDY % ""))
    assert set(found.outcome.accused) == {"hospital-2"}
    assert "evidence" in found.types
    accepted = [row for row in found.outcome.rounds if row.type is RecordType.ACCEPTED]
    assert accepted
    assert all("hospital-2" not in row.authors for row in accepted)
    assert found.verdicts["accountability"] == "held"
    assert found.report.judgement in (Judgement.VALID, Judgement.INCOMPLETE)


def test_what_is_committed_is_what_each_learns_from(tmp_path: Path) -> None:
    found = run(tmp_path)
    genesis = found.coalition.genesis.core.body
    assert isinstance(genesis, Genesis)
    shares = zip(found.coalition.nodes, found.coalition.cohort.shares, strict=True)
    assert genesis.row_counts == {node: len(share.train) for node, share in shares}
