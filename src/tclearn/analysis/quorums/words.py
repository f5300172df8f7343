"""Formats a quorum analysis as sentences and as JSON values."""

from collections.abc import Iterable, Mapping
from itertools import islice
from typing import Any, Final

from tclearn.consensus.quorums.analysis import Minimum, Orbit, SetFamily
from tclearn.crypto.keys.identity import NodeId, natural_sort_key
from tclearn.formatting.humanize import abbreviate_names, percent_of_one, plural

from .faulty import Intactness
from .report import QuorumAnalysis, QuorumAnswer

SETS_MAX: Final = 5
"""The maximum number of sets listed per family; ``--json`` has all, grouped by symmetry."""

_NO_QUORUM: Final = "There is no quorum: the network cannot decide."
_HALT: Final = "halt the rest by failing together"

Names = Mapping[NodeId, str]
"""The display name of each node."""


def describe_analysis(report: QuorumAnalysis) -> list[str]:
    """Describe an analysis, one paragraph per entry."""
    names = report.graph.names()
    lines = [_describe_size(report), *report.graph.remarks(report.groups, report.failed)]
    if report.failed:
        lines.append(f"Assumed failed: {_join_names(report.failed, names)}.")
    if not report.has_quorum:
        lines.append(_NO_QUORUM)
        return lines
    lines.append(_describe_intersection(report, names))
    lines.extend(describe_forking_groups(report))
    core = len(report.core)
    lines.append(_describe_minimum("The smallest quorum has", report.quorum, core, names))
    lines.append(_describe_smallest(report.blocking, core, names, _HALT))
    if report.splitting.upper != 0:  # otherwise the line on disjoint quorums has said it all
        lines.extend(_describe_splits(report, report.splitting, report.splitting_whole, names))
    lines.append(_describe_top_tier(report, names))
    lines.append(_describe_family("Minimal quorums", report.quorums, names))
    lines.append(_describe_family("Minimal blocking sets", report.blocking_sets, names))
    lines.append(
        _describe_family("Minimal splitting sets of the core", report.splitting_sets, names)
    )
    if report.splitting_sets_whole is not None:
        title = "Minimal splitting sets, counting forks outside the core"
        lines.append(_describe_family(title, report.splitting_sets_whole, names))
    elif report.satisfiable != report.core:
        lines.append("Other sets may cause a fork outside the core; --faulty tests a given set.")
    if report.merged is not None:
        lines.extend(_describe_groups(report))
    if not report.complete:
        lines.append("The time limit was reached; these results are proved, but incomplete.")
    return lines


def describe_forking_groups(report: QuorumAnalysis) -> list[str]:
    """Name the groups that can fork the network alone, in one sentence for each tag."""
    sentences = [
        f"A single {tag} can fork the network by lying: {abbreviate_names(names, SETS_MAX)}."
        for tag, names in report.forking_groups.by_tag.items()
    ]
    if not report.forking_groups.complete:
        sentences.append("Not every group was tried for a fork within the time limit.")
    return sentences


def describe_answer(answer: QuorumAnswer, names: Names) -> str:
    """Describe the answer to one question."""
    if not answer.core:
        return _NO_QUORUM
    if answer.smallest is None:
        return _describe_intersection(answer, names)
    if answer.question == "quorum":
        return _describe_minimum(
            "The smallest quorum has", answer.smallest, len(answer.core), names
        )
    if answer.splitting_core is not None:
        return "\n".join(_describe_splits(answer, answer.splitting_core, answer.smallest, names))
    return _describe_smallest(answer.smallest, len(answer.core), names, _HALT)


def describe_intactness(answer: Intactness, names: Names) -> list[str]:
    """Name the intact and the befouled nodes, and say what the faulty ones can do."""
    # Most nodes of a real network only listen, and their names would hide those of the victims.
    befouled = f"the faulty {_join_names(answer.faulty, names)}"
    if victims := answer.befouled - answer.faulty - answer.unsatisfiable:
        befouled += f", and the well-behaved {_join_names(victims, names)}"
    if answer.unsatisfiable:
        outsiders = plural(len(answer.unsatisfiable), "node")
        befouled += f"; also {outsiders} that no quorum contains anyway (see --json)"
    lines = [
        f"Intact ({len(answer.intact)}): {_join_names(answer.intact, names)}.",
        f"Befouled ({len(answer.befouled)}): {befouled}.",
    ]
    if answer.failed:
        lines.append(f"Assumed failed, without lying: {_join_names(answer.failed, names)}.")

    if not answer.is_dset:
        lines.append("The network has disjoint quorums, so even intact nodes may disagree.")
    elif answer.befouled != answer.faulty:
        lines.append("The befouled nodes are the smallest dispensable set with the faulty ones.")
    else:
        lines.append("The faulty nodes are a dispensable set (DSet).")

    if answer.disjoint is None:
        lines.append("No lie can make two well-behaved nodes disagree.")
    else:
        first, second = (_join_names(side, names) for side in answer.disjoint)
        lines.append(f"Lies can cause a fork, such as between {{{first}}} and {{{second}}}.")
    if blocked := answer.blocked - answer.unsatisfiable:
        lines.append(f"No quorum without faulty nodes contains {_join_names(blocked, names)}.")
    elif answer.unsatisfiable:
        lines.append("No well-behaved node loses its last quorum to the faulty ones.")
    else:
        lines.append("Every well-behaved node has a quorum without faulty ones.")
    return lines


def intactness_json(answer: Intactness) -> dict[str, Any]:
    """The intact and the befouled nodes as JSON values."""
    return {
        "faulty": sorted(answer.faulty),
        "failed": sorted(answer.failed),
        "intact": sorted(answer.intact),
        "befouled": sorted(answer.befouled),
        "blocked": sorted(answer.blocked),
        "disjoint_quorums": None if answer.disjoint is None else list(map(sorted, answer.disjoint)),
        "complete": True,
    }


def answer_json(answer: QuorumAnswer) -> dict[str, Any]:
    """The answer to one question as JSON values, under the names of the whole report."""
    common: dict[str, Any] = {"question": answer.question, "core": sorted(answer.core)}
    if answer.splitting_core is not None:
        common["smallest_in_core"] = _minimum_json(answer.splitting_core)
    if answer.smallest is not None:
        return {**common, "smallest": _minimum_json(answer.smallest), "complete": answer.settled}
    disjoint = None if answer.disjoint is None else [sorted(quorum) for quorum in answer.disjoint]
    return {
        **common,
        "intersection": answer.intersection,
        "disjoint_quorums": disjoint,
        "complete": answer.settled,
    }


def as_json(report: QuorumAnalysis) -> dict[str, Any]:
    """The report as JSON values; sets of nodes are lists of identities."""
    document: dict[str, Any] = {
        "source": report.graph.source,
        "nodes": len(report.graph.members),
        "remarks": report.graph.remarks(report.groups, report.failed),
        "failed": sorted(report.failed),
        "satisfiable": sorted(report.satisfiable),
        "core": sorted(report.core),
        "has_quorum": report.has_quorum,
        "intersection": report.intersection,
        "disjoint_quorums": None
        if report.disjoint is None
        else [sorted(quorum) for quorum in report.disjoint],
        "top_tier": sorted(report.top_tier),
        "smallest": {
            "quorum": _minimum_json(report.quorum),
            "blocking": _minimum_json(report.blocking),
            "splitting": _minimum_json(report.splitting),
            "splitting_whole": _minimum_json(report.splitting_whole),
        },
        "minimal": {
            "quorums": _family_json(report.quorums),
            "blocking": _family_json(report.blocking_sets),
            "splitting": _family_json(report.splitting_sets),
        },
        "complete": report.complete,
    }
    if report.splitting_sets_whole is not None:
        document["minimal"]["splitting_whole"] = _family_json(report.splitting_sets_whole)
    if report.merged is not None:
        document["merged"] = {
            "quorums": _family_json(report.merged.quorums),
            "blocking": _family_json(report.merged.blocking),
            "splitting": _family_json(report.merged.splitting),
        }
    return document


def _describe_size(report: QuorumAnalysis) -> str:
    return (
        f"{report.graph.source}: {plural(len(report.graph.members), 'node')},"
        f" {len(report.satisfiable)} of them in some quorum, {len(report.core)} in the core"
        " (the nodes that depend on each other)."
    )


def _describe_intersection(report: QuorumAnalysis | QuorumAnswer, names: Names) -> str:
    if report.disjoint is not None:
        first, second = report.disjoint
        return (
            "Two quorums are disjoint, so the network can fork even if all nodes are honest:\n"
            f"  {_join_names(first, names)}\n  {_join_names(second, names)}"
        )
    if report.intersection is None:
        return "Quorum intersection was not decided within the time limit."
    return "Every two quorums share a node."


def _describe_splits(
    report: QuorumAnalysis | QuorumAnswer, in_core: Minimum, in_whole: Minimum, names: Names
) -> list[str]:
    """Describe a smallest splitting set, and then that of the core if it may be larger."""
    core = len(report.core)
    is_same = (in_core.lower, in_core.upper) == (in_whole.lower, in_whole.upper)
    if is_same or report.core == report.satisfiable:
        return [_describe_smallest(in_core, core, names, "fork the network by lying together")]
    effect = "cause a fork at a node by lying together (counting all nodes in some quorum)"
    return [
        _describe_smallest(in_whole, len(report.satisfiable), names, effect),
        _describe_smallest(in_core, core, names, "fork the core by lying together"),
    ]


def _describe_smallest(minimum: Minimum, count: int, names: Names, effect: str) -> str:
    """Describe a smallest set that can halt or fork the network, with an example."""
    if minimum.lower is None:
        return f"No set of nodes can {effect}."
    if minimum.members is None:
        return f"Fewer than {minimum.lower} cannot {effect}; the exact number is undecided."
    if not minimum.members:
        # Only a splitting set can be empty, because a network without a quorum has its own line.
        return "Two quorums are disjoint, so the network can fork even if no node lies."
    share = percent_of_one(len(minimum.members) / count, 0)
    who = f"{len(minimum.members)} of these {count} ({share}) can {effect}"
    example = _join_names(minimum.members, names)
    if minimum.proved:
        return f"{who}, no fewer: {example}."
    fewer = f" Fewer than {minimum.lower} cannot." if minimum.lower else ""
    return f"{who}: {example}.{fewer} Whether a smaller set can is undecided."


def _describe_minimum(begin: str, minimum: Minimum, count: int, names: Names) -> str:
    if minimum.members is None:
        return f"{begin} at least {minimum.lower} nodes; the exact number is undecided."
    exact = "" if minimum.proved else f" at most (at least {minimum.lower})"
    share = percent_of_one(len(minimum.members) / count, 0)
    return (
        f"{begin} {plural(len(minimum.members), 'node')}{exact}, {share} of the core:"
        f" {_join_names(minimum.members, names)}."
    )


def _describe_top_tier(report: QuorumAnalysis, names: Names) -> str:
    least = "" if report.quorums.complete else "at least "
    tier = report.top_tier
    return (
        f"The top tier (the members of minimal quorums) has {least}{plural(len(tier), 'node')}:"
        f" {_join_names(tier, names)}."
    )


def _describe_family(title: str, family: SetFamily, names: Names) -> str:
    if not family.orbits:
        return f"{title}: none." if family.complete else f"{title}: none found in time."
    sizes = (
        f"{family.size_min}"
        if family.size_min == family.size_max
        else f"{family.size_min} to {family.size_max}"
    )
    count = f"{family.count:,}" if family.complete else f"at least {family.count:,}"
    lines = [f"{title}: {count}, of {sizes} each"]
    if len(family.orbits) <= SETS_MAX < family.count:
        lines.extend(f"  {_describe_orbit(orbit, names)}" for orbit in family.orbits)
        return "\n".join(lines)
    lines.extend(f"  {_join_names(each, names)}" for each in islice(family, SETS_MAX))
    if family.count > SETS_MAX:
        lines.append(f"  … and {family.count - SETS_MAX:,} more")
    return "\n".join(lines)


def _describe_orbit(orbit: Orbit, names: Names) -> str:
    """Describe a family of sets of interchangeable nodes, as in "a, with any 2 of b, c, d"."""
    fixed: list[NodeId] = []
    parts = []
    for choice in orbit.choices:
        if choice.count == len(choice.nodes):
            fixed += choice.nodes
        else:
            parts.append(f"any {choice.count} of {_join_names(choice.nodes, names)}")
    if fixed:
        parts.insert(0, _join_names(fixed, names))
    return ", with ".join(parts)


def _describe_groups(report: QuorumAnalysis) -> list[str]:
    merged = report.merged
    if merged is None:
        return []
    group_names: dict[NodeId, str] = {}
    for family in (merged.quorums, merged.blocking, merged.splitting):
        group_names |= {node: node for node in family.nodes}
    return [
        _describe_family("Groups that can agree alone", merged.quorums, group_names),
        _describe_family("Groups that can halt the rest by failing", merged.blocking, group_names),
        _describe_family("Groups that can fork the core by lying", merged.splitting, group_names),
    ]


def _join_names(nodes: Iterable[NodeId], names: Names) -> str:
    return ", ".join(sorted((names[node] for node in nodes), key=natural_sort_key)) or "nobody"


def _minimum_json(minimum: Minimum) -> dict[str, Any]:
    return {
        "nodes": None if minimum.members is None else sorted(minimum.members),
        "lower": minimum.lower,
        "upper": minimum.upper,
        "proved": minimum.proved,
    }


def _family_json(family: SetFamily) -> dict[str, Any]:
    mean = family.size_mean
    return {
        "count": family.count,
        "size_min": family.size_min,
        "size_max": family.size_max,
        "size_mean": None if mean is None else float(mean),
        "complete": family.complete,
        "orbits": [
            [{"take": choice.count, "of": list(choice.nodes)} for choice in orbit.choices]
            for orbit in family.orbits
        ],
    }
