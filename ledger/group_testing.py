"""Group testing: designs of sums that locate a poisoner without revealing a single update.

Hospitals are put at random into 2^k cells. Each bit of the cell number splits them into two
groups, and a poisoner is in exactly one group of each split. A design is used only if no linear
combination of its sums, less the updates of f colluders, has fewer than two honest authors.

Source: docs/spec/quiet-attackers.md.
"""

from collections.abc import Sequence, Set
from functools import lru_cache
from math import gcd
from typing import Final

from tclearn.crypto.digest import Digest, digest
from tclearn.crypto.keys.identity import NodeId

SPLITS_MAX: Final = 4
"""The maximum number of splits in a design: checking it takes time exponential in that number."""

Matrix = Sequence[Sequence[int]]
"""A row for each sum, a column for each author."""


def draw_groups(
    authors: Set[NodeId], colluders: int, suspects_max: int, seed: Digest
) -> tuple[frozenset[NodeId], ...]:
    """Return the groups to test, in order; none if the authors are too few.

    The same authors and seed give the same groups, so a repeated search reveals no new combination.

    Args:
        authors: The authors of the rejected sum.
        colluders: f, the number of hospitals that may subtract their own updates from the sums.
        suspects_max: The number of hospitals that can be left out; no cell is larger.
        seed: Determines the draw.
    """
    order = sorted(authors, key=lambda node: digest("tclearn/groups/v1", [seed, node]))
    return tuple(
        frozenset(node for node, inside in zip(order, row, strict=True) if inside)
        for row in design(len(order), colluders, suspects_max)
    )


@lru_cache(64)
def design(count: int, colluders: int, suspects_max: int) -> Matrix:
    """Choose which groups of `count` authors to sum, so that no single update is revealed.

    The design with the smallest cells is returned, or an empty one if none is safe.

    A design has a row for each group, with a 1 for each author in it. `draw_groups` describes the
    other arguments.
    """
    for splits in range(min(SPLITS_MAX, count.bit_length() - 1), 0, -1):
        if count > suspects_max << splits:
            break  # a cell is too large to be left out, and fewer splits give larger cells
        rows = tuple(
            tuple(int((index >> bit) % 2 == side) for index in range(count))
            for bit in range(splits)
            for side in (0, 1)
        )
        # Two honest authors must remain after the colluders subtract their own updates.
        if fewest_authors(rows) >= colluders + 2:
            return rows
    return ()


def fewest_authors(sums: Matrix) -> int:
    """Return the fewest authors in a nonzero linear combination of sums; 0 if there is none.

    Such a combination is determined by rank - 1 authors that it cancels. Every choice of them is
    eliminated in turn, in exact integers. Authors with equal columns cancel together.
    """
    columns = list(zip(*sums, strict=True))
    return _search_fewest(sums, sorted({columns.index(column) for column in columns}))


def _search_fewest(sums: Matrix, authors: Sequence[int]) -> int:
    """The fewest authors in these sums, or in a combination that cancels some of `authors`."""
    rows = [row for row in sums if any(row)]
    counts = [len(row) - row.count(0) for row in rows]
    if len(rows) <= 1:
        return min(counts, default=0)  # there is nothing left to combine
    for number, author in enumerate(authors, 1):
        pivot = next((row for row in rows if row[author]), None)
        if pivot is not None:
            without = {_eliminate(row, pivot, author) for row in rows}
            counts.append(_search_fewest(sorted(without), authors[number:]))
    return min(filter(None, counts), default=0)


def _eliminate(row: Sequence[int], pivot: Sequence[int], author: int) -> tuple[int, ...]:
    """Eliminate an author's column from `row` with `pivot`, and normalise the result."""
    combined = [a * pivot[author] - b * row[author] for a, b in zip(row, pivot, strict=True)]
    sign = -1 if next(filter(None, combined), 0) < 0 else 1
    divisor = sign * (gcd(*combined) or 1)
    return tuple(entry // divisor for entry in combined)
