"""Numbers all cases of a system, so that the case with a given number can be computed directly.

The *column* of an instance is its justified value and its side of each partition, packed into one
integer. A case assigns a column to each instance. Cases that differ only by renaming hospitals
count as one. So interchangeable hospitals (equal quorum sets, equal roles, both twinned or both
not) get their columns in ascending order only, and so do the two instances of a twinned hospital.
One instance is on side 0 throughout, since the two sides are interchangeable too.

This reduction ignores two things: the order in which the messages of a round are delivered, and the
leaders that SCP draws in later rounds. Set `Bounds.symmetry` to False to cover them. Multisets are
numbered as in Knuth, The Art of Computer Programming 4A, section 7.2.1.3.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from itertools import product
from math import comb, prod

from ..system import VALUES, ExplorationError, System, group_interchangeable
from .case import CUTS_MAX, SPAN_MAX, VARIANTS, Case, Mutation, canonicalise_case

_PRIMARIES = 3
"""The number of PBFT views whose primaries are distinguished; later ones are rarely reached."""


@dataclass(frozen=True, slots=True)
class Bounds:
    """The bounds of an exploration."""

    cuts: int
    """The number of successive partitions."""
    faulty: int
    """How many hospitals may be twinned at most."""
    span: int = 1
    """How many rounds each cut lasts."""
    last: int | None = None
    """The number of rounds that the last partition lasts, if that differs from `span`."""
    values: int = 2
    """How many values there are."""
    mutations: bool = False
    """Whether one message of a twinned hospital may be changed."""
    symmetry: bool = True
    """Whether cases that differ by an exchange of names count as one."""

    @property
    def rounds_of_last(self) -> int:
        """How many rounds the last cut lasts."""
        return self.span if self.last is None else self.last

    @property
    def rounds(self) -> int:
        """The number of rounds with a partition."""
        return (self.cuts - 1) * self.span + self.rounds_of_last if self.cuts else 0


@dataclass(frozen=True, slots=True)
class _Group:
    """Interchangeable hospitals."""

    members: tuple[int, ...]
    twinned: bool
    """Whether each member has a twin."""
    kinds: int
    """The number of ways to choose a member's value and partition sides, with its twin's."""
    count: int
    """The number of ways to choose the values and partition sides of all members."""


@dataclass(frozen=True, slots=True)
class _Setting:
    """A choice of leader and twins; each instance's value and partition sides remain open."""

    leader: int | None
    """The hospital that leads."""
    twins: tuple[int, ...]
    """The hospitals that run twice."""
    fixed: int
    """The hospital whose first instance stays on side 0 of every partition, by symmetry."""
    fixed_values: int
    """The number of values that can be assigned to the first instance of `fixed`."""
    groups: tuple[_Group, ...]
    """The groups of all other instances."""
    mutations: int
    """The number of possible mutations, counting "no mutation" as one."""

    @property
    def count(self) -> int:
        """How many cases there are."""
        return self.fixed_values * self.mutations * prod(group.count for group in self.groups)


class Space:
    """All test cases of the twins search within some bounds, numbered for random access."""

    def __init__(self, system: System, bounds: Bounds) -> None:
        """Count the cases of `system` within `bounds`.

        Raises:
            ExplorationError: A bound is out of its range.
        """
        count = len(system.hospitals)
        for name, value, least, most in (
            ("--rounds", bounds.cuts, 0, CUTS_MAX),
            ("--span", bounds.span, 1, SPAN_MAX),
            ("--last", bounds.rounds_of_last, 1, SPAN_MAX),
            ("--faulty", bounds.faulty, 0, count),
            ("--values", bounds.values, 1, len(VALUES)),
        ):
            if not least <= value <= most:
                raise ExplorationError(f"{name}: expected {least} to {most}, found {value}")
        self._system = system
        self._bounds = bounds
        self._count = count
        self._columns = bounds.values << bounds.cuts
        self._interchangeable = (
            group_interchangeable(system.hospitals, system.quorum_sets)
            if bounds.symmetry
            else tuple((each,) for each in range(count))
        )
        self._settings = tuple(self._all_settings())
        self.size = sum(setting.count for setting in self._settings)
        """How many cases there are."""

    def case(self, number: int) -> Case:
        """The case of a number, from 0 to below ``size``; those with fewer twins come first."""
        for setting in self._settings:
            if number < setting.count:
                return self._decode_case(setting, number)
            number -= setting.count
        raise ExplorationError(f"expected a number below {self.size}, found a larger one")

    # Who leads and who is twinned

    def _all_settings(self) -> Iterator[_Setting]:
        for faulty in range(self._bounds.faulty + 1):
            for leader in self._leaders():
                classes = self._classes(leader)
                for twin_counts in product(*(range(len(each) + 1) for each in classes)):
                    if sum(twin_counts) == faulty:
                        yield self._setting(leader, classes, twin_counts)

    def _leaders(self) -> Sequence[int | None]:
        if not self._system.led:
            return (None,)
        if self._system.in_turn and len(self._interchangeable) > 1:
            return range(self._count)  # the rotation makes neighbours of the leader differ
        return tuple(each[0] for each in self._interchangeable)

    def _classes(self, leader: int | None) -> tuple[tuple[int, ...], ...]:
        """Group the hospitals that are still interchangeable once the leader is chosen."""
        classes: list[tuple[int, ...]] = []
        for alike in self._interchangeable:
            roles: dict[int, list[int]] = {}
            for hospital in alike:
                roles.setdefault(self._role(hospital, leader), []).append(hospital)
            classes.extend(tuple(members) for _, members in sorted(roles.items()))
        return tuple(classes)

    def _role(self, hospital: int, leader: int | None) -> int:
        if self._system.authority is not None:
            return int(self._system.hospitals[hospital] != self._system.authority)
        if leader is None:
            return 0
        turn = (hospital - leader) % self._count
        return min(turn, _PRIMARIES) if self._system.in_turn else min(turn, 1)

    def _setting(
        self, leader: int | None, classes: Sequence[tuple[int, ...]], twin_counts: Sequence[int]
    ) -> _Setting:
        twins = tuple(
            sorted(
                hospital
                for members, count in zip(classes, twin_counts, strict=True)
                for hospital in members[:count]
            )
        )
        fixed = leader if leader is not None else (*twins, 0)[0]
        groups: list[_Group] = []
        if fixed in twins:
            groups.append(_Group((fixed,), False, self._columns, self._columns))
        for members, count in zip(classes, twin_counts, strict=True):
            for twinned, part in ((True, members[:count]), (False, members[count:])):
                rest = tuple(each for each in part if each != fixed)
                if rest:
                    groups.append(self._group(rest, twinned=twinned))
        # Only majority and authority never compare values.
        renamed = self._bounds.symmetry and not self._system.led
        mutations = self._mutation_count(len(twins)) if self._bounds.mutations else 1
        values = 1 if renamed else self._bounds.values
        return _Setting(leader, twins, fixed, values, tuple(groups), mutations)

    def _group(self, members: tuple[int, ...], *, twinned: bool) -> _Group:
        kinds = self._columns
        if twinned:
            kinds = multiset_count(2, kinds) if self._bounds.symmetry else kinds**2
        return _Group(members, twinned, kinds, multiset_count(len(members), kinds))

    def _mutation_count(self, twins: int) -> int:
        receivers = self._count + twins - 2 + 1  # one instance of the others, or all of them
        return 1 + (self._bounds.rounds + 1) * 2 * twins * receivers * VARIANTS

    # From a number to a case

    def _decode_case(self, setting: _Setting, number: int) -> Case:
        number, mutation = divmod(number, setting.mutations)
        columns: dict[int, int] = {}
        instance = {twin: self._count + index for index, twin in enumerate(setting.twins)}
        for group in reversed(setting.groups):
            number, rank = divmod(number, group.count)
            member_kinds = multiset(rank, len(group.members), group.kinds)
            for hospital, kind in zip(group.members, member_kinds, strict=True):
                if hospital == setting.fixed:
                    columns[instance[hospital]] = kind
                elif group.twinned:
                    columns[hospital], columns[instance[hospital]] = self._decode_pair(kind)
                else:
                    columns[hospital] = kind
        columns[setting.fixed] = number << self._bounds.cuts
        ordered = [columns[each] for each in range(self._count + len(setting.twins))]
        shifts = range(self._bounds.cuts - 1, -1, -1)
        return canonicalise_case(
            Case(
                setting.leader,
                setting.twins,
                tuple(column >> self._bounds.cuts for column in ordered),
                tuple(tuple(column >> shift & 1 for column in ordered) for shift in shifts),
                self._bounds.span,
                self._bounds.last,
                self._decode_mutation(setting, mutation),
            )
        )

    def _decode_pair(self, kind: int) -> tuple[int, int]:
        if self._bounds.symmetry:
            first, second = multiset(kind, 2, self._columns)
            return first, second
        return divmod(kind, self._columns)

    def _decode_mutation(self, setting: _Setting, number: int) -> Mutation | None:
        if number == 0:
            return None
        liars = (*setting.twins, *range(self._count, self._count + len(setting.twins)))
        rest, variant = divmod(number - 1, VARIANTS)
        rest, sender = divmod(rest, len(liars))
        round_number, receiver = divmod(rest, self._count + len(setting.twins) - 1)
        hospital = setting.twins[sender % len(setting.twins)]
        peers = [
            each
            for each in range(self._count + len(setting.twins))
            if each not in (hospital, self._count + setting.twins.index(hospital))
        ]
        return Mutation(round_number, liars[sender], (None, *peers)[receiver], variant)


def multiset_count(size: int, kinds: int) -> int:
    """How many multisets of a size there are."""
    return comb(kinds + size - 1, size)


def multiset(rank: int, size: int, kinds: int) -> tuple[int, ...]:
    """Return the multiset with this rank, in ascending order. Kinds are numbered from 0.

    Args:
        rank: From 0 to below ``multiset_count(size, kinds)``.
        size: How many elements it has.
        kinds: How many kinds there are.
    """
    elements: list[int] = []
    bound = kinds + size - 1
    for left in range(size, 0, -1):
        # A multiset a1 <= a2 <= ... is the combination a1 < a2 + 1 < a3 + 2 < ...
        highest = _highest(rank, left, bound)
        rank -= comb(highest, left)
        elements.append(highest - (left - 1))
        bound = highest
    return tuple(reversed(elements))


def _highest(rank: int, size: int, bound: int) -> int:
    """The largest number below ``bound`` of which ``comb(number, size)`` is at most ``rank``."""
    low, high = size - 1, bound - 1
    while low < high:
        middle = (low + high + 1) // 2
        if comb(middle, size) <= rank:
            low = middle
        else:
            high = middle - 1
    return low
