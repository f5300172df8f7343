"""The one encoding that is hashed and signed: a strict, deterministic subset of CBOR.

In CBOR, every value begins with a *head*. It has the value's *major type*, and an *argument*: the
integer itself, or the length of a string, array or map.

Every value has exactly one encoding and every accepted input is the encoding of exactly one value:
``decode(data)`` succeeds only where ``encode(decode(data)) == data``. There are integers of
[-2**64, 2**64 - 1], bytes, UTF-8 text, arrays, maps with text keys, booleans and null. There are no
floats, no tags, no other simple values and no indefinite lengths.

Source: RFC 8949, section 3 (heads) and section 4.2.1 (core deterministic encoding: shortest
arguments, map keys in the bytewise order of their encodings).
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from types import NoneType
from typing import Any, Final, TypeAlias

from .decode_cache import ITEM_SIZES, CachedItem, DecodeCache
from .errors import CutShortError, EncodingError, TooLargeError


@dataclass(frozen=True, slots=True)
class Encoded:
    """An already encoded value, to embed in a larger one; its nesting is not counted again."""

    data: bytes
    """The encoded bytes, which are copied into the result unchecked."""


Value: TypeAlias = (
    "bool | int | bytes | str | Sequence[Value] | Mapping[str, Value] | Encoded | None"
)
"""An encodable value. Arrays are lists or tuples, and are read back as lists; maps as dicts."""

SIZE_MAX: Final = 64 * 2**20
"""The longest encoding, in bytes."""

DEPTH_MAX: Final = 16
"""The deepest nesting of arrays and maps; a value that is neither has depth 0."""

CONTAINERS_MAX: Final = 2**21
"""The maximum number of arrays and maps in an encoding. One encoded byte can become 240 bytes in
memory."""

SHORT_KEYS_MAX: Final = 4096
"""The number of keys under 24 bytes that are cached with their encodings."""

_HEADS_MAX: Final = 1024
"""The number of cached heads; the same lengths and small numbers recur."""

# Major types, RFC 8949 section 3.1. Above _MAP are tags, floats and other simple values.
_UNSIGNED, _NEGATIVE, _BYTES, _TEXT, _ARRAY, _MAP = range(6)

# An argument below 24 is in the head. Others follow it, and the head gives their length:
# {information in the head: (bytes, the smallest argument that needs as many)}.
_WIDTHS: Final = {24: (1, 24), 25: (2, 2**8), 26: (4, 2**16), 27: (8, 2**32)}

_SIMPLE: Final = {False: b"\xf4", True: b"\xf5", None: b"\xf6"}
_KINDS: Final = frozenset({str, bytes, int, bool, NoneType, list, tuple, dict, Encoded})

# The values whose encoding is a single byte: {that byte: the value}.
_SINGLE_BYTE_VALUES: Final[dict[int, Value]] = {
    **{_UNSIGNED << 5 | n: n for n in range(24)},
    **{_NEGATIVE << 5 | n: -1 - n for n in range(24)},
    **{head[0]: value for value, head in _SIMPLE.items()},
}

# The heads of the keys that nearly all maps have: {head: bytes of the head and the text}.
_SHORT_KEY: Final = {_TEXT << 5 | n: 1 + n for n in range(24)}


def encode(value: Value, *, size_max: int = SIZE_MAX) -> bytes:
    """Return the one encoding of a value, of at most `size_max` bytes.

    Raises:
        EncodingError: The value, or something in it, is outside the subset or a limit.
    """
    parts: list[bytes] = []
    _encode((value,), 0, parts.append)
    encoded = b"".join(parts)
    if len(encoded) > size_max:
        raise TooLargeError(f"expected an encoding of at most {size_max} bytes, got {len(encoded)}")
    return encoded


def _encode(values: Sequence[Any], depth: int, write: Callable[[bytes], None]) -> None:
    """Write values one after another. Long bytes are not copied before the parts are joined."""
    for value in values:
        kind: type = type(value)
        if kind not in _KINDS:
            kind = _kind_of(kind)
        if kind is str:
            write(_encode_short_text(value) if len(value) < 24 else _encode_text(value))
        elif kind is bytes:
            write(_encode_head(_BYTES, len(value)))
            write(value)
        elif kind is int:
            if value >= 0:
                write(_encode_head(_UNSIGNED, value))
            else:
                write(_encode_head(_NEGATIVE, -1 - value))
        elif kind is Encoded:
            write(value.data)
        elif kind is bool or value is None:
            write(_SIMPLE[value])
        elif depth == DEPTH_MAX:
            raise EncodingError(f"expected at most {DEPTH_MAX} nested arrays and maps, found more")
        elif kind is list or kind is tuple:
            write(_encode_head(_ARRAY, len(value)))
            _encode(value, depth + 1, write)
        elif kind is dict:
            write(_encode_head(_MAP, len(value)))
            pairs: list[Value] = []
            sort = _sorted_few_keys if len(value) < 24 else _sorted_keys
            for key in sort(tuple(value)):
                pairs += key, value[key]
            _encode(pairs, depth + 1, write)
        else:
            raise _unencodable_error(value)


@lru_cache
def _kind_of(other: type) -> type:
    """Map a subclass to the basic type that encodes it, such as ``str`` for a string enum.

    A type that cannot be encoded is returned unchanged.
    """
    if issubclass(other, Mapping):
        return dict
    return next((kind for kind in other.__mro__ if kind in _KINDS), other)


def _unencodable_error(value: object) -> EncodingError:
    type_name = type(value).__name__
    advice = "; hash an integer instead, of millionths for example" if type_name == "float" else ""
    return EncodingError(
        f"expected null, bool, int, bytes, str, list, tuple or a mapping, found {type_name}{advice}"
    )


@lru_cache(_HEADS_MAX)
def _encode_head(major: int, argument: int) -> bytes:
    """Return a head: the major type and the argument in its shortest form."""
    kind = major << 5
    if argument < 24:
        return (kind | argument).to_bytes(1)
    if argument < 1 << 8:
        return bytes((kind | 24, argument))
    if argument < 1 << 16:
        return (kind | 25).to_bytes(1) + argument.to_bytes(2)
    if argument < 1 << 32:
        return (kind | 26).to_bytes(1) + argument.to_bytes(4)
    if argument < 1 << 64:
        return (kind | 27).to_bytes(1) + argument.to_bytes(8)
    raise EncodingError("expected an integer from -2**64 to 2**64 - 1, found one outside")


def _encode_text(value: str) -> bytes:
    try:
        text = value.encode()
    except UnicodeEncodeError as error:
        raise EncodingError(
            f"expected text that UTF-8 can carry, found a surrogate at character {error.start}"
        ) from None
    return _encode_head(_TEXT, len(text)) + text


def _encode_key(key: str) -> bytes:
    if not isinstance(key, str):
        raise EncodingError(f"expected str as the key of a map, found {type(key).__name__}")
    if len(key) < 24:
        return _encode_short_text(key)
    return _encode_text(key)


def _sorted_keys(keys: tuple[str, ...]) -> Sequence[str]:
    """The keys of a map in the order of their encodings."""
    return sorted(keys, key=_encode_key)


_encode_short_text = lru_cache(SHORT_KEYS_MAX)(_encode_text)
_sorted_few_keys = lru_cache(_sorted_keys)  # records of one kind have the same keys


@dataclass(slots=True)
class _DecoderState:
    """The state of one call of `decode`."""

    containers_left: int
    """The number of arrays and maps that may still follow."""
    known: DecodeCache | None
    """The cache of items that need not be decoded again."""


def decode(data: bytes, *, size_max: int = SIZE_MAX, known: DecodeCache | None = None) -> Value:
    """Return the value that ``data`` is the encoding of.

    Args:
        data: One whole encoding and nothing after it.
        size_max: The most bytes to accept.
        known: A cache of the maps in arrays. Results share them, and must not be changed.

    Raises:
        EncodingError: The bytes are not an encoding; the message names the offset and the expected
            value.
    """
    if len(data) > size_max:
        raise TooLargeError(f"offset 0: expected at most {size_max} bytes, found {len(data)}")
    # For speed, the readers below never test for the end of the data. If the data are cut short,
    # reading a head raises IndexError, and reading a string returns an offset beyond the end.
    try:
        value, end = _decode(data, 0, 0, _DecoderState(CONTAINERS_MAX, known))
    except IndexError:
        raise _decoding_error(data, 0, len(data) + 1, "an encoding") from None
    if end > len(data):
        raise _decoding_error(data, 0, end, "an encoding")
    if end < len(data):
        raise EncodingError(f"offset {end}: expected the end, found {len(data) - end} bytes more")
    return value


def is_cut_short(data: bytes) -> bool:
    """Whether these bytes are a truncated encoding: a valid beginning without its end."""
    try:
        decode(data)
    except CutShortError:
        return True
    except EncodingError:
        return False
    return False


def _decode(data: bytes, start: int, depth: int, state: _DecoderState) -> tuple[Value, int]:
    """Read the value at an offset; return it and the offset after it."""
    head = data[start]
    major = head >> 5
    argument = head & 0x1F
    offset = start + 1
    if major > _MAP:
        if head in _SINGLE_BYTE_VALUES:
            return _SINGLE_BYTE_VALUES[head], offset
        raise EncodingError(f"offset {start}: expected no float or tag, found {head:#04x}")
    if argument > 23:
        argument, offset = _read_argument(data, start)
    if major == _BYTES:
        end = offset + argument
        return data[offset:end], end
    if major == _TEXT:
        end = offset + argument
        try:
            return str(data[offset:end], "utf-8"), end
        except UnicodeDecodeError:
            raise _decoding_error(data, start, end, "text in UTF-8") from None
    if major == _UNSIGNED:
        return argument, offset
    if major == _NEGATIVE:
        return -1 - argument, offset
    if depth == DEPTH_MAX:
        raise EncodingError(f"offset {start}: expected at most {DEPTH_MAX} nested arrays and maps")
    state.containers_left -= 1
    if state.containers_left < 0:
        raise TooLargeError(f"offset {start}: expected at most {CONTAINERS_MAX} arrays and maps")
    if major == _MAP:
        return _decode_map(data, offset, argument, depth + 1, state)
    return _decode_array(data, offset, argument, depth + 1, state)


def _decode_array(
    data: bytes, offset: int, count: int, depth: int, state: _DecoderState
) -> tuple[list[Value], int]:
    items = []
    cache = state.known
    for _ in range(count):
        if cache is not None and data[offset] >> 5 == _MAP:
            item, offset = _decode_once(data, offset, depth, state, cache)
        else:
            item, offset = _decode(data, offset, depth, state)
        items.append(item)
    return items, offset


def _decode_once(
    data: bytes, offset: int, depth: int, state: _DecoderState, cache: DecodeCache
) -> tuple[Value, int]:
    """Read an item of an array, from the cache if possible; return it and the offset after it."""
    item = cache.find(data, offset, depth)
    left_before = state.containers_left
    if item is not None and item.container_count <= left_before:
        state.containers_left -= item.container_count
        return item.value, offset + len(item.encoding)
    value, end = _decode(data, offset, depth, state)
    if end <= len(data) and end - offset in ITEM_SIZES:
        cache.keep(CachedItem(data[offset:end], value, depth, left_before - state.containers_left))
    return value, end


def _decode_map(
    data: bytes, offset: int, count: int, depth: int, state: _DecoderState
) -> tuple[dict[str, Value], int]:
    entries: dict[str, Value] = {}
    previous = b""
    end = offset
    try:
        for _ in range(count):
            if data[offset] in _SHORT_KEY:  # read in place: the audit spends its time in this loop
                end = offset + _SHORT_KEY[data[offset]]
                key = _short_key(data[offset:end])
            else:
                start, end = _text_bounds(data, offset)
                key = str(data[start:end], "utf-8")
            encoded = data[offset:end]
            if encoded <= previous:
                raise _decoding_error(data, offset, end, "a key that sorts after the last one")
            previous = encoded
            entries[key], offset = _decode(data, end, depth, state)
    except UnicodeDecodeError:
        raise _decoding_error(data, offset, end, "text in UTF-8") from None
    return entries, offset


def _text_bounds(data: bytes, start: int) -> tuple[int, int]:
    """Read the head of a text at an offset; return where its bytes begin and end."""
    if data[start] >> 5 != _TEXT:
        raise EncodingError(f"offset {start}: expected text, found {data[start]:#04x}")
    size, offset = _read_argument(data, start)
    return offset, offset + size


@lru_cache(SHORT_KEYS_MAX)
def _short_key(encoded: bytes) -> str:
    return str(encoded[1:], "utf-8")


def _read_argument(data: bytes, start: int) -> tuple[int, int]:
    """Read the argument of the head at an offset; return it and the offset after it."""
    information = data[start] & 0x1F
    offset = start + 1
    if information < 24:
        return information, offset
    if information == 24 and data[offset] > 23:  # a shortcut, mostly for the lengths of digests
        return data[offset], offset + 1
    if information not in _WIDTHS:
        raise EncodingError(f"offset {start}: expected a definite length, found {data[start]:#04x}")
    width, smallest_argument = _WIDTHS[information]
    end = offset + width
    argument = int.from_bytes(data[offset:end])
    if argument < smallest_argument:
        raise _decoding_error(data, start, end, f"the shortest form of {argument}")
    return argument, end


def _decoding_error(data: bytes, start: int, end: int, expected: str) -> EncodingError:
    """The error for an unexpected value between two offsets, or for data that end there."""
    if end > len(data):
        return CutShortError(f"offset {len(data)}: expected more bytes, found the end")
    return EncodingError(f"offset {start}: expected {expected}")
