"""Describes a study's answer: the name of its statistic, and the conditions that affected it.

Whatever shows some cells describes just those, as `StudyFacts.restrict` selects them. A table or a
figure then stays true when it is copied into a paper.
"""

from dataclasses import dataclass, replace

from tclearn.formatting.parts import Table

from ..measures import find_measure
from ..results_schema import StudyFacts
from ..wording.captions import (
    name_cases,
    name_failure,
    name_statistic,
    name_threshold,
    split_by_statistic,
)
from ..wording.omissions import explain_omissions
from .conditions import list_conditions


@dataclass(frozen=True, slots=True)
class Description:
    """The name and the caveats that must accompany some results, so that they are not misread."""

    name: str
    """The full name of the statistic, such as "median latency"."""
    conditions: tuple[str, ...]
    """Sentences about the conditions that affected the answer; usually empty."""
    reading: tuple[str, ...] = ()
    """Sentences that explain a figure; a table conveys the same through its labels and marks."""

    @property
    def footnote(self) -> tuple[str, ...]:
        """All the sentences to print below a figure."""
        return (*self.reading, *self.conditions)


def describe(results: StudyFacts) -> Description:
    """Describe the estimates of a study, or of the part that a table or a figure shows."""
    reading = filter(None, (_tell_statistics_apart(results), explain_omissions(results)))
    return Description(name_statistic(results), list_conditions(results), tuple(reading))


def describe_thresholds(results: StudyFacts, *, as_shares: bool = False) -> Description:
    """Describe the numbers of faulty hospitals that were tolerated, or their shares."""
    failures = [name_threshold(results, threshold) for threshold in results.thresholds]
    subject = failures[0] if len(set(failures)) == 1 else "failure"
    # A label such as "fork" needs no explanation.
    cases = [
        (threshold.axes, "" if failure in threshold.axes.values() else f"a {failure}")
        for threshold, failure in zip(results.thresholds, failures, strict=True)
    ]
    clauses = name_cases(cases, results.unit) if subject == "failure" else []
    reading = [f"The failure is {'; '.join(clauses)}."] if clauses else []
    if any(threshold.provisional for threshold in results.thresholds):
        reading.append("More runs may still find a failure with fewer faults.")
    amount = "share" if as_shares else "number"
    name = f"greatest {amount} of faulty {results.unit}s without a {subject}"
    return Description(name, list_conditions(results), tuple(reading))


def describe_curves(results: StudyFacts) -> Description:
    """Describe the learning curves of some cells."""
    conditions = list_conditions(switch_measure(results, "final_score"))
    return Description("mean score on the validation set G", conditions)


def add_conditions(table: Table, results: StudyFacts) -> Table:
    """Complete the caption of a table that is read without the study's finding."""
    return replace(table, about=" ".join((table.about, *describe(results).conditions)).strip())


def switch_measure(results: StudyFacts, of: str) -> StudyFacts:
    """Restate a study's results as if it had asked for the mean or rate of another measure."""
    kind = "rate" if find_measure(of).kind == "status" else "mean"
    asked: dict[str, object] = {
        "kind": kind,
        "of": of,
        "status": "held",
        "against": {},
        "margin": None,
    }
    cells = [
        cell.model_copy(
            update={
                "estimate": cell.estimate_measure(of),
                "question": cell.question and cell.question.model_copy(update=asked),
                # These two were found for the measure of the question.
                "timed_out": 0,
                "placement_matters": True,
            }
        )
        for cell in results.cells
        if of in cell.measures
    ]
    question = results.question.model_copy(update=asked)
    return results.model_copy(update={"question": question, "cells": cells, "thresholds": []})


def _tell_statistics_apart(results: StudyFacts) -> str:
    """Return a caption that says which cells show which statistic; empty if all show the same."""
    # That the metrics of a score differ is a condition, and is said there.
    cells = [cell.model_copy(update={"metric": None}) for cell in results.cells]
    parts = split_by_statistic(results.model_copy(update={"cells": cells}))
    if len(parts) < 2:
        return ""
    cases = []
    for part in parts:
        name = f"the {name_statistic(part)}"
        # The label "fork" needs no explanation in a figure of failures.
        obvious = name_failure(part.question.of) if results.question.status == "violated" else None
        cases += [(cell.axes, "" if obvious in cell.axes.values() else name) for cell in part.cells]
    clauses = name_cases(cases, results.unit)
    verb = "shows" if all(name for _, name in cases) else "also shows"
    return f"The figure {verb} {', and '.join(clauses)}." if clauses else ""
