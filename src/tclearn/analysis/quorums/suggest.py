"""Proposes quorum sets that meet requirements, with a proof that they do or that none can.

Requirements give the number of hospitals (or organisations) that may crash, and the number that may
be Byzantine. For n hospitals with L ≥ 1 crashes and C Byzantine faults, any quorum sets need n > 2L
+ C. Proof: take a minimal quorum Q that remains when some L crash, so that it has at most n - L
members, and let L of its own members crash. The remaining quorum shares at most n - 2L nodes with
Q, and if those are Byzantine, the two disagree. The same holds for organisations.

Two forms are tried: T of n hospitals, and T of N organisations with t of k hospitals each. Their
tolerances follow from the closed forms of `consensus.quorums.analysis.clusters`; a search confirms
those of the proposal.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import accumulate
from typing import Final

from tclearn.consensus.quorums.analysis import (
    ClosedForm,
    Deadline,
    Fbas,
    analyse_groups,
    common_form,
    flat,
    minimum_blocking_set,
    minimum_quorum,
    minimum_splitting_set,
    never,
)
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.keys.identity import NodeId

NO_LIMIT: Final = 10**9
"""Represents an unlimited number of faults."""


@dataclass(frozen=True, slots=True)
class Requirements:
    """The faults that quorum sets must tolerate."""

    failing: int = 0
    """The number of crashed hospitals to tolerate without a halt."""
    lying: int = 0
    """The number of Byzantine hospitals to tolerate without a fork."""
    failing_groups: int = 0
    """The number of crashed organisations to tolerate."""
    lying_groups: int = 0
    """The number of Byzantine organisations to tolerate."""

    @property
    def counts_groups(self) -> bool:
        """Whether a requirement concerns whole organisations."""
        return bool(self.failing_groups or self.lying_groups)


@dataclass(frozen=True, slots=True)
class QuorumDesign:
    """One quorum set for all hospitals, and the faults that it tolerates."""

    quorum_set: QuorumSet
    """The quorum set of every hospital."""
    form: str
    """The quorum set's structure and tolerances, in words."""
    quorum: int
    """Hospitals in the smallest quorum."""
    blocking: int
    """Hospitals in the smallest blocking set."""
    splitting: int | None
    """Hospitals in the smallest splitting set; None if there is none."""
    blocking_groups: int
    """Organisations in the smallest blocking set."""
    splitting_groups: int | None
    """Organisations in the smallest splitting set; None if there is none."""
    searched: bool = False
    """Whether a search found the same numbers."""

    def meets(self, required: Requirements) -> bool:
        """Whether this design tolerates the required faults."""
        return (
            self.blocking > required.failing
            and self.blocking_groups > required.failing_groups
            and _size_or_unlimited(self.splitting) > required.lying
            and _size_or_unlimited(self.splitting_groups) > required.lying_groups
        )


@dataclass(frozen=True, slots=True)
class Suggestion:
    """A proposal, or the reason why there is none."""

    proposal: QuorumDesign | None
    """The proposal with the largest margin."""
    impossible: str | None
    """The proof that no quorum sets meet the requirements; None without such a proof."""


def suggest(
    groups: Mapping[str, Sequence[NodeId]], required: Requirements, deadline: Deadline = never
) -> Suggestion:
    """Propose quorum sets for `groups`, the hospitals of each organisation.

    Args:
        deadline: Limits the search that confirms the closed forms; the proposal does not depend on
            it.
    """
    count = sum(map(len, groups.values()))
    impossible = _prove_impossible(
        count, required.failing, required.lying, "hospitals"
    ) or _prove_impossible(
        len(groups), required.failing_groups, required.lying_groups, "organisations"
    )
    if impossible is not None:
        return Suggestion(None, impossible)
    fitting = [each for each in _proposals(groups) if each.meets(required)]
    if not fitting:
        return Suggestion(None, None)
    best = max(fitting, key=lambda each: _rank_margin(each, required))
    return Suggestion(replace(best, searched=_confirm_by_search(groups, best, deadline)), None)


def _prove_impossible(count: int, failing: int, lying: int, what: str) -> str | None:
    if failing >= count:
        return f"{failing} of {count} {what} may fail: then none would remain."
    shared = count - 2 * failing
    if not failing or shared > lying:
        return None
    if shared > 0:
        reason = (
            f"some two quorums share at most {count} - 2 * {failing} = {shared}. That many "
            f"Byzantine {what} can fork the network, and {lying} must be tolerated"
        )
    else:
        reason = "some two quorums share none, and can disagree even if all are honest"
    return (
        f"No such quorum sets exist: with {count} {what}, {failing} of which may fail, {reason}. "
        f"At least {2 * failing + lying + 1} {what} are needed."
    )


def _proposals(groups: Mapping[str, Sequence[NodeId]]) -> Iterator[QuorumDesign]:
    """Yield all candidate quorum sets: flat ones, and those nested by organisation."""
    sizes = [len(nodes) for nodes in groups.values()]
    everybody = tuple(node for nodes in groups.values() for node in nodes)
    for threshold in range(len(everybody) // 2 + 1, len(everybody) + 1):
        yield _one_level(threshold, everybody, sizes)
    if len(sizes) == 1 or max(sizes) == 1:
        return
    for spare in range(max(sizes)):
        inner = tuple(
            QuorumSet(max(1, len(nodes) - spare), tuple(nodes)) for nodes in groups.values()
        )
        for threshold in range(len(sizes) // 2 + 1, len(sizes) + 1):
            yield _two_levels(threshold, inner)


def _one_level(threshold: int, everybody: tuple[NodeId, ...], sizes: Sequence[int]) -> QuorumDesign:
    """Return the design that needs `threshold` of all hospitals, with its fault tolerance.

    Organisations are assumed to fail in order of size, the largest first.
    """
    form = flat(threshold, len(everybody))
    return QuorumDesign(
        quorum_set=QuorumSet(threshold, everybody),
        form=f"{threshold} of {len(everybody)} hospitals: {_in_words(form)}",
        quorum=form.quorum,
        blocking=form.blocking,
        splitting=form.splitting,
        blocking_groups=_count_groups_needed(sizes, form.blocking),
        splitting_groups=None
        if form.splitting is None
        else _count_groups_needed(sizes, form.splitting),
    )


def _count_groups_needed(sizes: Sequence[int], count: int) -> int:
    """The fewest groups that together have `count` members."""
    totals = accumulate(sorted(sizes, reverse=True), initial=0)
    return next(number for number, total in enumerate(totals) if total >= count)


def _two_levels(threshold: int, inner: tuple[QuorumSet, ...]) -> QuorumDesign:
    """A threshold over organisations, and a threshold over the hospitals of each.

    Two quorums share at least `2 * threshold - n` organisations. A fork needs those to be
    Byzantine, unless their hospitals can be divided between the two quorums.
    """
    quorum_set = QuorumSet(threshold, (), inner)
    form = common_form(quorum_set)
    divided = sum(2 * inner_set.threshold <= inner_set.entry_count for inner_set in inner)
    shared = max(0, 2 * threshold - len(inner) - divided)
    return QuorumDesign(
        quorum_set=quorum_set,
        form=f"{_organisations(threshold, inner)}: {_in_words(form)}",
        quorum=form.quorum,
        blocking=form.blocking,
        splitting=form.splitting,
        blocking_groups=len(inner) - threshold + 1,
        splitting_groups=None if form.splitting is None else shared,
    )


def _organisations(threshold: int, inner: tuple[QuorumSet, ...]) -> str:
    form = f"{threshold} of {len(inner)} organisations"
    kinds = [(inner_set.threshold, inner_set.entry_count) for inner_set in inner]
    if len(set(kinds)) > 1:
        return (
            f"{form}, with these thresholds of hospitals "
            f"({', '.join(f'{t} of {k}' for t, k in kinds)})"
        )
    return f"{form} with {kinds[0][0]} of {kinds[0][1]} hospitals each"


def _in_words(form: ClosedForm) -> str:
    splitting = "nobody" if form.splitting is None else form.splitting
    return f"quorum {form.quorum}, blocking {form.blocking}, splitting {splitting}"


def _confirm_by_search(
    groups: Mapping[str, Sequence[NodeId]], proposal: QuorumDesign, deadline: Deadline
) -> bool:
    """Whether a search without the closed forms finds the same numbers in time."""
    owners = {node: name for name, nodes in groups.items() for node in nodes}
    fbas = Fbas(dict.fromkeys(owners, proposal.quorum_set))
    searches = (minimum_quorum, minimum_blocking_set, minimum_splitting_set)
    minima = [search(fbas, deadline) for search in searches]
    together = analyse_groups(fbas, owners, deadline)
    if not (
        all(minimum.proved for minimum in minima)
        and together.blocking.complete
        and together.splitting.complete
    ):
        return False
    numbers = [minimum.upper for minimum in minima]
    numbers += [together.blocking.size_min, together.splitting.size_min]
    expected = [proposal.quorum, proposal.blocking, proposal.splitting]
    expected += [proposal.blocking_groups, proposal.splitting_groups]
    return numbers == expected


def _rank_margin(proposal: QuorumDesign, required: Requirements) -> tuple[int, int, int]:
    """Rank by the margin over the requirements: smallest margin, total margin, quorum size."""
    achieved_and_required = (
        (proposal.blocking, required.failing),
        (min(_size_or_unlimited(proposal.splitting), proposal.quorum), required.lying),
        (proposal.blocking_groups, required.failing_groups),
        (
            min(_size_or_unlimited(proposal.splitting_groups), proposal.quorum),
            required.lying_groups,
        ),
    )
    margins = [achieved - needed for achieved, needed in achieved_and_required if needed] or [
        proposal.blocking
    ]
    return min(margins), sum(margins), -proposal.quorum


def _size_or_unlimited(splitting: int | None) -> int:
    return NO_LIMIT if splitting is None else splitting
