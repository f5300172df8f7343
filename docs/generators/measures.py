"""Generates the reference page of the measures of a study from their definitions."""

import re
from collections.abc import Iterator

from tclearn.studies.measures import Measure
from tclearn.studies.measures.table import TOPICS
from tclearn.studies.wording.captions import capitalise

INTRODUCTION = """# Metrics

This page lists what a [study](../studies.md) can measure in each of its runs. Use a metric's name \
as the value of `question.of`, or look for it among the columns of `results.csv`. Which metrics \
are available depends on the study's fidelity, that is, on how much of a run it simulates. \
`make docs` generates this page.

A metric is either a status or a number. A status is `held`, `violated` or `undecided`, and a \
study reports the share of runs in which it held. A number is left empty if a run has nothing to \
measure. Only gains and an R² can be negative, and costs are totals over all hospitals unless \
stated otherwise.

Printed tables show scores and shares in percent, gains in percentage points, times in ms, and \
data in MB. The stored units are given below.

G is the shared validation set, and T is the test set. The \
[confidence interval](../spec/intervals.md#intervals-of-scores) of a score depends on the set on \
which it was measured.
"""
SENTENCES = {
    "fidelities": "These metrics need the {} fidelity.",
    "stored as": "Each is stored as {}.",
    "better": "A {} value is better.",
}
"""What replaces a column whose cells are all the same."""
SET_NAMES = re.compile(r"the (validation|test) set (?=[GT]\b)")
"""What the introduction says once."""
TOPIC_SIZE_MIN = 3
"""Topics with fewer measures share one table."""
UNITS = {"ppm": "millionths", "us": "microseconds", "bytes": "bytes"}


def page() -> str:
    """Return the page in Markdown."""
    lines = [INTRODUCTION]
    topics: dict[str, list[dict[str, str]]] = {}
    for topic, measures in TOPICS.items():
        rows = topics.setdefault(topic if len(measures) >= TOPIC_SIZE_MIN else "Others", [])
        rows += (_describe(name, measure) for name, measure in measures.items())
    for topic, rows in topics.items():
        lines += [f"## {topic}", "", *_write_table(rows), ""]
    return "\n".join(lines)


def _write_table(rows: list[dict[str, str]]) -> Iterator[str]:
    """Yield the lines of a table. A column that is the same in all rows becomes a sentence."""
    first = rows[0]
    constant = [column for column in SENTENCES if all(row[column] == first[column] for row in rows)]
    if constant:
        for column in constant:
            alternatives = first[column].replace(", ", " or ")
            yield SENTENCES[column].format(alternatives)
        yield ""
    columns = [column for column in first if column not in constant]
    yield f"| {' | '.join(columns)} |"
    yield "|---" * len(columns) + "|"
    for row in rows:
        yield f"| {' | '.join(row[column] for column in columns)} |"


def _describe(name: str, measure: Measure) -> dict[str, str]:
    """Return the cells of a measure, by column."""
    is_status = measure.kind == "status"
    unit = UNITS.get(measure.unit, "fraction" if measure.quantity.is_rate else "number")
    meaning = measure.detail if is_status else f"{capitalise(measure.meaning).removesuffix('.')}."
    return {
        "name": f"`{name}`",
        "meaning": SET_NAMES.sub("", meaning),
        "stored as": "status" if is_status else unit,
        "better": measure.better or "neither",
        "fidelities": ", ".join(sorted(measure.fidelities, reverse=True)),
    }
