"""Converts the core of a trust graph into a scenario, with one hospital per node.

Validators outside the core are dropped, as if unresponsive; they are in no relevant quorum.
Hospitals keep the names of their nodes where a scenario allows them.
"""

import re
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any, Final

from tclearn.config.parsing.yaml_loader import as_yaml
from tclearn.config.scenario import HOSPITALS_MAX
from tclearn.config.schema.quorum_sets import DEFAULT
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.keys.identity import NodeId

from .errors import TrustError
from .graph import ORGANISATION
from .report import QuorumAnalysis

TAGS: Final = (ORGANISATION, "country")
"""Attributes of nodes that become tags of hospitals."""

_NAME_MAX: Final = 60
"""The longest name, which leaves room for a number after it."""


def core_scenario(report: QuorumAnalysis) -> str:
    """Write the core of a network as a scenario file.

    Raises:
        TrustError: There is no core, or it has more nodes than a scenario has hospitals, or a
            quorum set names a node twice.
    """
    graph, core = report.graph, report.core
    if not 1 <= len(core) <= HOSPITALS_MAX:
        actual = f"found {len(core)} nodes in the core"
        raise TrustError(f"{graph.source}: expected 1 to {HOSPITALS_MAX} hospitals, {actual}")
    display_names = graph.names()
    members = [member for member in graph.members if member.node in core]
    names = dict(
        zip(
            (member.node for member in members),
            _make_names(display_names[m.node] for m in members),
            strict=True,
        )
    )
    sets = {names[node]: _convert_quorum_set(graph.quorum_sets[node], names) for node in names}
    for named in map(_list_validators, sets.values()):
        if len(set(named)) < len(named):
            raise TrustError(
                "--scenario: a quorum set of a scenario names each hospital once, so overlapping "
                "slices and repeated validators can be analysed, but not simulated"
            )

    alike = len({str(each) for each in sets.values()}) == 1
    tags = {
        tag: _group_by_value(
            {names[m.node]: m.attributes[tag] for m in members if tag in m.attributes}
        )
        for tag in TAGS
        if any(tag in member.attributes for member in members)
    }
    tree = {
        "scenario": next(iter(_make_names([Path(graph.source).stem]))),
        "description": f"The {len(members)} nodes that hold a quorum.",
        "rounds": 1,
        "hospitals": list(names.values()),
        "tags": tags,
        "protocol": {
            # An authority would ignore the quorum sets.
            "name": "scp" if graph.protocol == "authority" else graph.protocol,
            "rule": "quorum-sets",
            "quorum_sets": {DEFAULT: next(iter(sets.values()))} if alike else sets,
        },
    }
    return as_yaml(tree)


def _group_by_value(values: Mapping[str, str]) -> dict[str, list[str]]:
    """Group hospitals by their value of a tag, converting each value to a valid name."""
    distinct = list(dict.fromkeys(values.values()))
    words = dict(zip(distinct, _make_names(distinct), strict=True))
    hospitals: dict[str, list[str]] = {}
    for name, value in values.items():
        hospitals.setdefault(words[value], []).append(name)
    return hospitals


def _make_names(texts: Iterable[str]) -> Iterable[str]:
    """Unique names of lower-case letters, digits and hyphens."""
    used_names: set[str] = {DEFAULT}
    for text in texts:
        word = re.sub(r"[^a-z0-9]+", "-", text.lower()).strip("-")[:_NAME_MAX] or "node"
        name = word if word[0].isalpha() else f"n{word}"[:_NAME_MAX]
        first, number = name, 1
        while name in used_names:
            number += 1
            name = f"{first}-{number}"
        used_names.add(name)
        yield name


def _convert_quorum_set(
    quorum_set: QuorumSet | None, names: Mapping[NodeId, str]
) -> dict[str, Any]:
    """A quorum set in the syntax of a scenario, without validators outside the core."""
    if quorum_set is None:
        raise TrustError("expected a quorum set of each node in the core, found none")
    inner = [_convert_quorum_set(inner_set, names) for inner_set in quorum_set.inner_sets]
    satisfiable = [
        inner_set for inner_set in inner if inner_set["threshold"] <= _count_entries(inner_set)
    ]
    validators = [names[validator] for validator in quorum_set.validators if validator in names]
    tree: dict[str, Any] = {"threshold": quorum_set.threshold}
    return (
        tree
        | ({"validators": validators} if validators else {})
        | ({"inner_sets": satisfiable} if satisfiable else {})
    )


def _count_entries(quorum_set: Mapping[str, Any]) -> int:
    return len(quorum_set.get("validators", ())) + len(quorum_set.get("inner_sets", ()))


def _list_validators(quorum_set: Mapping[str, Any]) -> list[str]:
    below = (name for inner in quorum_set.get("inner_sets", ()) for name in _list_validators(inner))
    return [*quorum_set.get("validators", ()), *below]
