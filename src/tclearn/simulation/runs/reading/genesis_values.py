"""Splits any value of a genesis block into named parts, and formats it as text for messages."""

from collections.abc import Mapping
from dataclasses import fields, is_dataclass

from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.digest import sha256
from tclearn.crypto.keys.identity import natural_sort_key
from tclearn.crypto.keys.pair import PublicKey
from tclearn.formatting.humanize import printable, short_digest


def split_value(value: object) -> Mapping[str, object] | None:
    """The parts of a value by name; None if it is read as a whole."""
    if isinstance(value, QuorumSet | PublicKey):
        return None
    if is_dataclass(value):
        return {field.name: getattr(value, field.name) for field in fields(value) if field.compare}
    if isinstance(value, tuple) and all(hasattr(entry, "node") for entry in value):
        return {entry.node: entry for entry in value}
    return value if isinstance(value, Mapping) else None


def describe_value(value: object) -> str:
    """A value of a genesis on one line."""
    if (parts := split_value(value)) is not None:
        present = {name: part for name, part in parts.items() if part is not None}
        words = (f"{printable(name)} {_describe_part(part)}" for name, part in present.items())
        return ", ".join(words) or "none"
    match value:
        case QuorumSet():
            entries = (*sorted(value.validators, key=natural_sort_key), *value.inner_sets)
            return f"{value.threshold} of {describe_value(entries)}"
        case PublicKey():
            return f"{value.algorithm.value} key {short_digest(sha256(value.raw).hex())}"
        case tuple():
            return f"({', '.join(map(describe_value, value))})"
        case bytes():
            return value.hex()
        case _:
            return "none" if value is None else printable(str(value))


def _describe_part(value: object) -> str:
    return f"({describe_value(value)})" if split_value(value) else describe_value(value)
