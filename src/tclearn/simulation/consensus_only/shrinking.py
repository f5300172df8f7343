"""The minimiser of counterexamples: trials, twins cases and schedules.

Source: Zeller and Hildebrandt, Simplifying and Isolating Failure-Inducing Input (2002).
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import Final

TRIES_MAX: Final = 10_000
"""The most candidates that are tried for one counterexample."""


def shrink[Item](
    example: Item, smaller: Callable[[Item], Iterable[Item]], fails: Callable[[Item], bool]
) -> Item:
    """Replace a failing example by the first smaller one that fails, until there is none."""
    candidates = iter(smaller(example))
    for _ in range(TRIES_MAX):
        candidate = next(candidates, None)
        if candidate is None:
            break
        if fails(candidate):
            example, candidates = candidate, iter(smaller(candidate))
    return example


def ddmin[Item](
    items: Sequence[Item], fails: Callable[[tuple[Item, ...]], bool]
) -> tuple[Item, ...]:
    """Reduce a failing list to a failing one from which no single item can be removed."""
    start = _Cursor(tuple(items), len(items), len(items))
    return shrink(start, _Cursor.removals, lambda cursor: fails(cursor.items)).items


@dataclass(frozen=True, slots=True)
class _Cursor[Item]:
    """A list, and the chunk to remove next: a success does not restart the sweep."""

    items: tuple[Item, ...]
    size: int
    end: int

    def removals(self) -> Iterator["_Cursor[Item]"]:
        """The rest of this sweep, then whole sweeps with chunks of half the size, down to one."""
        yield from self._sweep(max(1, self.size), self.end)
        for halvings in range(1, max(2, self.size.bit_length())):
            yield from self._sweep(max(1, self.size >> halvings), len(self.items))

    def _sweep(self, size: int, last: int) -> Iterator["_Cursor[Item]"]:
        for end in range(last, 0, -size):
            start = max(0, end - size)
            yield _Cursor(self.items[:start] + self.items[end:], size, start)
