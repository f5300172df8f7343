"""Reads the quorum set of a `stellar-core.cfg`: stated, or generated from validators' qualities.

The rules are those of stellar-core's "Configuring your quorum set". The file holds one node's
quorum set, so every validator is assumed to use the same. No message quotes the node's seed.
If the quorum set omits the file's own validator, that validator is added with a note.
"""

import re
import tomllib
from base64 import b32decode
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from itertools import groupby
from pathlib import Path
from typing import Any, Final

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from tclearn.config.errors import sanitise_input
from tclearn.config.inputs.input_files import read_file
from tclearn.consensus.quorums.sets import QuorumSet, nodes_of
from tclearn.crypto.keys.identity import NodeId

from .errors import TrustError
from .files import FILE_SIZE_MAX
from .graph import ORGANISATION, TrustGraph, TrustNode
from .quorum_sets import expect_list, expect_name, expect_object, read_nested_set

_QUALITIES: Final = ("CRITICAL", "HIGH", "MEDIUM", "LOW")
_DEFAULT_PERCENT: Final = 67
_SEED: Final = re.compile(r"S[A-Z2-7]{55}")
_PUBLIC_KEY: Final = re.compile(r"G[A-Z2-7]{55}")
_SELF: Final = NodeId("self")
_ASSUMPTION: Final = (
    "The file holds one node's quorum set; every validator is assumed to use the same."
)
_OWN_NODE_ADDED: Final = (
    "The file's own validator was added as a further node, because no entry of the quorum set has "
    "the key or the name of NODE_SEED."
)


def read_stellar_config(path: Path) -> TrustGraph:
    """The trust graph in which all validators of a configuration share its quorum set.

    Raises:
        TrustError: The file is not TOML, or defines no quorum set.
    """
    try:
        config = tomllib.loads(read_file(path, str(path), FILE_SIZE_MAX))
        validators = _read_validators(config, str(path))
        nodes = {validator.node: validator for validator in validators}
        if "QUORUM_SET" in config:
            quorum_set = _read_stated_set(config, nodes, str(path))
        elif validators:
            quorum_set = _generate_set(validators)
        else:
            raise TrustError(f"{path}: expected [QUORUM_SET] or [[VALIDATORS]], found neither")
    except tomllib.TOMLDecodeError as error:
        raise TrustError(f"{path}: expected TOML; {sanitise_input(str(error))}") from None
    except RecursionError:
        raise TrustError(f"{path}: expected less deeply nested tables") from None

    validating = set(nodes_of(quorum_set))
    own_node = _find_own_node(config, {node: nodes[node].name for node in validating})
    notes = [_ASSUMPTION]
    if config.get("NODE_IS_VALIDATOR") is True and own_node not in validating:
        validating.add(own_node)
        notes.append(_OWN_NODE_ADDED)
    listed = nodes.get(own_node, TrustNode(own_node, own_node, {}))
    if listed.name == own_node:
        nodes[own_node] = replace(listed, name=_read_own_name(config))
    members = tuple(member for member in nodes.values() if member.node in validating)
    quorum_sets = {member.node: quorum_set for member in members}
    return TrustGraph(str(path), members, quorum_sets, tuple(notes))


def _find_own_node(config: Mapping[str, Any], names: Mapping[NodeId, str]) -> NodeId:
    """Find the file's own node by NODE_SEED's key, or by name if it is redacted; else `self`."""
    namesakes = (node for node in sorted(names) if names[node] == _read_own_name(config))
    return _find_own_key(config, names) or next(namesakes, _SELF)


def _find_own_key(config: Mapping[str, Any], listed: Iterable[NodeId]) -> NodeId | None:
    seed = _SEED.match(str(config.get("NODE_SEED", "")))
    if seed is None:
        return None
    own_key = (
        Ed25519PrivateKey.from_private_bytes(_decode_key(seed[0])).public_key().public_bytes_raw()
    )
    keys = filter(_PUBLIC_KEY.fullmatch, sorted(listed))
    return next((key for key in keys if _decode_key(key) == own_key), None)


def _decode_key(text: str) -> bytes:
    """Decode a Stellar key from base 32, dropping its type byte and its two-byte checksum."""
    return b32decode(text)[1:-2]


def _read_own_name(config: Mapping[str, Any]) -> str:
    """The name after the seed in NODE_SEED, or else `self`."""
    words = str(config.get("NODE_SEED", "")).split()[1:]
    return next((word for word in words if not _SEED.search(word)), _SELF)


def _read_validators(config: Mapping[str, Any], place: str) -> list[TrustNode]:
    """The entries of [[VALIDATORS]], and the node itself if it validates with them."""
    qualities = {
        expect_name(each.get("HOME_DOMAIN"), f"{place}: HOME_DOMAIN"): each.get("QUALITY")
        for each in _tables(config, "HOME_DOMAINS", place)
    }
    entries = _tables(config, "VALIDATORS", place)
    if entries and config.get("NODE_IS_VALIDATOR") is True and "QUORUM_SET" not in config:
        own = {"PUBLIC_KEY": _SELF, "HOME_DOMAIN": config.get("NODE_HOME_DOMAIN")}
        entries.append({"NAME": _SELF, **own})
    validators: dict[NodeId, TrustNode] = {}
    for entry in entries:
        name = expect_name(entry.get("NAME"), f"{place}: NAME of a validator")
        where = f"{place}: validator {sanitise_input(name)}"
        node = _expect_key(entry.get("PUBLIC_KEY"), f"{where}: PUBLIC_KEY")
        domain = expect_name(entry.get("HOME_DOMAIN"), f"{where}: its home domain")
        quality = entry.get("QUALITY", qualities.get(domain))
        if quality not in _QUALITIES:
            raise TrustError(
                f"{where}: expected a QUALITY ({', '.join(_QUALITIES)}), here or in "
                "[[HOME_DOMAINS]]"
            )
        if node in validators:
            raise TrustError(f"{where}: expected each PUBLIC_KEY once, found it twice")
        validators[node] = TrustNode(node, name, {ORGANISATION: domain, "quality": quality})
    return list(validators.values())


def _tables(config: Mapping[str, Any], key: str, place: str) -> list[dict[str, Any]]:
    where = f"{place}: {key}"
    return [expect_object(each, where) for each in expect_list(config.get(key, []), where)]


def _expect_key(value: object, place: str) -> NodeId:
    key = expect_name(value, place)
    if _SEED.match(key):
        raise TrustError(f"{place}: expected a public key, found a secret seed")
    return key


def _generate_set(validators: Sequence[TrustNode]) -> QuorumSet:
    """Generate the quorum set as stellar-core does.

    Each home domain needs a majority. Each quality level needs more than two thirds of its domains
    (all if CRITICAL), and the lower levels together count as one more entry.
    """
    lower: tuple[QuorumSet, ...] = ()
    for quality in reversed(_QUALITIES):
        same_quality = [
            validator for validator in validators if validator.attributes["quality"] == quality
        ]
        if not same_quality:
            continue
        same_quality.sort(key=_domain_of)
        domains = [
            tuple(each.node for each in group) for _, group in groupby(same_quality, _domain_of)
        ]
        entries = (*(QuorumSet(len(nodes) // 2 + 1, nodes, ()) for nodes in domains), *lower)
        tolerated = 0 if quality == "CRITICAL" else (len(entries) - 1) // 3
        single = len(entries) == 1
        lower = entries if single else (QuorumSet(len(entries) - tolerated, (), entries),)
    return lower[0]


def _domain_of(validator: TrustNode) -> str:
    return validator.attributes[ORGANISATION]


def _read_stated_set(
    config: Mapping[str, Any], nodes: dict[NodeId, TrustNode], path: str
) -> QuorumSet:
    """Read [QUORUM_SET], and add the validators that it introduces to `nodes`."""
    keys = {member.name: member.node for member in nodes.values()}
    keys |= dict.fromkeys((_SELF, _read_own_name(config)), _SELF)

    def resolve(entry: object, place: str) -> NodeId:
        """An entry is `KEY`, `KEY name` or `$name`."""
        key, _, name = _expect_key(entry, place).partition(" ")
        if key.startswith("$") and key[1:] not in keys:
            raise TrustError(f"{place}: no validator is named '{sanitise_input(key[1:])}'")
        node = keys[key[1:]] if key.startswith("$") else NodeId(key)
        keys.setdefault(name.strip() or node, node)
        nodes.setdefault(node, TrustNode(node, name.strip() or node, {}))
        return node

    def convert(value: object, place: str) -> dict[str, Any]:
        table = dict(expect_object(value, place))
        percent = table.pop("THRESHOLD_PERCENT", _DEFAULT_PERCENT)
        if type(percent) is not int or not 1 <= percent <= 100:
            raise TrustError(f"{place}: expected a THRESHOLD_PERCENT from 1 to 100")
        listed = expect_list(table.pop("VALIDATORS", []), f"{place}: VALIDATORS")
        entries: list[Any] = [resolve(each, place) for each in listed]
        entries += [convert(each, f"{place}.{sanitise_input(key)}") for key, each in table.items()]
        if not entries:
            raise TrustError(f"{place}: expected VALIDATORS or inner sets, found none")
        return {"t": -(-len(entries) * percent // 100), "v": entries}

    for entry in expect_list(config.get("NODE_NAMES", []), f"{path}: NODE_NAMES"):
        resolve(entry, f"{path}: NODE_NAMES")
    place = f"{path}: QUORUM_SET"
    return read_nested_set(convert(config["QUORUM_SET"], place), place)
