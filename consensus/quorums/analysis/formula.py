"""Encodes two quorums and the Byzantine nodes that they share in conjunctive normal form.

A solver that satisfies this formula has found a way to split the network. A *class* is a group of
interchangeable nodes (see `symmetry`).

Nodes are counted by class. For each class, the unary numbers p and s count the nodes that support
the first and the second quorum, and d counts the Byzantine ones that support both. Byzantine nodes
need no slice of their own, unless the quorum sets are fixed (see `sides`). A class of n nodes has
room for both quorums if p + s - d is at most n.
"""

from dataclasses import dataclass
from itertools import pairwise

from .fbas import NEVER, Level, TrustStructure, level_of, named_nodes
from .symmetry import find_symmetry_classes, prefix

Clause = list[int]
"""Literals of which one must hold: a variable, or its negation as a negative number."""

Unary = tuple[int, ...]
"""A unary number: variable k (from 1) is true if the number is at least k."""


def value(number: Unary, model: frozenset[int]) -> int:
    """The value of a unary number in a model, which is the set of true variables."""
    return sum(variable in model for variable in number)


class Clauses:
    """A formula under construction."""

    def __init__(self) -> None:
        self.items: list[Clause] = []
        self.count = 0

    def variable(self) -> int:
        """A new variable."""
        self.count += 1
        return self.count

    def unary(self, size: int) -> Unary:
        """A new number from 0 to ``size``."""
        number = tuple(self.variable() for _ in range(size))
        self.items.extend([-more, less] for less, more in pairwise(number))
        return number

    def add(self, *clauses: Clause) -> None:
        """Add clauses."""
        self.items.extend(clauses)

    def at_least(self, threshold: int, literals: list[int]) -> int:
        """A variable that is true only if enough of the literals are (sequential counter)."""
        if threshold == 1 and len(literals) == 1:
            return literals[0]
        wanted = self.variable()
        if threshold == len(literals):
            self.items.extend([-wanted, literal] for literal in literals)
        elif threshold == 1:
            self.items.append([-wanted, *literals])
        else:
            self._require_count(wanted, threshold, literals)
        return wanted

    def _require_count(self, wanted: int, threshold: int, literals: list[int]) -> None:
        """Add clauses by which ``wanted`` implies that ``threshold`` of the literals are true.

        Row i maps k to a variable that means "at least k of the first i literals are true". It
        implies that k of the first i - 1 are true, or else k - 1 of them and literal i. The rows
        are built from the last literal to the first, so that only the needed variables exist.
        """
        row = {threshold: wanted}
        for index in range(len(literals) - 1, -1, -1):
            literal = literals[index]
            next_row: dict[int, int] = {}
            for count, cell in row.items():
                without_last = self._cell(next_row, count, index)
                self.items.append([-cell, literal, *without_last])
                if count > 1:
                    one_fewer = self._cell(next_row, count - 1, index)
                    self.items.append([-cell, *without_last, *one_fewer])
            row = next_row

    def _cell(self, row: dict[int, int], count: int, index: int) -> list[int]:
        """The variable for "``count`` of the first ``index`` literals", added to ``row`` if new.

        It comes in a list, to be spliced into a clause. The list is empty for an impossible count.
        """
        if count > index:
            return []
        if count not in row:
            row[count] = self.variable()
        return [row[count]]

    def at_most(self, literals: list[int], count_max: int) -> list[int]:
        """Add a counter of the true literals, and return its variables for 0 to ``count_max``.

        Variable k is true if more than k literals are. To allow at most k, assume it to be false.
        """
        row: list[int] = []
        for literal in literals:
            next_row = [self.variable() for _ in range(min(len(row) + 1, count_max + 1))]
            # More than k are true if more than k were before, or if this literal adds one to k.
            for index, cell in enumerate(next_row):
                if index < len(row):
                    self.items.append([-row[index], cell])
                if index == 0:
                    self.items.append([-literal, cell])
                else:
                    self.items.append([-literal, -row[index - 1], cell])
            row = next_row
        return row


@dataclass(frozen=True, slots=True)
class Split:
    """A SAT formula for two quorums that share no honest node, with its counting variables."""

    clauses: Clauses
    """The formula."""
    parts: tuple[int, ...]
    """The mask of each class of interchangeable nodes; only two nodes if no quorum set names it."""
    sides: tuple[tuple[Unary, ...], tuple[Unary, ...]]
    """For each quorum and class, the number of nodes that support it."""
    liars: tuple[Unary, ...]
    """For each class, the number of Byzantine nodes; none for a class that no quorum set names."""


def split_formula(trust: TrustStructure, *, lies: bool) -> Split:
    """Build the formula for two quorums that share no honest node.

    Args:
        lies: Whether nodes may be Byzantine. If not, the two quorums are disjoint.
    """
    named = 0
    for level, _ in trust.demands:
        named |= named_nodes(level)

    # A node that no quorum set names helps no other node, not even by lying. Of such a class, one
    # honest node for each quorum is enough.
    kept_parts = []
    for part in find_symmetry_classes(trust):
        if part & named:
            kept_parts.append(part)
        else:
            kept_parts.append(prefix(part, min(2, part.bit_count())))
    parts = tuple(kept_parts)
    may_lie = named if lies else 0

    clauses = Clauses()
    first = tuple(clauses.unary(part.bit_count()) for part in parts)
    second = tuple(clauses.unary(part.bit_count()) for part in parts)
    liars = tuple(clauses.unary((part & may_lie).bit_count()) for part in parts)

    for first_count, second_count, byzantine_count in zip(first, second, liars, strict=True):
        _require_room(clauses, first_count, second_count, byzantine_count)
    _order_quorums(clauses, first, second)
    for side in (first, second):
        _require_quorum(clauses, trust, parts, side, liars)
    return Split(clauses, parts, (first, second), liars)


def _require_room(clauses: Clauses, one: Unary, other: Unary, both: Unary) -> None:
    """Add clauses by which the nodes of a class that support both quorums are Byzantine.

    With the counts p (`one`), s (`other`) and d (`both`) among n nodes, that is p + s - d <= n.
    """
    size = len(one)
    # A Byzantine node supports both quorums: d <= p and d <= s.
    for index, is_byzantine in enumerate(both):
        clauses.add([-is_byzantine, one[index]], [-is_byzantine, other[index]])
    # Counts that exceed the class together need that many Byzantine nodes, or are forbidden.
    for in_one in range(1, size + 1):
        for in_other in range(size - in_one + 1, size + 1):
            overlap = in_one + in_other - size
            clause = [-one[in_one - 1], -other[in_other - 1]]
            if both:
                clause.append(both[overlap - 1])
            clauses.add(clause)


def _order_quorums(clauses: Clauses, first: tuple[Unary, ...], second: tuple[Unary, ...]) -> None:
    """Add clauses that break the symmetry between the two quorums, by ordering their counts.

    In the first class of nodes where the counts differ, the first quorum must have more. The order
    is arbitrary; fixing it halves the search, often more.
    """
    unless_different: list[int] = []  # the negation of "equal so far"; empty at the start
    for first_count, second_count in zip(first, second, strict=True):
        for in_one, in_other in zip(first_count, second_count, strict=True):
            clauses.add([*unless_different, -in_other, in_one])
        greater = [clauses.variable() for _ in first_count]
        for more, in_one, in_other in zip(greater, first_count, second_count, strict=True):
            clauses.add([-more, in_one], [-more, -in_other])
        still_equal = clauses.variable()
        clauses.add([*unless_different, still_equal, *greater])
        unless_different = [-still_equal]


def _require_quorum(
    clauses: Clauses,
    trust: TrustStructure,
    parts: tuple[int, ...],
    side: tuple[Unary, ...],
    liars: tuple[Unary, ...],
) -> None:
    """Add clauses that make one side a quorum: an honest member, and all the slices needed."""
    conditions_by_level: dict[Level, list[int]] = {}
    honest_members: Clause = []
    for part, supporters, byzantine_count in zip(parts, side, liars, strict=True):
        level = level_of(trust, part)
        conditions = None
        if level != NEVER:
            conditions = _encode_level(clauses, level, parts, side, conditions_by_level)

        for index, supports in enumerate(supporters):
            # This is empty if the class has no Byzantine nodes, or if they need a slice too.
            unless_byzantine = () if trust.has_fixed_sets else byzantine_count[index : index + 1]
            if conditions is None:
                # Nothing satisfies this node, so it supports a quorum only by lying.
                clauses.add([-supports, *unless_byzantine])
                continue
            for condition in conditions:
                clauses.add([-supports, *unless_byzantine, condition])

            is_honest_member = clauses.variable()
            clauses.add([-is_honest_member, supports])
            if byzantine_count:
                clauses.add([-is_honest_member, -byzantine_count[index]])
            honest_members.append(is_honest_member)
    clauses.add(honest_members)


def _encode_level(
    clauses: Clauses,
    level: Level,
    parts: tuple[int, ...],
    side: tuple[Unary, ...],
    conditions_by_level: dict[Level, list[int]],
) -> list[int]:
    """Return [v], where v implies that a side satisfies a quorum set; [] if every set does.

    The result is kept in `conditions_by_level`, so that equal levels are encoded once.
    """
    if level.threshold <= 0:
        return []
    if level not in conditions_by_level:
        entries = [
            variable
            for layer in level.layers
            for part, supporters in zip(parts, side, strict=True)
            if part & layer
            for variable in supporters
        ]
        for inner in level.inner:
            entries += _encode_level(clauses, inner, parts, side, conditions_by_level)
        conditions_by_level[level] = [clauses.at_least(level.threshold, entries)]
    return conditions_by_level[level]
