"""Explains why a hospital took a step or still waits, from its quorum set (SCP and PBFT).

A reason is given only if the statements that the hospital has received bear it out.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, replace
from typing import Final

from tclearn.consensus.quorums.sets import (
    QuorumSet,
    QuorumSets,
    greatest_quorum,
    is_quorum_slice,
    is_v_blocking,
    nodes_of,
)
from tclearn.consensus.statements import Externalized, Statement
from tclearn.crypto.keys.identity import NodeId, natural_sort_key
from tclearn.formatting.humanize import abbreviate_names, join_names

from .rules import Rule

Heard = Mapping[Statement, Set[NodeId]]
"""The statements that a hospital has received or signed, each with its signers."""

EXPLAINED_PROTOCOLS: Final = ("scp", "pbft")
"""The protocols whose rules are known here."""
NAMES_MAX: Final = 6
"""The maximum number of hospitals listed in one explanation."""
WAITS_MAX: Final = 3
"""The maximum number of different waits described for one slot."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Wait:
    """Why a hospital cannot decide: the hospitals that it hears contain no quorum for it."""

    quorum_set: QuorumSet
    """The quorum set of the waiting hospital."""
    heard: frozenset[NodeId] = frozenset()
    """The hospitals that it has heard in the slot and can still hear, and itself."""
    through: tuple[NodeId, QuorumSet] | None = None
    """The hospital that this one waits for, with that hospital's quorum set.

    None if the waiting hospital's own quorum set is not satisfied by those that it hears.
    """
    missing: tuple[tuple[NodeId, str], ...] = ()
    """The hospitals that the waiting one lacks for a quorum, each with why it is not heard."""
    lacks_late_votes: bool = False
    """Whether a quorum is reachable, but peers left the slot without the votes needed here."""


def explain_step(
    hospital: NodeId, rules: Iterable[Rule], heard: Heard, quorum_sets: QuorumSets
) -> str:
    """Describe the first rule that the statements heard satisfy; return "" if there is none."""
    quorum_set = quorum_sets[hospital]
    for rule in rules:
        backers = {
            node
            for statement, signers in heard.items()
            if rule.counts(statement)
            for node in signers
        }
        if rule.is_blocking:
            backers.discard(hospital)  # its own statement is the effect
            holds = is_v_blocking(quorum_set, backers)
        else:
            holds = is_quorum_slice(quorum_set, _find_quorum(backers, heard, quorum_sets))
        if holds:
            who = "a blocking set" if rule.is_blocking else "a quorum"
            count = _describe_count(quorum_set, backers, "has", is_blocking=rule.is_blocking)
            return f"It {rule.effect}, because {who} {rule.cause}. It {count}."
    return ""


def explain_wait(
    hospital: NodeId,
    present: Set[NodeId],
    heard: Heard,
    quorum_sets: QuorumSets,
    absences: Mapping[str, str],
) -> Wait | None:
    """Find why the `present` hospitals are no quorum for one of them; None if they are.

    `absences` has the known causes, such as "silent since round 2".
    """
    quorum = _find_quorum(present, heard, quorum_sets)
    if is_quorum_slice(quorum_sets[hospital], quorum):
        return None

    # One of the present hospitals lacks a slice, or they would all be in the quorum.
    nearest_first = _follow_needs(hospital, quorum, quorum_sets, present)
    stuck = next(node for node in nearest_first if not is_quorum_slice(quorum_sets[node], present))

    # A hospital that returns needs a slice too, so the needs of the missing ones count.
    needed = _follow_needs(hospital, quorum, quorum_sets, quorum_sets.keys())
    missing = sorted(set(needed) - present, key=natural_sort_key)
    return Wait(
        quorum_set=quorum_sets[hospital],
        heard=frozenset(present),
        through=None if stuck == hospital else (stuck, quorum_sets[stuck]),
        missing=tuple((node, absences.get(node, "")) for node in missing),
    )


def describe_wait(wait: Wait, subject: str = "It") -> str:
    """Say what a waiting hospital needs, whom it hears, and why the others are missing.

    The missing hospitals include those that only another hospital's slices require.
    """
    if wait.lacks_late_votes:
        return (
            f"{subject} refuses the decided block, whose votes do not satisfy its quorum set; "
            "unlike SCP, this protocol adds no votes to a decided block."
        )
    count = _describe_count(wait.quorum_set, wait.heard, "hears")
    if wait.through is not None:
        other, its_set = wait.through
        its_count = _describe_count(its_set, wait.heard, "has")
        count += f", but depends on {other}, whose quorum set {its_count}"

    by_cause: dict[str, list[str]] = {}
    for node, cause in wait.missing:
        by_cause.setdefault(cause, []).append(node)
    clauses = [f"{subject} {count}"]
    for cause, nodes in by_cause.items():
        verb = "has" if len(nodes) == 1 else "have"
        state = f"been {cause}" if cause else "not been heard in this slot"
        clauses.append(f"{join_hospitals(nodes)} {verb} {state}")
    return "; ".join(clauses) + "."


def describe_waits(waits: Mapping[str, Wait], where: str = "") -> Iterator[str]:
    """Describe the waits of a slot; hospitals with the same reason share their sentences."""
    lanes_by_reason: dict[str, list[str]] = {}
    for lane, wait in waits.items():
        lanes_by_reason.setdefault(describe_wait(wait), []).append(lane)
    # Those who lack a slice of their own come first, because the others wait for them.
    groups = sorted(lanes_by_reason.values(), key=lambda lanes: waits[lanes[0]].through is not None)
    reported_missing: set[tuple[NodeId, str]] = set()
    for lanes in groups[:WAITS_MAX]:
        wait = waits[lanes[0]]
        if reported_missing.issuperset(wait.missing):
            wait = replace(wait, missing=())
        reported_missing.update(wait.missing)
        verb, subject = ("waits", "It") if len(lanes) == 1 else ("wait", "Each")
        yield f"{join_hospitals(lanes)} {verb}{where}. {describe_wait(wait, subject)}"
    if others := [lane for lanes in groups[WAITS_MAX:] for lane in lanes]:
        yield f"There is no quorum for {join_hospitals(others)} either."


def join_hospitals(names: Sequence[str]) -> str:
    """Join the names of hospitals, or the first of many."""
    return join_names(names, NAMES_MAX)


def _find_quorum(nodes: Set[NodeId], heard: Heard, quorum_sets: QuorumSets) -> frozenset[NodeId]:
    """The largest quorum among some nodes. In SCP, one that has externalized needs no slice."""
    decided = (
        node
        for statement in heard
        if isinstance(statement, Externalized)
        for node in heard[statement]
    )
    self_sufficient = {node: QuorumSet(1, (node,)) for node in decided}
    return greatest_quorum(nodes, {**quorum_sets, **self_sufficient})


def _follow_needs(
    hospital: NodeId, quorum: Set[NodeId], quorum_sets: QuorumSets, among: Set[NodeId]
) -> list[NodeId]:
    """List a hospital and, transitively, the nodes that its quorum set still needs.

    Only nodes that are in `among` and outside `quorum` are followed. The nearest come first.
    """
    needed = [hospital]
    unseen = set(among & quorum_sets.keys()) - {hospital}
    for node in needed:  # breadth first: the list grows
        if not unseen:
            break
        new = [other for other in _list_needed(quorum_sets[node], quorum) if other in unseen]
        unseen.difference_update(new)
        needed += new
    return needed


def _list_needed(quorum_set: QuorumSet, quorum: Set[NodeId]) -> Iterator[NodeId]:
    """The nodes outside a quorum, in those levels of a quorum set that it does not satisfy."""
    if not is_quorum_slice(quorum_set, quorum):
        yield from (node for node in quorum_set.validators if node not in quorum)
        for inner in quorum_set.inner_sets:
            yield from _list_needed(inner, quorum)


def _describe_count(
    quorum_set: QuorumSet, nodes: Set[NodeId], verb: str, *, is_blocking: bool = False
) -> str:
    """Evaluate each level of a quorum set, as in "needs 5 of 7, and has 4"."""
    entries, inner_sets = quorum_set.entry_count, quorum_set.inner_sets
    needed = entries - quorum_set.threshold + 1 if is_blocking else quorum_set.threshold
    is_met = is_v_blocking if is_blocking else is_quorum_slice
    satisfied_count = sum(node in nodes for node in quorum_set.validators)
    satisfied_count += sum(is_met(inner, nodes) for inner in inner_sets)
    if not inner_sets:
        return f"needs {needed} of {entries}, and {verb} {satisfied_count}"

    levels = []
    for inner in inner_sets:
        names = abbreviate_names(sorted(nodes_of(inner), key=natural_sort_key), 3)
        levels.append(f"{names}: {_describe_count(inner, nodes, verb, is_blocking=is_blocking)}")
    unit = "hospitals and groups" if quorum_set.validators else "groups"
    return f"needs {needed} of {entries} {unit}, and {verb} {satisfied_count} ({'; '.join(levels)})"
