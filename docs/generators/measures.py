"""Generates the reference page of the measures of a study from their definitions."""

import re
from collections.abc import Iterator

from tclearn.studies.measures import Measure
from tclearn.studies.measures.table import TOPICS
from tclearn.studies.wording.captions import capitalise

INTRODUCTION = """# Metrics

Each replication of a [study](../studies.md) has the metrics of its fidelity. Their names are the
values of `question.of`, and columns of `results.csv`. `make docs` generates this page.
G is the shared validation set, and T the test set.

A status is `held`, `violated` or `undecided`, and a study shows the share of runs in which it held.
A number is empty in a run that has nothing to measure. The set on which a score is measured decides
its [interval](../spec/intervals.md#intervals-of-scores). Costs are totals of all hospitals,
unless their meaning says otherwise. Tables show scores and shares in percent, gains in points,
times in ms, and data in MB. Only gains can be negative.
"""
SENTENCES = {
    "fidelities": "Each of these metrics needs the fidelity {}.",
    "stored as": "Each is stored as {}.",
    "better": "A {} value is better.",
}
"""What replaces a column whose cells are all the same."""
SET_NAMES = re.compile(r"the (validation|test) set (?=[GT]\b)")
"""What the introduction says once."""
UNITS = {"ppm": "millionths", "us": "microseconds", "bytes": "bytes"}


def page() -> str:
    """Return the page in Markdown."""
    lines = [INTRODUCTION]
    for topic, measures in TOPICS.items():
        rows = [_describe(name, measure) for name, measure in measures.items()]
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
