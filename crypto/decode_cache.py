"""A cache of decoded CBOR array items, for many encodings that contain the same items.

Replicas of a ledger contain different subsets of the same signed entries. No encoding is a prefix
of another, so data that continue with all bytes of a known item contain exactly that item.
"""

from typing import Any, Final, NamedTuple

from .identity_cache import SEAL_ENTRIES_MAX

ITEM_SIZES: Final = range(64, 8192)
"""The sizes in bytes of the items that are cached. An item is looked up by its first 64 bytes."""
ITEM_CONTAINERS_MAX: Final = 8
"""The maximum number of arrays and maps in a cached item; each takes far more memory than bytes."""


class CachedItem(NamedTuple):
    """A decoded array item, with the depth and container count that the decoder's limits need."""

    encoding: bytes
    """The item's complete encoding."""
    value: Any
    """The decoded value. Readers share it, and must not change it."""
    depth: int
    """The number of arrays and maps that enclose the item."""
    container_count: int
    """The number of arrays and maps in the item, including the item itself."""


class DecodeCache:
    """The items that `crypto.encoding.decode` has read last."""

    def __init__(self) -> None:
        self._items: dict[bytes, CachedItem] = {}

    def find(self, data: bytes, at: int, depth: int) -> CachedItem | None:
        """Return the cached item that `data` has at offset `at`, if it was read at this depth."""
        item = self._items.get(data[at : at + ITEM_SIZES.start])
        if item is not None and item.depth == depth and data.startswith(item.encoding, at):
            return item
        return None

    def keep(self, item: CachedItem) -> None:
        """Remember an item of one of `ITEM_SIZES`, unless it has too many containers."""
        if item.container_count > ITEM_CONTAINERS_MAX:
            return
        if len(self._items) >= SEAL_ENTRIES_MAX:
            self._items.clear()
        self._items[item.encoding[: ITEM_SIZES.start]] = item
