"""Declared quorum sets in full runs: their order does not matter, and masks need large slices."""

from dataclasses import replace
from itertools import combinations

import pytest

from tclearn.config.errors import ScenarioError
from tclearn.consensus.quorums.sets import QuorumSet, count_smallest_slice, is_quorum_slice
from tclearn.ledger import chain
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.notice import Action, membership
from tclearn.ledger.membership import RefusedChange, quorum_sets_after
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.aggregation.epochs import find_agreeing_members
from tclearn.simulation.coalition.bootstrap import bootstrap
from tests.support.engine import faults, run

pytestmark = pytest.mark.slow

REGIONS = """
scenario: regions
hospitals: [a, b, c, d, e, f, g]
model: logistic
signature: Ed25519
protocol:
  quorum_sets:
    default:
      threshold: 3
      validators: [g]
      inner_sets:
        - {threshold: 2, validators: [f, e]}
        - {threshold: 2, validators: [a, b]}
        - {threshold: 2, validators: [c, d]}
"""
MASKED = f"""{REGIONS}
training: {{scheme: fedavg, epochs: 1, baselines: none}}
proof: {{norm_bound: 1.0}}
protection: {{aggregation: masking}}
"""


def trust_of_d(threshold):
    quorum_set = {"threshold": threshold, "validators": list("dgabcef")}
    return {"kind": "trust", "hospital": "d", "from_round": 1, "quorum_sets": {"d": quorum_set}}


@pytest.fixture(scope="module")
def coalition():
    return bootstrap(parse(MASKED, "regions.yaml"))


def test_a_change_of_trust_is_decided_in_whatever_order_the_sets_are_written(tmp_path):
    found = run(tmp_path, REGIONS, notices=[trust_of_d(5)], rounds=1, time_limit="30 s")
    assert sorted(found.types) == ["accepted", "end", "membership"]
    assert not found.report.findings


def test_hiding_leaders_get_no_sum_below_two_thirds(tmp_path):
    hiding = faults(
        "{kind: poison, hospital: [a, b], attack: sign-flip, factor: 1}",
        "{kind: hide, hospital: [a, b]}",
    )
    found = run(tmp_path, MASKED, faults=hiding, rounds=1)
    sums = [block.core.body for block in found.blocks("g") if block.core.type == "collected"]
    assert [len(collection.updates) for collection in sums] == [5]
    assert found.verdicts["confidentiality"] == found.verdicts["termination"] == "held"
    assert not found.report.findings


def test_a_change_to_a_small_slice_is_voted_down_and_masked_training_goes_on(tmp_path):
    found = run(tmp_path, MASKED, notices=[trust_of_d(4)], rounds=1)
    assert sorted(found.types) == ["accepted", "collected", "end", "epoch", "rejected"]


def test_a_scenario_with_masks_and_a_small_slice_is_refused():
    with pytest.raises(ScenarioError, match=r"at least 5 of the 7 .* one of 3"):
        parse(MASKED.replace("threshold: 3", "threshold: 2"), "regions.yaml")


def test_a_genesis_with_masks_and_a_small_slice_is_invalid(coalition):
    block = coalition.genesis
    quorum_sets = {**coalition.quorum_sets, "d": QuorumSet(4, coalition.nodes)}
    core = replace(block.core, body=replace(block.core.body, quorum_sets=quorum_sets))
    with pytest.raises(Violation, match="BAD_GENESIS"):
        chain.start(replace(block, core=core), coalition.chain_id)


@pytest.mark.parametrize(
    ("action", "node", "members", "needed"),
    [
        (Action.TRUST, "d", "abcdefg", 5),
        (Action.JOIN, "h", "abcdefgh", 6),
        (Action.LEAVE, "g", "abcdef", 5),
    ],
)
def test_each_change_must_leave_slices_of_two_thirds(coalition, action, node, members, needed):
    before = dict.fromkeys(coalition.nodes, QuorumSet(5, coalition.nodes))

    def change(threshold):
        declared = dict.fromkeys(members, QuorumSet(needed, tuple(members)))
        declared["d"] = QuorumSet(threshold, tuple(members))
        notice = membership(action, node, "", None, declared)
        return quorum_sets_after(before, coalition.genesis.core.body, notice, list(members))

    assert change(needed).keys() == set(members)
    with pytest.raises(RefusedChange, match="BAD_MEMBERSHIP"):
        change(needed - 1)


@pytest.mark.parametrize("threshold", [1, 2, 3, 4])
def test_the_smallest_slice_is_that_of_a_search(coalition, threshold):
    quorum_set = replace(coalition.quorum_sets["a"], threshold=threshold)
    groups = (set(group) for size in range(8) for group in combinations(coalition.nodes, size))
    smallest = next(group for group in groups if is_quorum_slice(quorum_set, group))
    assert count_smallest_slice(quorum_set) == len(smallest)


def test_the_members_of_an_epoch_are_an_agreeing_group_with_a_quorum(coalition):
    pairs = [*combinations("abceg", 2), *combinations("abcdg", 2)]
    assert find_agreeing_members("a", pairs, coalition.quorum_sets) == set("abcdg")
