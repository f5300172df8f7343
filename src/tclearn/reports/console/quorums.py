"""Analyses of quorum sets, and proposed quorum sets, as text and JSON."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import asdict
from typing import Final

from tclearn.analysis.quorums.capture import explain_capture, tabulate_capture
from tclearn.analysis.quorums.faulty import Intactness
from tclearn.analysis.quorums.graph import TrustGraph
from tclearn.analysis.quorums.inputs import HospitalGroups
from tclearn.analysis.quorums.probabilities import failure_probabilities, probability_sentence
from tclearn.analysis.quorums.report import QuorumAnalysis, QuorumAnswer
from tclearn.analysis.quorums.suggest import QuorumDesign, Requirements, Suggestion
from tclearn.analysis.quorums.words import (
    answer_json,
    describe_analysis,
    describe_answer,
    describe_intactness,
    intactness_json,
)
from tclearn.analysis.quorums.words import as_json as report_json
from tclearn.config.parsing.yaml_loader import as_yaml
from tclearn.consensus.quorums.analysis import missing_solvers
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.keys.identity import NodeId
from tclearn.exit_status import ExitStatus, choose_status
from tclearn.formatting.humanize import abbreviate_names, plural, printable
from tclearn.formatting.parts import Output, Part
from tclearn.installing import how_to_install

YAML_WIDTH: Final = 79
"""The most characters in a line of quorum sets that are printed as YAML."""

_GROUPS_MAX: Final = 8
"""The most groups that a proposal names."""

_NONE_FOUND: Final = (
    "None of the forms tried meets the requirements (one threshold over all hospitals, or one "
    "over organisations and one inside each). Other forms are not ruled out."
)

_SOURCE: Final = {
    True: "By the analysis",
    False: "By formula (the analysis reached its time limit)",
}


def analysis_output(
    report: QuorumAnalysis, probability: float | None = None, written: Sequence[str] = ()
) -> Output:
    """Show an analysis of quorum sets.

    Given the `probability` that one node fails, add the probabilities of a halt and of a fork.
    """
    probabilities = () if probability is None else failure_probabilities(report, probability)
    lines: list[Part] = [
        *"\n".join(describe_analysis(report)).split("\n"),
        *map(probability_sentence, probabilities),
    ]
    if not report.complete:
        command = how_to_install("ortools", "python-sat")
        gains = missing_solvers().items()
        lines += [f"A solver would help: {module}: {command} {gain}." for module, gain in gains]
    more: dict[str, object] = {"chances": list(map(asdict, probabilities))} if probabilities else {}
    if (capture := report.capture) is not None:
        explanation = explain_capture(capture.lottery)
        lines = [tabulate_capture(capture), explanation, "", *lines]
        more["capture"] = asdict(capture)
        more["remarks"] = [*report.graph.remarks(report.groups, report.failed), explanation]
    return Output([*lines, *written], {**report_json(report), **more}, _status(report))


def answer_output(
    answer: QuorumAnswer, graph: TrustGraph, failed: Collection[NodeId] = ()
) -> Output:
    """Show the answer to a single question about quorum sets."""
    status = choose_status(has_failed=answer.bad, is_decided=answer.settled)
    remarks = graph.remarks(assumed_faulty=failed)
    lines = [*describe_answer(answer, graph.names()).split("\n"), *remarks]
    return Output(lines, answer_json(answer) | {"remarks": remarks}, status)


def intactness_output(answer: Intactness | None, graph: TrustGraph) -> Output:
    """Show the nodes that stay intact if some others are faulty."""
    if answer is None:
        sentence = "The intact nodes were not found within the time limit."
        return Output([sentence], {"complete": False}, ExitStatus.UNDECIDED)
    remarks = graph.remarks(assumed_faulty=answer.failed | answer.faulty)
    lines = [*describe_intactness(answer, graph.names()), *remarks]
    return Output(lines, intactness_json(answer) | {"remarks": remarks})


def suggestion_output(
    suggestion: Suggestion, groups: HospitalGroups, required: Requirements
) -> Output:
    """Show proposed quorum sets, or why there are none."""
    status = choose_status(
        has_failed=suggestion.impossible is not None, is_decided=suggestion.proposal is not None
    )
    organised = max(map(len, groups.members.values())) > 1
    answer, *details = _suggestion_lines(suggestion, organised=organised)
    lines = [answer, *_describe_groups(groups, required), *details]
    return Output(lines, _suggestion_json(suggestion), status)


def _describe_groups(groups: HospitalGroups, required: Requirements) -> Iterator[str]:
    """Say how hospitals were grouped into organisations, unless the user gave their sizes."""
    if groups.tag is not None:
        sizes = [f"{printable(name)} ({len(nodes)})" for name, nodes in groups.members.items()]
        listed = abbreviate_names(sizes, _GROUPS_MAX)
        yield f"The organisations are the groups of the tag {printable(groups.tag)}: {listed}."
    elif required.counts_groups and all(len(nodes) == 1 for nodes in groups.members.values()):
        yield "Each hospital counts as a separate organisation; 'tags' in a scenario group them."


def _status(report: QuorumAnalysis) -> int:
    is_unsound = not report.has_quorum or report.disjoint is not None
    return choose_status(has_failed=is_unsound, is_decided=report.complete)


def _suggestion_lines(suggestion: Suggestion, *, organised: bool) -> list[str]:
    if suggestion.impossible is not None:
        return [suggestion.impossible]
    if suggestion.proposal is None:
        return [_NONE_FOUND]
    proposal = suggestion.proposal
    return [
        f"{proposal.form}.",
        f"{_SOURCE[proposal.searched]}, the smallest quorum has {proposal.quorum} hospitals;",
        _describe_tolerance(proposal, organised=organised),
        "In a scenario:",
        "",
        *_yaml(proposal.quorum_set),
    ]


def _describe_tolerance(proposal: QuorumDesign, *, organised: bool) -> str:
    blocking = proposal.blocking_groups if organised else None
    splitting = proposal.splitting_groups if organised else None
    halt = f"{_count_parties(proposal.blocking, blocking)} can halt the rest by failing"
    if proposal.splitting is None:
        return f"{halt}, and no set can fork the network; fewer cannot."
    split = f"{_count_parties(proposal.splitting, splitting)} can fork the network by lying"
    return f"{halt}, {split}; fewer cannot."


def _count_parties(hospitals: int, organisations: int | None) -> str:
    some = plural(hospitals, "hospital")
    return some if organisations is None else f"{some} or {plural(organisations, 'organisation')}"


def _suggestion_json(suggestion: Suggestion) -> dict[str, object]:
    proposal = suggestion.proposal
    is_decided = proposal is not None or suggestion.impossible is not None
    return {
        "possible": proposal is not None if is_decided else None,
        "proof": suggestion.impossible,
        "proposal": None
        if proposal is None
        else {
            "form": proposal.form,
            "quorum_set": _section(proposal.quorum_set),
            "quorum": proposal.quorum,
            "blocking": proposal.blocking,
            "splitting": proposal.splitting,
            "blocking_organisations": proposal.blocking_groups,
            "splitting_organisations": proposal.splitting_groups,
            "searched": proposal.searched,
        },
    }


def _section(quorum_set: QuorumSet) -> dict[str, object]:
    """A quorum set in the syntax of a scenario."""
    section: dict[str, object] = {"threshold": quorum_set.threshold}
    if quorum_set.validators:
        section["validators"] = [str(validator) for validator in quorum_set.validators]
    if quorum_set.inner_sets:
        section["inner_sets"] = [_section(inner_set) for inner_set in quorum_set.inner_sets]
    return section


def _yaml(quorum_set: QuorumSet) -> list[str]:
    sets = {"default": _section(quorum_set)}
    tree = {"protocol": {"rule": "quorum-sets", "quorum_sets": sets}}
    text = as_yaml(tree, width=YAML_WIDTH, compact=True)
    return [line.rstrip() for line in text.splitlines()]
