"""Reads trust graphs and lists of organisations from JSON files.

Files of nodes are recognised by their structure: stellarbeat's and MobileCoin's list of nodes
(alone, or under ``nodes``), stellar-core's ``nodes``, python-fbas' ``validators`` and ``qsets``.
Other text fields are kept as attributes, and the rest is ignored. A node that is marked as not
validating counts as working. Duplicate nodes and cyclic quorum sets are errors.
"""

import json
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, Final, Never, TypeAlias

from tclearn.config.errors import sanitise_input
from tclearn.config.inputs.input_files import read_file
from tclearn.consensus.quorums.sets import QuorumSet, nodes_of
from tclearn.crypto.keys.identity import NodeId
from tclearn.text import normalise_text

from .errors import TrustError
from .graph import ORGANISATION, TrustGraph, TrustNode
from .quorum_sets import (
    NamedSetReader,
    NestedSetReader,
    expect_list,
    expect_name,
    expect_object,
    find_key,
)

FILE_SIZE_MAX: Final = 16 * 2**20
"""The largest file, in bytes."""

NODES_MAX: Final = 10_000
"""The maximum number of nodes in a file."""

_EXAMPLES_MAX: Final = 3

_VALUE_MAX: Final = 200
"""The maximum length of an attribute's value; longer ones are ignored."""

_ReadNode: TypeAlias = Callable[[dict[str, Any], str], tuple[NodeId, QuorumSet | None]]
"""Converts an entry and its location for messages into a node and its quorum set."""


def read_trust_file(path: Path) -> TrustGraph:
    """The trust graph in a file.

    Raises:
        TrustError: The file is not a trust graph.
    """
    tree = _read_json(path)
    if isinstance(tree, dict) and "qsets" in tree:
        return _read_named_sets(tree, path)
    entries = tree.get("nodes") if isinstance(tree, dict) else tree
    if not isinstance(entries, list):
        raise TrustError(
            f"{path}: expected a list of nodes, 'nodes', or 'validators' and 'qsets', found "
            "something else"
        )
    return _read_node_list(entries, path)


def read_organisations(path: Path) -> dict[NodeId, str]:
    """The organisation of each node, from stellarbeat's list of organisations.

    Raises:
        TrustError: The file is not such a list, or a node is in two organisations.
    """
    owners: dict[NodeId, str] = {}
    for number, entry in enumerate(expect_list(_read_json(path), str(path))):
        place = f"{path}: organisation {number}"
        fields = expect_object(entry, place)
        name = expect_name(fields.get("name") or fields.get("id"), f"{place}: name")
        for each in expect_list(fields.get("validators"), f"{place}: validators"):
            node = expect_name(each, f"{place}: a validator")
            if owners.setdefault(node, name) != name:
                raise TrustError(
                    f"{place}: expected each node in one organisation, found "
                    f"{sanitise_input(node)} in "
                    f"'{sanitise_input(owners[node])}' and '{sanitise_input(name)}'"
                )
    return owners


def _read_node_list(entries: list[Any], path: Path) -> TrustGraph:
    sets = NestedSetReader()

    def read_node(entry: dict[str, Any], place: str) -> tuple[NodeId, QuorumSet | None]:
        core = "publicKey" not in entry and "node" in entry
        node = expect_name(entry.get("node" if core else "publicKey"), f"{place}: its key")
        value = entry.get(find_key(entry, ("quorumSet", "qset")))
        where = f"{place} ({sanitise_input(node)}): quorumSet"
        # stellar-core writes {} for a node whose quorum set it has not seen.
        return node, None if value in (None, {}) else sets.get(value, where)

    return _build_graph(path, entries, read_node)


def _read_named_sets(tree: Mapping[str, Any], path: Path) -> TrustGraph:
    sets = NamedSetReader(expect_object(tree["qsets"], f"{path}: qsets"), f"{path}: qsets")

    def read_node(entry: dict[str, Any], place: str) -> tuple[NodeId, QuorumSet | None]:
        name = entry.get("qset")
        node = expect_name(entry.get("id"), f"{place}: id")
        return node, None if name is None else sets.get(expect_name(name, f"{place}: qset"))

    return _build_graph(path, expect_list(tree.get("validators"), f"{path}: validators"), read_node)


def _build_graph(path: Path, entries: list[Any], read: _ReadNode) -> TrustGraph:
    if len(entries) > NODES_MAX:
        raise TrustError(f"{path}: expected at most {NODES_MAX} nodes, found {len(entries)}")
    members: list[TrustNode] = []
    quorum_sets: dict[NodeId, QuorumSet | None] = {}
    idle: dict[str, list[str]] = {}
    for number, entry in enumerate(entries):
        place = f"{path}: node {number}"
        fields = expect_object(entry, place)
        node, quorum_set = read(fields, place)
        if node in quorum_sets:
            raise TrustError(
                f"{place}: expected each node once, found {sanitise_input(node)} twice"
            )
        quorum_sets[node] = quorum_set
        members.append(_read_member(node, fields))
        sign = _find_inactive_marker(fields)
        if sign and quorum_set is not None and any(nodes_of(quorum_set)):
            idle.setdefault(sign, []).append(sanitise_input(members[-1].name))
    remarks = tuple(
        f"Nodes with {sign} count as working ({len(names)}); --without lets them fail: "
        f"{', '.join(names[:_EXAMPLES_MAX])}{', …' if len(names) > _EXAMPLES_MAX else '.'}"
        for sign, names in idle.items()
    )
    return TrustGraph(str(path), _name_organisations(members), quorum_sets, remarks)


def _name_organisations(members: list[TrustNode]) -> tuple[TrustNode, ...]:
    """Replace stellarbeat's hash of an organisation by a home domain that only its nodes have."""
    owners: dict[str, set[str]] = {}
    for node in members:
        if domain := node.attributes.get("homeDomain"):
            owners.setdefault(domain, set()).add(node.attributes[ORGANISATION])
    hashes = {node.attributes.get("organizationId") for node in members}
    used_names = {node.attributes.get(ORGANISATION) for node in members}
    names = {
        min(ids): domain
        for domain, ids in sorted(owners.items())
        if len(ids) == 1 and domain not in used_names
    }

    def rename(node: TrustNode) -> TrustNode:
        owner = node.attributes.get(ORGANISATION, "")
        if owner not in names or owner not in hashes:
            return node
        return TrustNode(node.node, node.name, {**node.attributes, ORGANISATION: names[owner]})

    return tuple(map(rename, members))


def _find_inactive_marker(fields: Mapping[str, Any]) -> str | None:
    """The field which says that a node was not validating; python-fbas keeps it under `attrs`."""
    for place in (fields, fields.get("attrs")):
        if isinstance(place, Mapping) and place.get("isValidating") is False:
            return "isValidating: false"
    return "status: missing" if fields.get("status") == "missing" else None


def _read_member(node: NodeId, fields: dict[str, Any]) -> TrustNode:
    nested_attributes = fields.get("attrs")
    if isinstance(nested_attributes, dict):
        fields = {**nested_attributes, **fields}
    attributes = {
        normalise_text(key): normalise_text(value)
        for key, value in fields.items()
        if isinstance(value, str) and 0 < len(normalise_text(value)) <= _VALUE_MAX
    }
    geography = fields.get("geoData")
    if isinstance(geography, dict) and isinstance(geography.get("countryName"), str):
        attributes["country"] = normalise_text(geography["countryName"])
    owner = attributes.get("organizationId") or attributes.get("homeDomain")
    if owner:
        attributes.setdefault(ORGANISATION, owner)
    name = attributes.get("name") or attributes.get("alias") or str(node)
    return TrustNode(node, name, attributes)


def _read_json(path: Path) -> Any:
    """Read JSON strictly: limited size and depth, no duplicate keys, no NaN.

    Raises:
        ScenarioError: The file cannot be read, or (as a `TrustError`) is not strict JSON.
    """
    text = read_file(path, str(path), FILE_SIZE_MAX)
    try:
        return json.loads(
            text, object_pairs_hook=_refuse_duplicate_keys, parse_constant=_refuse_constant
        )
    except json.JSONDecodeError as error:
        place = f"{path}:{error.lineno}:{error.colno}"
        raise TrustError(f"{place}: expected JSON; {_explain_json_error(error)}") from None
    except RecursionError:
        raise TrustError(f"{path}: expected less deeply nested lists and objects") from None
    except _KeyTwiceError as error:
        raise TrustError(f"{path}: expected each key once, found {error} twice") from None
    except ValueError as error:  # NaN, or a number of too many digits
        raise TrustError(f"{path}: expected plain numbers; {error}") from None


def _explain_json_error(error: json.JSONDecodeError) -> str:
    before, rest = error.doc[: error.pos].rstrip(), error.doc[error.pos :]
    if rest.startswith(("//", "/*", "#", "```")):
        return "remove the comment or code fence"
    if before.endswith(",") and rest.startswith(("]", "}")):
        return "remove the comma before this bracket"
    return error.msg if error.doc.strip() else "the file is empty"


class _KeyTwiceError(Exception):
    """An object has a duplicate key."""


def _refuse_duplicate_keys(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
    fields = dict(pairs)
    if len(fields) < len(pairs):
        seen: set[str] = set()
        for key, _ in pairs:
            if key in seen:
                raise _KeyTwiceError(f"'{sanitise_input(key)}'")
            seen.add(key)
    return fields


def _refuse_constant(text: str) -> Never:
    raise ValueError(f"found {text}")
