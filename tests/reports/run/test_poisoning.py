"""The sentence on poisoned updates stays true beside other faults."""

import pytest

from tclearn import load_run
from tclearn.analysis.ending.run_ending import read_ending
from tclearn.reports.run.poisoning import describe_poisoning
from tests.support.recorded import recorded

POISON = "{kind: poison, hospital: 2, attack: sign-flip, factor: 20}"
CASES = {
    "hospital-2 poisoned round 2; the update was rejected": [
        f"faults=[{POISON}, {{kind: crash, hospital: 4, at: 0 s}}]"
    ],
    "hospital-2 poisoned round 2; "
    "the update was among the inputs of a model that was rolled back": [
        f"faults=[{POISON}]",
        "validation.checks=[]",
        "notices=[{kind: roll-back, hospital: 1, from_round: 4, reason: worse}]",
    ],
    "hospital-2 poisoned round 1; the update was still undecided": [
        f"faults=[{POISON}, {{kind: crash, hospital: [3, 4], at: 0 s}}]",
        "training.scheme=fedavg",
    ],
    "hospital-4 sent 2 poisoned updates; the ledger forked, so the outcome may differ by branch": [
        "faults=[{kind: split}, {kind: poison, hospital: 4, attack: sign-flip}]"
    ],
    "hospital-2 poisoned rounds 1, 2, 3 and 4; "
    "all 4 updates were among the inputs of an accepted model": [
        f"faults=[{POISON}]",
        "validation.checks=[]",
        "training.scheme=fedavg",
        "notices=[{kind: opinion, hospital: 1, from_round: 2}]",
    ],
    "hospital-2 sent 1 poisoned update, but only for rounds that were postponed": [
        "faults=[{kind: poison, hospital: 2, attack: sign-flip, from_round: 4}]",
        "hospitals=5",
        "training.scheme=fedavg",
        "notices=[{kind: leave, hospital: 2, from_round: 3}]",
    ],
    "hospital-2 poisoned round 2, and hospital-3 round 3; both updates were rejected": [
        f"faults=[{POISON}, {{kind: poison, hospital: 3, attack: sign-flip, factor: 20}}]"
    ],
}
IDS = ["absent", "rollback", "halt", "fork", "notice", "only-a-notice", "different-rounds"]


@pytest.mark.slow
@pytest.mark.parametrize("sentence", CASES, ids=IDS)
def test_the_outcome_of_poisoned_updates(tmp_path, sentence):
    run = load_run(recorded(tmp_path, "training.baselines=none", *CASES[sentence]))
    assert list(describe_poisoning(read_ending(run))) == [sentence]


@pytest.mark.slow
def test_only_refused_updates_count_in_the_slots_of_reviews(tmp_path):
    forger = "kind: poison, hospital: 1, attack: sign-flip, factor: 20, from_round: 2, forges: true"
    settings = (
        "hospitals=5",
        "training={scheme: fedavg, epochs: 1, baselines: none}",
        "proof.norm_bound=1",
    )
    reviews = "review={reviewers: 2, every: 2}"
    run = load_run(recorded(tmp_path, *settings, reviews, f"faults=[{{{forger}}}]"))
    sentence = "hospital-1 poisoned round 2; 5 proofs were forged; all 5 updates were left out"
    assert list(describe_poisoning(read_ending(run))) == [sentence]
    proofs = run.facts.proofs
    assert (proofs.honest, proofs.updates) == (5 + 3 * 4, 5 + 3 * 4 + 5)
