"""The quorum sets of a run, with its Byzantine, convicted and excluded hospitals."""

from collections.abc import Mapping, Sequence
from typing import Final

from tclearn.config.faults import Crash, Poison
from tclearn.config.scenario import Scenario
from tclearn.config.schema.quorum_sets import count_quorum
from tclearn.config.voters import first_quorum_sets
from tclearn.ledger.audit.attribution import ProvenFault
from tclearn.simulation.adversaries import lying_hospitals, stopping_hospitals

from ..chain.blocks import ReplicaBlocks, find_excluded
from ..charts.chart import ChartNode, NodeKind, QuorumChart

_KINDS: Final[Mapping[str, NodeKind]] = {
    "convicted": NodeKind("convicted", "rejected", "cross"),
    "excluded": NodeKind("excluded by a quorum", "undecided", "square"),
    "quarantined": NodeKind("quarantined", "undecided", "triangle"),
    "lies": NodeKind("Byzantine", "rejected", "diamond"),
    "poisons": NodeKind("poisons its updates", "local", "triangle"),
    "stops": NodeKind("stops or crashes", "neutral", "square"),
    "honest": NodeKind("honest", "global", "circle"),
}
"""The styles of hospitals; the first that applies is used."""


def trust_chart(
    scenario: Scenario,
    expanded: Scenario,
    replica: ReplicaBlocks | None,
    charged: Sequence[ProvenFault],
) -> QuorumChart:
    """Draw the quorum sets of a scenario's founders.

    Args:
        expanded: The scenario with every split expanded into faults.
        replica: The source of exclusions and quarantines; None if no replica can be read.
        charged: The hospitals that the audit convicts.
    """
    excluded, quarantined = find_excluded(replica)
    crashed = {fault.hospital for fault in expanded.faults if isinstance(fault, Crash)}
    sets = {
        "convicted": {fault.node for fault in charged},
        "excluded": excluded.keys(),
        "quarantined": quarantined.keys(),
        "lies": lying_hospitals(expanded.faults),
        "poisons": {fault.hospital for fault in expanded.faults if isinstance(fault, Poison)},
        "stops": stopping_hospitals(expanded.faults) | crashed,
    }

    # The first tag that names a hospital gives its group.
    groups = {
        hospital: value
        for values in reversed(list(scenario.tags.values()))
        for value, hospitals in values.items()
        for hospital in hospitals
    }

    nodes = {}
    for hospital in scenario.founders:
        kinds = [_KINDS[name] for name, members in sets.items() if hospital in members]
        notes = [node_kind.name for node_kind in kinds]
        if hospital in excluded:
            notes.append(f"excluded for {excluded[hospital]}")
        if hospital in quarantined:
            notes.append(f"quarantined: {quarantined[hospital]}")
        notes += [f"the audit: {fault.code}" for fault in charged if fault.node == hospital]
        kind = kinds[0] if kinds else _KINDS["honest"]
        nodes[hospital] = ChartNode(hospital, kind, "\n".join(notes), groups.get(hospital, ""))

    return QuorumChart(
        key="trust",
        title="Quorum sets of the founders"
        if len(nodes) < len(scenario.hospitals)
        else "Quorum sets",
        about=f"{_rule(scenario)} A box says how many of its entries must agree; a box inside it "
        "counts as one entry.",
        nodes=nodes,
        quorum_sets=first_quorum_sets(scenario),
    )


def _rule(scenario: Scenario) -> str:
    protocol = scenario.protocol
    if protocol.authority is not None:
        return f"All hospitals trust only {protocol.authority}."
    if protocol.voters is not None:
        quorum = f"{count_quorum(protocol, scenario.founders)} of the {protocol.voters}"
        return f"Each block needs {quorum} voters that are drawn for it. This shows block 1."
    match protocol.rule:
        case "majority":
            return "Each hospital requires more than half of all hospitals."
        case "two-thirds":
            return "Each hospital requires more than two thirds of all hospitals."
        case "quorum-sets":
            return "The scenario declares them."
        case "quorum":
            return f"Each hospital requires any {protocol.quorum} hospitals."
        case share:
            return f"Each hospital requires more than {share} of all hospitals."
