"""One test case of the twins search: its twins, partitions and mutation, and its textual id.

    l1/t4/AABBA/x3/00110/-/01010/m2.5.3.7
    |  |  |     |  |     | |     a changed message: sent in round 2 by instance 5 to instance 3
    |  |  |     |  |     | |     (0 for everybody), variant 7
    |  |  |     |  |     | who is on which side of the cut in rounds 7 to 9
    |  |  |     |  |     nobody is cut off in rounds 4 to 6
    |  |  |     |  who is on which side of the cut in rounds 1 to 3
    |  |  |     each of these lasts 3 rounds (absent if 1; x3+9 if the last one lasts 9)
    |  |  the value justified at each instance: the hospitals in order, then the twins
    |  which hospitals run twice (t0 for none)
    which hospital leads (l0 for none)

Hospitals and instances are numbered from 1. After the last cut the network is whole. Equal cases
have equal ids: the first instance is always on side 0, and no id ends without a cut.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace

from ..system import VALUES, ExplorationError

CUTS_MAX = 16
"""The maximum number of successive cuts (network partitions) in a case."""
SPAN_MAX = 99
"""The maximum number of rounds that one partition lasts."""
VARIANTS = 8
"""The number of distinct mutations of one message."""

Cut = tuple[int, ...]
"""A network partition: the side of each instance, 0 or 1; () if all are connected."""

_ID = re.compile(
    r"l(?P<leader>\d{1,2})/t(?P<twins>\d{1,2}(?:,\d{1,2})*)/(?P<values>[A-C]{1,20})"
    r"(?:/x(?P<span>\d{1,2})(?:\+(?P<last>\d{1,2}))?)?"
    r"(?P<cuts>(?:/(?:-|[01]{1,20}))*)"
    r"(?:/m(?P<mutation>\d{1,4}\.\d{1,2}\.\d{1,2}\.\d))?",
    re.ASCII,
)


@dataclass(frozen=True, slots=True)
class Mutation:
    """One message of a twinned hospital that is changed in one field."""

    round_number: int
    """The round in which the message is sent; 0 is the opening of the slot."""
    sender: int
    """The index of the instance that sends the message."""
    receiver: int | None
    """The index of the instance that gets the changed message; None if all do."""
    variant: int
    """A number below `VARIANTS` that selects the message and the change."""


@dataclass(frozen=True, slots=True)
class Case:
    """The twins, the leader, the justified values and the partitions of one run."""

    leader: int | None
    """The index of the leader; None for a protocol without one."""
    twins: tuple[int, ...]
    """The hospitals that run twice, ascending, from 0."""
    values: tuple[int, ...]
    """The value that each instance may decide at first: the hospitals, then the twins."""
    cuts: tuple[Cut, ...] = ()
    """The successive partitions, without trailing ones in which all are connected."""
    span: int = 1
    """The number of rounds that each partition lasts; 1 if there are none."""
    last: int | None = None
    """The number of rounds that the last partition lasts, if that differs from `span`."""
    mutation: Mutation | None = None
    """The message that is changed, if one is."""

    def __str__(self) -> str:
        """Return the case's textual id, which `--case` accepts."""
        twins = ",".join(str(twin + 1) for twin in self.twins) or "0"
        parts = [
            f"l{0 if self.leader is None else self.leader + 1}",
            f"t{twins}",
            "".join(VALUES[value] for value in self.values),
            *([f"x{self.span}"] if self.span > 1 and self.last is None else []),
            *([f"x{self.span}+{self.last}"] if self.last is not None else []),
            *("".join(map(str, cut)) or "-" for cut in self.cuts),
        ]
        if (mutation := self.mutation) is not None:
            receiver = 0 if mutation.receiver is None else mutation.receiver + 1
            numbers = (mutation.round_number, mutation.sender + 1, receiver, mutation.variant)
            parts.append("m" + ".".join(map(str, numbers)))
        return "/".join(parts)

    @property
    def script(self) -> tuple[Cut, ...]:
        """The partition of each round, up to the last one that separates any instances."""
        rounds = [self.span] * len(self.cuts)
        if rounds and self.last is not None:
            rounds[-1] = self.last
        return tuple(
            cut for cut, count in zip(self.cuts, rounds, strict=True) for _ in range(count)
        )


def canonicalise_case(case: Case) -> Case:
    """Return the canonical form of a case, which equivalent cases share."""
    cuts = [_normalise_cut(cut) for cut in case.cuts]
    while cuts and not cuts[-1]:
        cuts.pop()
    # Once a last cut is gone, the one before it lasts no longer than it did.
    whole = len(cuts) == len(case.cuts) and case.last != case.span
    last = case.last if cuts and whole else None
    span = last if len(cuts) == 1 and last is not None else case.span
    last = None if len(cuts) == 1 else last
    return replace(case, cuts=tuple(cuts), span=span if cuts else 1, last=last)


def _normalise_cut(cut: Cut) -> Cut:
    if len(set(cut)) < 2:
        return ()
    return tuple(side ^ cut[0] for side in cut)


def parse_case(text: str, hospital_count: int, *, led: bool) -> Case:
    """Parse a test case from its textual id, such as ``l1/t4/AABBA/00110``.

    Args:
        text: The id.
        hospital_count: How many hospitals there are.
        led: Whether the protocol has a leader.

    Raises:
        ExplorationError: The text is not an id, or does not fit this system.
    """
    match = _ID.fullmatch(text)
    if match is None:
        raise ExplorationError(
            f"--case {text}: expected an id such as l1/t4/AABBA/00110/-/01010; "
            "an exploration that finds a violation prints one"
        )
    leader = int(match["leader"])
    twins = (
        () if match["twins"] == "0" else tuple(int(each) - 1 for each in match["twins"].split(","))
    )
    values = tuple(VALUES.index(letter) for letter in match["values"])
    cuts = tuple(() if cut == "-" else tuple(map(int, cut)) for cut in match["cuts"].split("/")[1:])
    span, last = int(match["span"] or 1), int(match["last"]) if match["last"] else None
    mutation = _parse_mutation(match["mutation"])
    case = Case(leader - 1 if leader else None, twins, values, cuts, span, last, mutation)
    for expected, actual in _find_mismatches(case, hospital_count, led=led):
        raise ExplorationError(f"--case {text}: expected {expected}, found {actual}")
    return case


def _parse_mutation(text: str | None) -> Mutation | None:
    if text is None:
        return None
    round_number, sender, receiver, variant = map(int, text.split("."))
    return Mutation(round_number, sender - 1, receiver - 1 if receiver else None, variant)


def _find_mismatches(case: Case, count: int, *, led: bool) -> list[tuple[str, str]]:
    """The expected and the found value of each inconsistent field."""
    mismatches: list[tuple[str, str]] = []
    instances = count + len(case.twins)
    if led != (case.leader is not None) or (case.leader or 0) >= count:
        leaders = f"a leader from l1 to l{count}" if led else "l0 (no leader)"
        mismatches.append((leaders, f"l{0 if case.leader is None else case.leader + 1}"))
    if list(case.twins) != sorted(set(case.twins) & set(range(count))):
        twins = ",".join(str(twin + 1) for twin in case.twins)
        mismatches.append((f"twins from 1 to {count}, ascending, each once", f"t{twins}"))
    if len(case.values) != instances:
        mismatches.append((f"{instances} values", str(len(case.values))))
    if len(case.cuts) > CUTS_MAX:
        mismatches.append((f"at most {CUTS_MAX} partitions", str(len(case.cuts))))
    mismatches.extend(
        (f"{instances} sides in partition {number}", str(len(cut)))
        for number, cut in enumerate(case.cuts, 1)
        if cut and len(cut) != instances
    )
    if not mismatches and case.span and canonicalise_case(case) != case:
        mismatches.append((f"the same case as {canonicalise_case(case)}", "another spelling"))
    shortest, longest = sorted((case.span, case.span if case.last is None else case.last))
    if not 1 <= shortest <= longest <= SPAN_MAX:
        mismatches.append((f"partitions of 1 to {SPAN_MAX} rounds", f"{shortest} to {longest}"))
    if (mutation := case.mutation) is not None and not mismatches:
        liars = {*case.twins, *range(count, instances)}
        receiver = mutation.receiver
        if mutation.sender not in liars:
            mismatches.append(("a mutation by a twin", f"instance {mutation.sender + 1}"))
        elif receiver is not None and receiver >= instances:
            mismatches.append((f"a receiver up to {instances}", str(receiver + 1)))
        elif mutation.variant >= VARIANTS:
            mismatches.append((f"a variant below {VARIANTS}", str(mutation.variant)))
    return mismatches


def smaller_cases(case: Case) -> Iterator[Case]:
    """Yield simpler variants of a case: without the mutation, a twin or a partition, and so on."""
    if case.mutation is not None:
        yield replace(case, mutation=None)
    else:
        yield from (_without_twin(case, index) for index in range(len(case.twins)))
    for index in range(len(case.cuts)):
        yield canonicalise_case(replace(case, cuts=case.cuts[:index] + case.cuts[index + 1 :]))
    for index, cut in enumerate(case.cuts):
        if cut:
            yield _with_cut(case, index, ())
    if case.last is not None:
        yield from (canonicalise_case(replace(case, last=last)) for last in range(1, case.last))
    yield from (canonicalise_case(replace(case, span=span)) for span in range(1, case.span))
    for instance, value in enumerate(case.values):
        if value:
            values = (*case.values[:instance], 0, *case.values[instance + 1 :])
            yield replace(case, values=values)
    renamed = _normalise_values(case.values)
    if (sum(renamed), renamed) < (sum(case.values), case.values):
        yield replace(case, values=renamed)
    for index, cut in enumerate(case.cuts):
        for instance, side in enumerate(cut):
            if side:
                yield _with_cut(case, index, (*cut[:instance], 0, *cut[instance + 1 :]))


def _normalise_values(values: tuple[int, ...]) -> tuple[int, ...]:
    """Renumber the values in the order of their first appearance."""
    names: dict[int, int] = {}
    return tuple(names.setdefault(value, len(names)) for value in values)


def _with_cut(case: Case, index: int, cut: tuple[int, ...]) -> Case:
    cuts = (*case.cuts[:index], cut, *case.cuts[index + 1 :])
    return canonicalise_case(replace(case, cuts=cuts))


def _without_twin(case: Case, index: int) -> Case:
    """Return the case with one twin removed, which makes its hospital honest."""
    removed_instance = len(case.values) - len(case.twins) + index

    def without_instance(each: tuple[int, ...]) -> tuple[int, ...]:
        return each[:removed_instance] + each[removed_instance + 1 :]

    return canonicalise_case(
        replace(
            case,
            twins=case.twins[:index] + case.twins[index + 1 :],
            values=without_instance(case.values),
            cuts=tuple(without_instance(cut) for cut in case.cuts),
        )
    )
