"""The memberships that a scenario passes through, each as the keys of a scenario of its own.

The coalition may refuse a notice, so the memberships are read from the ledger of an honest run.
Faults can make any change fail, so the memberships that result then are added.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

from tclearn.config.errors import ScenarioError
from tclearn.config.parsing.yaml_loader import as_yaml
from tclearn.config.scenario import Scenario
from tclearn.config.schema.notices import MembershipChange
from tclearn.consensus.quorums.sets import QuorumSet, QuorumSets, greatest_quorum
from tclearn.formatting.humanize import plural
from tclearn.ledger.format.block import decode_block
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.membership import DECLARED, Membership, founding_membership, memberships_after
from tclearn.loading.scenario import parse, resolve_scenario
from tclearn.simulation.coalition.learning.combination.sum_sizes import count_unmasking_min
from tclearn.simulation.engine.directory import MemoryRun

from .failed_changes import list_alternatives

_CONSENSUS_KEYS: Final = ("hospitals", "protocol", "network", "signature")


@dataclass(frozen=True, slots=True)
class Members:
    """One membership of the coalition: the hospitals that vote during some range of blocks."""

    name: str
    """The name that readers see, such as ``4 members from block 3``."""
    keys: Mapping[str, Any]
    """The scenario keys that consensus among these members depends on; the network is idealised."""


def list_memberships(honest: Scenario) -> tuple[Members, ...]:
    """The distinct memberships of a scenario: those of an honest run, then the possible ones."""
    tree = resolve_scenario(honest.model_copy(update={"network": honest.network.idealise()}))
    keys = {key: tree[key] for key in _CONSENSUS_KEYS}
    if not any(isinstance(notice, MembershipChange) for notice in honest.notices):
        return (Members(plural(len(honest.hospitals), "member"), keys),)
    distinct: list[Members] = []
    for when, sets in _list_quorum_sets(honest):
        members = _restrict(keys, sets, when)
        if all(members.keys != earlier.keys for earlier in distinct):
            # One failure can lead to several memberships of a size, and names are a study's keys.
            same_name_count = sum(earlier.name.startswith(members.name) for earlier in distinct)
            suffix = f" ({same_name_count + 1})" if same_name_count else ""
            distinct.append(Members(members.name + suffix, members.keys))
    return tuple(distinct)


def count_revealing(members: Members) -> int:
    """Return the fewest of these members who, by colluding, can unmask another member's update."""
    return count_unmasking_min(members.keys["hospitals"])


def _list_quorum_sets(honest: Scenario) -> Iterator[tuple[str, QuorumSets]]:
    """Yield when each membership occurs, and its quorum sets."""
    genesis, history = _run_for_memberships(honest)
    yield from ((f"from block {period.since}", period.quorum_sets) for period in history)

    def shape_of(sets: QuorumSets) -> object:
        # Under a rule, the thresholds depend only on the number of members.
        return frozenset(sets.items()) if genesis.rule == DECLARED else len(sets)

    known = {shape_of(period.quorum_sets) for period in history}
    for condition, sets in list_alternatives(honest, genesis):
        if shape_of(sets) not in known:
            known.add(shape_of(sets))
            yield condition, sets


def _run_for_memberships(scenario: Scenario) -> tuple[Genesis, tuple[Membership, ...]]:
    from tclearn.simulation.coalition.bootstrap import bootstrap  # loads torch
    from tclearn.simulation.coalition.run import simulate

    coalition = bootstrap(scenario)
    run = MemoryRun()
    simulate(scenario, coalition, run, lambda _: None, lambda: None)
    longest = max(
        (list(run.store(hospital).payloads()) for hospital in scenario.hospitals), key=len
    )
    genesis = coalition.genesis.core.body
    assert isinstance(genesis, Genesis)  # noqa: S101 (bootstrap made it)
    history: tuple[Membership, ...] = (founding_membership(genesis),)
    for payload in longest:
        block, _ = decode_block(payload)
        history = memberships_after(history, genesis, block.core)
    return genesis, history


def _restrict(keys: Mapping[str, Any], sets: QuorumSets, when: str) -> Members:
    """Restrict a scenario's protocol and network to the members in `sets` that can decide."""
    # A member whose slices have all left can decide nothing, and no quorum counts on it.
    deciding = greatest_quorum(sets.keys(), sets)
    hospitals = [hospital for hospital in keys["hospitals"] if hospital in deciding]
    protocol = dict(keys["protocol"])
    if protocol["rule"] == DECLARED:
        protocol["quorum_sets"] = {
            hospital: _write_quorum_set(sets[hospital], deciding) for hospital in hospitals
        }
    network = _restrict_network(keys["network"], deciding)
    restricted = {**keys, "hospitals": hospitals, "protocol": protocol, "network": network}
    name = f"{plural(len(hospitals), 'member')} {when}"
    try:
        parse(as_yaml({"scenario": "members", **restricted}), "members")
    except ScenarioError:  # the graph needs the others as relays, or has no such shape without them
        network["graph"] = "complete"
        network.pop("degree", None)
        name += ", all linked"
    return Members(name, restricted)


def _write_quorum_set(quorum_set: QuorumSet, members: Collection[str]) -> dict[str, Any]:
    """A quorum set as a scenario file has it, without the entries that members cannot satisfy."""
    return {
        "threshold": quorum_set.threshold,
        "validators": [validator for validator in quorum_set.validators if validator in members],
        "inner_sets": list(_write_inner_sets(quorum_set, members)),
    }


def _write_inner_sets(quorum_set: QuorumSet, members: Collection[str]) -> Iterator[dict[str, Any]]:
    for inner in quorum_set.inner_sets:
        written = _write_quorum_set(inner, members)
        if len(written["validators"]) + len(written["inner_sets"]) >= inner.threshold:
            yield written


def _restrict_network(network: Mapping[str, Any], members: Collection[str]) -> dict[str, Any]:
    restricted = dict(network)
    for key in ("graph", "links"):
        if not isinstance(network[key], str):
            restricted[key] = [
                edge for edge in network[key] if edge[0] in members and edge[1] in members
            ]
    for key in ("uplinks", "downlinks"):
        restricted[key] = {name: rate for name, rate in network[key].items() if name in members}
    if "regions" in network:
        places = network["regions"]["places"]
        restricted["regions"] = {
            **network["regions"],
            "places": {name: places[name] for name in places if name in members},
        }
    return restricted
