"""Nothing that honest hospitals sign can be put together into evidence against one of them."""

import json
from random import Random

import pytest

from tclearn.ledger.errors import Violation
from tclearn.ledger.evidence.files import encode_evidence
from tclearn.ledger.evidence.reading import describe_assumption
from tclearn.ledger.evidence.verify import check_evidence
from tclearn.ledger.format.notice import Misconduct
from tclearn.simulation.runs.stored.walk import walk
from tests.support.campaign import tries
from tests.support.engine import crash, run
from tests.support.program import called
from tests.support.recombining import Corpus, recombine, without_strangers

pytestmark = pytest.mark.slow

FOUNDERS = [1, 2, 3, 4, 5, 6, 7]
MASKED = {
    "training": {"scheme": "fedavg", "steps": 2, "baselines": "none"},
    "proof": {"norm_bound": 1.0},
    "protection": {"aggregation": "masking"},
}
# The founders keep their quorum sets, so the votes stay valid for a verifier who misses the join.
JOIN = MASKED | {
    "hospitals": 8,
    "protocol": {"quorum_sets": {"default": {"threshold": 6, "validators": FOUNDERS}}},
    "notices": [
        {
            "kind": "join",
            "hospital": 8,
            "from_round": 1,
            "quorum_sets": {"hospital-8": {"threshold": 6, "validators": [*FOUNDERS, 8]}},
        }
    ],
}
DISPUTE = MASKED | {
    "rounds": 3,
    "notices": [{"kind": "rotate", "hospital": 3, "from_round": 1}],
    "faults": [{"kind": "miscount", "hospital": 2}, crash("hospital-4", 500_000, 600_000)],
}
FORK = {"faults": [{"kind": "split"}]}


def record(folder, keys, launch_count=1):
    corpus = Corpus()
    with pytest.MonkeyPatch.context() as patch:
        corpus.listen(patch)
        runs = [run(folder / str(launch), **keys) for launch in range(launch_count)]
    for found in runs:
        corpus.read(found.folder)
    return corpus, runs[0]


@pytest.fixture(scope="module")
def joined(tmp_path_factory):
    return record(tmp_path_factory.mktemp("join"), JOIN)


def list_convictions(corpus):
    """Yield each recombination that convicts somebody, with the verifier's chain and culprits."""
    rng = Random(14000)
    for kind, pool in corpus.list_evidence().items():
        # To verify a norm proof takes far longer than all other checks.
        is_costly = kind in (Misconduct.NORM, Misconduct.OPENING, Misconduct.CLAIM)
        for evidence in recombine(rng, pool, tries(1, 8) if is_costly else tries(10, 80)):
            for genesis, state in corpus.views.values():
                presented = without_strangers(evidence, state)
                try:
                    culprits = check_evidence(presented, genesis, state.memberships).culprits
                except Violation:
                    continue
                yield presented, state, set(culprits)


@pytest.mark.campaign
def test_no_kind_of_evidence_convicts_an_honest_hospital(tmp_path):
    corpus, _ = record(tmp_path, DISPUTE, launch_count=2)
    assert corpus.list_evidence().keys() == set(Misconduct)
    assert set().union(*(culprits for *_, culprits in list_convictions(corpus))) <= {"hospital-2"}


@pytest.mark.campaign
def test_a_fork_convicts_those_who_signed_both_sides_and_nobody_else(tmp_path):
    corpus, found = record(tmp_path, FORK)
    twins = {row.instance.split("/")[0] for row in found.outcome.instances if "/" in row.instance}
    assert set().union(*(culprits for *_, culprits in list_convictions(corpus))) == twins


@pytest.mark.campaign
def test_true_shares_convict_only_under_a_stated_assumption(joined):
    convictions = list(list_convictions(joined[0]))
    assert convictions
    assert all(describe_assumption(evidence, state) for evidence, state, _ in convictions)


def test_the_command_states_that_it_assumes_no_later_join(joined, tmp_path):
    corpus, found = joined
    replica = found.folder / "ledger" / "hospital-2"
    join = next(step for step in walk(replica) if len(step.after.memberships) > 1)
    (tmp_path / "early.seg").write_bytes(join.file.read_bytes()[: join.offset])
    shares = corpus.list_evidence()[Misconduct.SHARES]
    *_, too_few = (each for each in shares if (each.author, len(each.shares)) == ("hospital-1", 5))
    (tmp_path / "e.cbor").write_bytes(encode_evidence(without_strangers(too_few, join.before)))

    command = "evidence", tmp_path / "e.cbor", "--json", "--genesis"
    status, printed, _ = called(*command, tmp_path / "early.seg")
    assert status == 0
    assert f"joined after height {join.before.height}" in json.loads(printed)["explanation"]
    assert called(*command, join.file)[0] == 1
