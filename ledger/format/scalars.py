"""Codecs for the scalar values of a record: numbers, texts, bytes and names.

Each is read strictly: the exact type, and a limit on every number and length.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import lru_cache
from typing import Annotated, Any

from tclearn.crypto.digest import DIGEST_SIZE, Digest
from tclearn.crypto.encoding import Value
from tclearn.crypto.errors import IdentityError
from tclearn.crypto.keys.identity import NodeId, node_id

from ..codes import Code
from ..errors import Violation

TEXT_SIZE_MAX = 256
"""The maximum length of any text in a record, in characters."""
ITEM_COUNT_MAX = 1000
"""The maximum number of items in any array of a record: as many as a quorum set may name nodes."""
SIGNATURE_SIZE_MAX = 8192
"""The maximum size of a signature, in bytes. ML-DSA-87 signatures have 4,627."""
INTEGER_MAX = 2**63 - 1
"""The largest integer in a record."""
Positive = Annotated[int, range(1, INTEGER_MAX + 1)]
"""An integer from 1."""

NODES_REMEMBERED_MAX = 4096
"""The size of the cache of validated node names; a ledger has the same few in every block."""


class SchemaViolation(Violation):
    """A ``BAD_SCHEMA`` violation to which a caller still has to add the field's name."""


def schema_violation(expected: str, value: Any) -> SchemaViolation:
    """The violation for a value of an unexpected form."""
    sized = isinstance(value, bytes | list | dict)
    actual = f"{type(value).__name__} of {len(value)}" if sized else repr(value)[:80]
    return SchemaViolation(Code.BAD_SCHEMA, expected, actual)


def same(value: Any) -> Any:
    """Return a value unchanged, for codecs that need no conversion."""
    return value


@dataclass(frozen=True, slots=True)
class Codec[T]:
    """The encoding of one type in a file."""

    read: Callable[[Any], T]
    """Converts a decoded value; raises `Violation` if it is not of this type."""
    write: Callable[[T], Value] = same
    """Converts to an encodable value."""

    def read_as(self, name: str, value: Any) -> T:
        """Read the value of a named field; a `Violation` carries that name."""
        try:
            return self.read(value)
        except SchemaViolation as error:
            raise at(name, error) from None


def at(name: str, error: SchemaViolation) -> Violation:
    """Add a field's name to a violation."""
    return Violation(error.code, f"{error.expected} as {name}", error.found)


def integer(limits: range) -> Codec[int]:
    """Make the codec of an integer within `limits`."""
    lowest = limits[0]
    highest = limits[-1]

    def read(value: Any) -> int:
        if type(value) is not int or not lowest <= value <= highest:
            raise schema_violation(f"an integer of {lowest} to {highest}", value)
        return value

    return Codec(read)


def text(sizes: range) -> Codec[str]:
    """Make the codec of a string whose length is within `sizes`."""
    size_min = sizes[0]
    size_max = sizes[-1]

    def read(value: Any) -> str:
        if type(value) is not str or not size_min <= len(value) <= size_max:
            raise schema_violation(f"a text of {size_min} to {size_max} characters", value)
        return value

    return Codec(read)


def octets(sizes: range) -> Codec[bytes]:
    """Make the codec of a byte string whose length is within `sizes`."""
    size_min = sizes[0]
    size_max = sizes[-1]

    def read(value: Any) -> bytes:
        if type(value) is not bytes or not size_min <= len(value) <= size_max:
            raise schema_violation(f"{size_min} to {size_max} bytes", value)
        return value

    return Codec(read)


def one_of[T](choices: Mapping[str, T]) -> Codec[T]:
    """Make a codec that accepts only the keys of `choices`, and reads each as its value."""

    def read(value: Any) -> T:
        if type(value) is not str or value not in choices:
            raise schema_violation(f"one of {', '.join(choices)}", value)
        return choices[value]

    return Codec(read)


@dataclass(frozen=True, slots=True)
class Implied:
    """A value that follows from a record's format, not from its bytes; it is never decoded."""

    value: Any


def _read_implied(value: Any) -> Any:
    if not isinstance(value, Implied):
        raise schema_violation("nothing", value)
    return value.value


def _read_boolean(value: Any) -> bool:
    if type(value) is not bool:
        raise schema_violation("true or false", value)
    return value


def _read_digest(value: Any) -> Digest:
    if type(value) is not bytes or len(value) != DIGEST_SIZE:
        raise schema_violation(f"{DIGEST_SIZE} bytes", value)
    return Digest(value)


def _read_node(value: Any) -> NodeId:
    try:
        if type(value) is str:
            return _node(value)
    except IdentityError:
        pass
    raise schema_violation("the name of a node", value)


def _read_atoms(value: Any) -> tuple[int | str | bytes, ...]:
    if type(value) is not list or len(value) > ITEM_COUNT_MAX:
        raise schema_violation(
            f"an array of at most {ITEM_COUNT_MAX} numbers, texts and bytes", value
        )
    return tuple(_ATOM.get(type(atom), _NO_ATOM).read(atom) for atom in value)


def _read_no_atom(value: Any) -> Any:
    raise schema_violation("a number, a text or bytes", value)


_node = lru_cache(NODES_REMEMBERED_MAX)(node_id)

INTEGER = integer(range(INTEGER_MAX + 1))
TEXT = text(range(TEXT_SIZE_MAX + 1))
SIGNATURE = octets(range(1, SIGNATURE_SIZE_MAX + 1))
BOOLEAN = Codec(_read_boolean)
DIGEST = Codec(_read_digest)
IMPLIED: Codec[Any] = Codec(_read_implied)
"""The codec of a field that is never stored: it keeps its default, unless the reader of an older
format sets it."""
NODE = Codec(_read_node)
_NO_ATOM: Codec[Any] = Codec(_read_no_atom)
_ATOM: Mapping[type, Codec[Any]] = {
    int: integer(range(-INTEGER_MAX - 1, INTEGER_MAX + 1)),
    str: TEXT,
    bytes: octets(range(SIGNATURE_SIZE_MAX + 1)),
}
ATOMS: Codec[tuple[int | str | bytes, ...]] = Codec(_read_atoms, list)
"""An array of numbers, texts and bytes that, unlike other arrays, need not be sorted."""
