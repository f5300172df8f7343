"""Takes the values of a genesis apart and puts them into words, whatever fields it has."""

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
        return {each.name: getattr(value, each.name) for each in fields(value) if each.compare}
    if isinstance(value, tuple) and all(hasattr(each, "node") for each in value):
        return {each.node: each for each in value}
    return value if isinstance(value, Mapping) else None


def describe_value(value: object) -> str:
    """A value of a genesis on one line."""
    if (parts := split_value(value)) is not None:
        present = {name: each for name, each in parts.items() if each is not None}
        words = (f"{printable(name)} {_describe_part(each)}" for name, each in present.items())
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
