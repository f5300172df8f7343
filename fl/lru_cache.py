"""A bounded cache with explicit keys.

Use `functools.lru_cache` instead if the key is simply the arguments of a function.
"""

from collections.abc import Callable, Hashable
from dataclasses import dataclass, field


@dataclass(slots=True, kw_only=True, eq=False, repr=False)
class LruCache[Value]:
    """Forgets the least recently used values when they are too many or too large."""

    count_max: int
    bytes_max: int
    """The limit of all values together."""
    count_bytes: Callable[[Value], int | None]
    """Returns the size of a value; a value of unknown size is not cached."""
    _entries: dict[Hashable, tuple[Value, int]] = field(default_factory=dict, init=False)
    """Each value with its size, the least recently used first."""
    _byte_count: int = field(default=0, init=False)
    """The total size of the cached values; at most `bytes_max` between calls."""

    def __contains__(self, key: Hashable) -> bool:
        return key in self._entries

    def get_or_compute(self, key: Hashable, compute: Callable[[], Value]) -> Value:
        """Return the cached value for a key, or else compute and cache it."""
        if (entry := self._entries.pop(key, None)) is not None:
            self._entries[key] = entry  # which is now the most recent
            return entry[0]
        value = compute()
        size = self.count_bytes(value)
        if size is not None and size <= self.bytes_max:
            self._entries[key] = value, size
            self._byte_count += size
            self._evict()
        return value

    def _evict(self) -> None:
        while len(self._entries) > self.count_max or self._byte_count > self.bytes_max:
            _, size = self._entries.pop(next(iter(self._entries)))
            self._byte_count -= size
