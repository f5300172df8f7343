"""Reads a YAML file that holds only quorum sets, or only slices, and tells it from a scenario.

Slices are listed as in Mazières, The Stellar Consensus Protocol (2015), section 3.1.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any, Final

from pydantic import ValidationError

from tclearn.config.errors import sanitise_input
from tclearn.config.names.hints import explain, suggest_known
from tclearn.config.parsing.document import Document, at
from tclearn.config.scenario import Scenario
from tclearn.config.schema.quorum_sets import DEFAULT
from tclearn.config.schema.sections import ProtocolSection
from tclearn.consensus.quorums.sets import QuorumSet, nodes_of
from tclearn.crypto.keys.identity import NodeId
from tclearn.formatting.humanize import abbreviate_names

from .errors import TrustError
from .files import NODES_MAX
from .graph import TrustGraph, TrustNode
from .quorum_sets import expect_list, expect_name, expect_object, read_nested_set

_SET_KEYS: Final = ("quorum_sets", "slices")
_LABELS: Final = ("scenario", "description")
"""The keys of a scenario that such a file may have too."""
_FIELDS: Final = ("threshold", "validators", "inner_sets")
"""The keys of a quorum set."""
_KEYS_MAX: Final = 5
_FORM: Final = (
    "a non-scenario file has either `quorum_sets: {a: {threshold: 2, validators: [a, b]}}` "
    "or `slices: {a: [[a, b], [a, c]]}`, with an entry for each node, and no other key"
)


def holds_only_trust(tree: Mapping[str, Any]) -> bool:
    """Whether a YAML file holds only quorum sets or slices, rather than a scenario."""
    if "slices" in tree:
        return True
    scenario_keys = {field.alias or name for name, field in Scenario.model_fields.items()}
    if "quorum_sets" in tree:
        scenario_keys -= set(_LABELS)
    return scenario_keys.isdisjoint(tree)


def holds_only_protocol(tree: Mapping[str, Any]) -> bool:
    """Whether a YAML file holds only a `protocol` section with quorum sets, plus labels."""
    protocol = tree.get("protocol")
    if tree.keys() - _LABELS != {"protocol"} or not isinstance(protocol, dict):
        return False
    return protocol.keys() - {"name", "rule"} == {"quorum_sets"}


def read_yaml_trust(document: Document) -> TrustGraph:
    """Read a file of quorum sets or slices. A key is a node, comma-separated nodes, or `default`.

    Raises:
        TrustError: The file is not a trust graph.
    """
    source = document.file
    declared: dict[NodeId, QuorumSet] = {}
    path = _find_path(document.tree, source)
    for owners, value in expect_object(at(document.tree, path), document.where(path)).items():
        place = document.where((*path, owners))
        quorum_set = _read_entry(_name_numbers(value), place)
        for owner in str(owners).split(","):
            node = expect_name(owner, place)
            if node in declared:
                found = sanitise_input(node)
                raise TrustError(f"{place}: expected each node once, found {found} twice")
            declared[node] = quorum_set

    named = [
        node for quorum_set in dict.fromkeys(declared.values()) for node in nodes_of(quorum_set)
    ]
    if (default := declared.pop(NodeId(DEFAULT), None)) is not None:
        declared = dict.fromkeys(named, default) | declared
    if not 1 <= len(declared) <= NODES_MAX:
        raise TrustError(f"{source}: expected 1 to {NODES_MAX} nodes, found {len(declared)}")
    members = tuple(TrustNode(node, node, {}) for node in declared)
    return _apply_protocol(TrustGraph(source, members, declared), document.tree.get("protocol"))


def _apply_protocol(graph: TrustGraph, section: object) -> TrustGraph:
    """Analyse a graph under the protocol that its file names; by default, under SCP."""
    if not isinstance(section, dict) or "name" not in section:
        return graph
    name = str(section["name"])
    try:
        protocol = ProtocolSection.model_validate({"name": name.lower()})
    except ValidationError:
        note = f"The protocol '{sanitise_input(name)}' is unknown, so the analysis assumes SCP."
        return replace(graph, notes=(note,))
    return replace(graph, protocol=str(protocol.name))


def _find_path(tree: Mapping[str, Any], source: str) -> tuple[str, ...]:
    """The keys under which the nodes are listed."""
    if holds_only_protocol(tree):
        return "protocol", "quorum_sets"
    keys = [key for key in tree if key not in _LABELS]
    if len(keys) != 1 or keys[0] not in _SET_KEYS:
        for key in keys:
            if advice := explain("trust", key):
                raise TrustError(f"{source}: unknown key '{sanitise_input(key)}'; {advice}")
        found = abbreviate_names([f"'{sanitise_input(key)}'" for key in keys], _KEYS_MAX)
        raise TrustError(f"{source}: {_FORM}; found {found or 'none'}")
    return (keys[0],)


def _read_entry(value: object, place: str) -> QuorumSet:
    """Read a quorum set, a list of slices, or a single slice."""
    if isinstance(value, dict):
        _refuse_unknown_keys(value, place)
        return read_nested_set(value, place)
    slices = expect_list(value, place)
    if not any(isinstance(nodes, list) for nodes in slices):
        slices = [slices]
    if not all(expect_list(nodes, place) for nodes in slices):
        raise TrustError(f"{place}: expected at least one node in a slice, found none")
    # A node is convinced by all the members of any one slice.
    unanimous = [{"threshold": len(nodes), "validators": nodes} for nodes in slices]
    return read_nested_set({"threshold": 1, "inner_sets": unanimous}, place)


def _refuse_unknown_keys(fields: Mapping[str, Any], place: str) -> None:
    """Reject unknown keys, since every key in a handwritten file is meant to count."""
    for key, value in fields.items():
        if key not in (*_FIELDS, "innerQuorumSets"):
            advice = explain("trust", key) or suggest_known(key, _FIELDS)
            raise TrustError(f"{place}: unknown key '{sanitise_input(key)}'; {advice}")
        for entry in value if isinstance(value, list) else ():
            if isinstance(entry, dict):
                _refuse_unknown_keys(entry, place)


def _name_numbers(value: object) -> object:
    """Convert the integers in lists to strings, because they are names of nodes."""
    if isinstance(value, dict):
        return {key: _name_numbers(below) for key, below in value.items()}
    if isinstance(value, list):
        return [str(entry) if type(entry) is int else _name_numbers(entry) for entry in value]
    return value
