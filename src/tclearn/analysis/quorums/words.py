"""Formats a quorum analysis as sentences and as JSON values."""

from collections.abc import Iterable, Mapping
from itertools import islice
from types import MappingProxyType
from typing import Any, Final

from tclearn.consensus.quorums.analysis import Family, Minimum
from tclearn.crypto.keys.identity import NodeId, natural
from tclearn.formatting.humanize import percent_of_one, plural

from .report import QuorumAnalysis, QuorumAnswer

SETS_MAX: Final = 5
"""Sets of a family that are listed in words; ``--json`` has all, in orbits."""

_NO_QUORUM: Final = "There is no quorum: the network cannot decide."
_DEEDS: Final[Mapping[str, str]] = MappingProxyType(
    {
        "halt": "halt the rest by failing together",
        "split": "split the rest by lying together",
    }
)

Names = Mapping[NodeId, str]
"""The display name of each node."""


def sentences(report: QuorumAnalysis) -> list[str]:
    """Describe an analysis, one paragraph per entry."""
    names = report.graph.names()
    lines = [_size(report), *report.graph.remarks(report.groups)]
    if report.failed:
        lines.append(f"Assumed failed: {_list(report.failed, names)}.")
    if not report.has_quorum:
        lines.append(_NO_QUORUM)
        return lines
    lines.append(_intersection(report, names))
    core = len(report.core)
    lines.append(_minimum("The smallest quorum has", report.quorum, core, names))
    lines.append(_smallest(report.blocking, core, names, _DEEDS["halt"]))
    lines.append(_smallest(report.splitting, core, names, _DEEDS["split"]))
    if report.splitting_whole.upper != report.splitting.upper:
        count = len(report.satisfiable)
        deed = "split off a node by lying together (counting all nodes in some quorum)"
        lines.append(_smallest(report.splitting_whole, count, names, deed))
    lines.append(_top_tier(report, names))
    lines.append(_family("Minimal quorums", report.quorums, names))
    lines.append(_family("Minimal blocking sets", report.blocking_sets, names))
    lines.append(_family("Minimal splitting sets of the core", report.splitting_sets, names))
    if report.merged is not None:
        lines.extend(_merged(report))
    if not report.complete:
        lines.append("The time limit was reached; these results are proved, but incomplete.")
    return lines


def answered(answer: QuorumAnswer, names: Names) -> str:
    """Describe the answer to one question."""
    if not answer.core:
        return _NO_QUORUM
    if answer.smallest is None:
        return _intersection(answer, names)
    if answer.question == "quorum":
        return _minimum("The smallest quorum has", answer.smallest, len(answer.core), names)
    return _smallest(answer.smallest, len(answer.core), names, _DEEDS[answer.question])


def answer_json(answer: QuorumAnswer) -> dict[str, Any]:
    """The answer to one question as JSON values, under the names of the whole report."""
    found: dict[str, Any] = {"question": answer.question, "core": sorted(answer.core)}
    if answer.smallest is not None:
        return {**found, "smallest": _minimum_json(answer.smallest), "complete": answer.settled}
    disjoint = None if answer.disjoint is None else [sorted(each) for each in answer.disjoint]
    return {
        **found,
        "intersection": answer.intersection,
        "disjoint_quorums": disjoint,
        "complete": answer.settled,
    }


def as_json(report: QuorumAnalysis) -> dict[str, Any]:
    """The report as JSON values; sets of nodes are lists of identities."""
    found: dict[str, Any] = {
        "source": report.graph.source,
        "nodes": len(report.graph.members),
        "remarks": report.graph.remarks(report.groups),
        "failed": sorted(report.failed),
        "satisfiable": sorted(report.satisfiable),
        "core": sorted(report.core),
        "has_quorum": report.has_quorum,
        "intersection": report.intersection,
        "disjoint_quorums": None
        if report.disjoint is None
        else [sorted(each) for each in report.disjoint],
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
    if report.merged is not None:
        found["merged"] = {
            "quorums": _family_json(report.merged.quorums),
            "blocking": _family_json(report.merged.blocking),
            "splitting": _family_json(report.merged.splitting),
        }
    return found


def _size(report: QuorumAnalysis) -> str:
    return (
        f"{report.graph.source}: {plural(len(report.graph.members), 'node')},"
        f" {len(report.satisfiable)} of them in some quorum, {len(report.core)} in the core."
    )


def _intersection(report: QuorumAnalysis | QuorumAnswer, names: Names) -> str:
    if report.disjoint is not None:
        first, second = report.disjoint
        return (
            "Two quorums are disjoint, so the network can fork even if all nodes are honest:\n"
            f"  {_list(first, names)}\n  {_list(second, names)}"
        )
    if report.intersection is None:
        return "Quorum intersection was not decided within the time limit."
    return "Every two quorums share a node."


def _smallest(found: Minimum, count: int, names: Names, deed: str) -> str:
    """Describe a smallest set that can halt or split the others, with an example."""
    if found.lower is None:
        return f"No set of nodes can {deed}."
    if found.members is None:
        return f"Fewer than {found.lower} cannot {deed}; the exact number is undecided."
    if not found.members:
        return f"No node has to act to {deed}: it has happened already."
    share = percent_of_one(len(found.members) / count, 0)
    who = f"{len(found.members)} of these {count} ({share}) can {deed}"
    example = _list(found.members, names)
    if found.proved:
        return f"{who}, no fewer: {example}."
    fewer = f" Fewer than {found.lower} cannot." if found.lower else ""
    return f"{who}: {example}.{fewer} Whether a smaller set can is undecided."


def _minimum(begin: str, found: Minimum, count: int, names: Names) -> str:
    if found.members is None:
        return f"{begin} at least {found.lower} nodes; the exact number is undecided."
    exact = "" if found.proved else f" at most (at least {found.lower})"
    share = percent_of_one(len(found.members) / count, 0)
    return (
        f"{begin} {plural(len(found.members), 'node')}{exact}, {share} of the core:"
        f" {_list(found.members, names)}."
    )


def _top_tier(report: QuorumAnalysis, names: Names) -> str:
    least = "" if report.quorums.complete else "at least "
    tier = report.top_tier
    return f"The top tier has {least}{plural(len(tier), 'node')}: {_list(tier, names)}."


def _family(title: str, family: Family, names: Names) -> str:
    if not family.orbits:
        return f"{title}: none." if family.complete else f"{title}: none found in time."
    sizes = (
        f"{family.size_min}"
        if family.size_min == family.size_max
        else f"{family.size_min} to {family.size_max}"
    )
    count = f"{family.count:,}" if family.complete else f"at least {family.count:,}"
    lines = [f"{title}: {count}, of {sizes} each"]
    lines.extend(f"  {_list(each, names)}" for each in islice(family, SETS_MAX))
    if family.count > SETS_MAX:
        lines.append(f"  … and {family.count - SETS_MAX:,} more")
    return "\n".join(lines)


def _merged(report: QuorumAnalysis) -> list[str]:
    found = report.merged
    if found is None:
        return []
    itself: dict[NodeId, str] = {}
    for family in (found.quorums, found.blocking, found.splitting):
        itself |= {each: each for each in family.nodes}
    return [
        _family("Groups that can agree alone", found.quorums, itself),
        _family("Groups that can halt the rest by failing", found.blocking, itself),
        _family("Groups that can split the rest by lying", found.splitting, itself),
    ]


def _list(nodes: Iterable[NodeId], names: Names) -> str:
    return ", ".join(sorted((names[each] for each in nodes), key=natural)) or "nobody"


def _minimum_json(found: Minimum) -> dict[str, Any]:
    return {
        "nodes": None if found.members is None else sorted(found.members),
        "lower": found.lower,
        "upper": found.upper,
        "proved": found.proved,
    }


def _family_json(family: Family) -> dict[str, Any]:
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
