"""Reads quorum sets from JSON, in four dialects.

| source | threshold | validators | inner sets |
|---|---|---|---|
| stellarbeat, MobileCoin's crawler | `threshold` | `validators` | `innerQuorumSets` |
| stellar-core | `t` | `v`, texts | `v`, objects |
| python-fbas | `threshold` | `members`, names of nodes | `members`, names of quorum sets |

Inner sets may also be spelled as in a scenario, `inner_sets`. Any other list or object in a quorum
set is refused, because a set that lost entries could look safe. A validator that appears twice is
kept: it then counts twice, as it does in those programs.
"""

import marshal
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

from tclearn.config.errors import sanitise_input
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.keys.identity import NodeId
from tclearn.text import normalise_text

from .errors import TrustError

DEPTH_MAX: Final = 16
"""Levels of inner sets below the outermost one; real networks have 3."""

ENTRIES_MAX: Final = 10_000
"""The maximum number of entries in one quorum set, over all its levels."""

NAME_MAX: Final = 200
"""The maximum length of a node's identity."""

_INNER_KEYS: Final = ("innerQuorumSets", "inner_sets")


@dataclass(slots=True)
class _Count:
    """The number of entries of a quorum set that were read so far."""

    entries: int = field(default=0)

    def add(self, place: str, more: int) -> None:
        self.entries += more
        if self.entries > ENTRIES_MAX:
            raise TrustError(f"{place}: expected at most {ENTRIES_MAX} entries, found more")


def read_nested_set(value: object, place: str) -> QuorumSet:
    """A quorum set as stellarbeat and stellar-core write it.

    Raises:
        TrustError: The value is not a quorum set.
    """
    return _read_nested(value, place, 0, _Count())


class NestedSetReader:
    """Reads the quorum sets of many nodes, parsing equal values once."""

    def __init__(self) -> None:
        self._cache: dict[bytes, QuorumSet] = {}

    def get(self, value: Any, place: str) -> QuorumSet:
        """Read one quorum set.

        Raises:
            TrustError: The value is not a quorum set.
        """
        try:
            key = marshal.dumps(value)  # the quickest way from a tree of JSON to something hashable
        except ValueError:
            raise TrustError(f"{place}: expected less deeply nested lists and objects") from None
        if key not in self._cache:
            self._cache[key] = read_nested_set(value, place)
        return self._cache[key]


def _read_nested(value: object, place: str, depth: int, count: _Count) -> QuorumSet:
    fields = expect_object(value, place)
    if depth > DEPTH_MAX:
        raise TrustError(f"{place}: expected at most {DEPTH_MAX} levels of inner sets, found more")
    if "t" in fields or "v" in fields:
        threshold = _read_threshold(fields, "t", place)
        entries = expect_list(fields.get("v"), f"{place}.v")
        validators = [entry for entry in entries if not isinstance(entry, dict)]
        inner = [entry for entry in entries if isinstance(entry, dict)]
        below = f"{place}.v"
        _refuse_unread(fields, ("v",), place)
    else:
        threshold = _read_threshold(fields, "threshold", place)
        if isinstance(fields.get("validators"), dict):
            raise TrustError(
                f"{place}.validators: expected a list, found an object; for weighted votes, "
                "name a node once for each vote, as in [a, a, b, c]"
            )
        validators = expect_list(fields.get("validators", []), f"{place}.validators")
        inner_key = find_key(fields, _INNER_KEYS)
        below = f"{place}.{sanitise_input(inner_key)}"
        inner = expect_list(fields.get(inner_key) or [], below)
        _refuse_unread(fields, ("validators", inner_key), place)
    count.add(place, len(validators) + len(inner))
    return QuorumSet(
        threshold,
        tuple(expect_name(validator, f"{place}: a validator") for validator in validators),
        tuple(
            _read_nested(each, f"{below}[{number}]", depth + 1, count)
            for number, each in enumerate(inner)
        ),
    )


class NamedSetReader:
    """Quorum sets that name each other, as python-fbas writes them."""

    def __init__(self, sets: Mapping[str, Any], place: str) -> None:
        self._sets = {normalise_text(name): each for name, each in sets.items()}
        if len(self._sets) < len(sets):
            raise TrustError(f"{place}: two names differ only in spaces or the form of an accent")
        self._place = place
        self._cache: dict[str, tuple[QuorumSet, int]] = {}

    def get(self, name: str) -> QuorumSet:
        """The quorum set of this name.

        Raises:
            TrustError: The value is not a quorum set, or contains itself.
        """
        return self._get(name, ())[0]

    def _get(self, name: str, above: tuple[str, ...]) -> tuple[QuorumSet, int]:
        place = f"{self._place}.{sanitise_input(name)}"
        if name in above:
            cycle = " in ".join(map(sanitise_input, [*above[above.index(name) :], name][::-1]))
            raise TrustError(f"{place}: expected no quorum set inside itself, found {cycle}")
        if len(above) > DEPTH_MAX:
            raise TrustError(
                f"{place}: expected at most {DEPTH_MAX} levels of inner sets, found more"
            )
        if name not in self._cache:
            self._cache[name] = self._read(name, place, above)
        quorum_set, entries = self._cache[name]
        return quorum_set, entries

    def _read(self, name: str, place: str, above: tuple[str, ...]) -> tuple[QuorumSet, int]:
        if name not in self._sets:
            raise TrustError(f"{place}: expected a quorum set of this name, found none")
        fields = expect_object(self._sets[name], place)
        _refuse_unread(fields, ("members",), place)
        members = [
            expect_name(each, f"{place}: a member")
            for each in expect_list(fields.get("members"), f"{place}.members")
        ]
        inner = [self._get(member, (*above, name)) for member in members if member in self._sets]
        entries = len(members) + sum(each for _, each in inner)
        if entries > ENTRIES_MAX:
            raise TrustError(f"{place}: expected at most {ENTRIES_MAX} entries, found more")
        validators = tuple(member for member in members if member not in self._sets)
        threshold = _read_threshold(fields, "threshold", place)
        return QuorumSet(threshold, validators, tuple(each for each, _ in inner)), entries


def find_key(fields: Mapping[str, Any], keys: Sequence[str]) -> str:
    """The field with a value that is one of `keys`, in camel or snake case; else the first key."""
    wanted = set(map(_fold_key, keys))
    return next((key for key in fields if fields[key] and _fold_key(key) in wanted), keys[0])


def _fold_key(key: str) -> str:
    return key.lower().replace("_", "").replace("-", "")


def _refuse_unread(fields: Mapping[str, Any], read_keys: Sequence[str], place: str) -> None:
    """Refuse a list or an object that may hold entries of the quorum set."""
    for key, value in fields.items():
        if key not in read_keys and value and isinstance(value, list | dict):
            expected = " and ".join(f"'{sanitise_input(read_key)}'" for read_key in read_keys)
            raise TrustError(
                f"{place}: expected entries only in {expected}, found {_describe(value)} in "
                f"'{sanitise_input(key)}'"
            )


def _read_threshold(fields: Mapping[str, Any], key: str, place: str) -> int:
    threshold = fields.get(key)
    if isinstance(threshold, float) and threshold.is_integer():  # 2.0 is 2 in JSON
        threshold = int(threshold)
    if isinstance(threshold, bool) or not isinstance(threshold, int) or threshold < 0:
        raise TrustError(
            f"{place}.{key}: expected a whole number from 0, found {_describe(threshold)}"
        )
    return threshold


def expect_object(value: object, place: str) -> dict[str, Any]:
    """Return a JSON object, or raise `TrustError`."""
    if not isinstance(value, dict):
        raise TrustError(f"{place}: expected an object, found {_describe(value)}")
    return value


def expect_list(value: object, place: str) -> list[Any]:
    """Return a JSON list, or raise `TrustError`."""
    if not isinstance(value, list):
        raise TrustError(f"{place}: expected a list, found {_describe(value)}")
    return value


def expect_name(value: object, place: str) -> NodeId:
    """Return the identity of a node, or raise `TrustError`."""
    if not isinstance(value, str) or not 1 <= len(normalise_text(value)) <= NAME_MAX:
        raise TrustError(
            f"{place}: expected a text of 1 to {NAME_MAX} characters, found {_describe(value)}"
        )
    return NodeId(normalise_text(value))


def _describe(value: object) -> str:
    match value:
        case None:
            return "nothing"
        case bool():
            return "true" if value else "false"
        case str():
            return f"'{sanitise_input(value)}'"
        case int() | float():
            return sanitise_input(repr(value))
        case list():
            return "a list"
        case _:
            return "an object"
