"""Writes the results of a finished study for papers and spreadsheets: CSV, Markdown and LaTeX."""

from collections.abc import Iterator
from typing import Any

from tclearn.fl.readers.text import csv_text
from tclearn.formatting.latex import latex_table
from tclearn.formatting.markdown import markdown
from tclearn.formatting.parts import Table

from ..results import StudyResults
from ..results_schema import StudyFacts
from ..storage.store import CSV_FILE, LATEX_FILE, MARKDOWN_FILE, StudyDirectory
from .description import add_conditions
from .fewest import fewest_table, has_failure_curves
from .overview import has_overview, overview_tables


def write_exports(directory: StudyDirectory, results: StudyResults) -> None:
    """Write a row for each replication and, for a study of means or of failure curves, its tables.

    Raises:
        StoreError: They cannot be written.
    """
    directory.write(CSV_FILE, csv_text(_list_rows(results)).encode())
    if tables := list(_list_tables(results.facts)):
        directory.write(MARKDOWN_FILE, "\n".join(map(_as_markdown, tables)).encode())
        directory.write(LATEX_FILE, "\n".join(map(latex_table, tables)).encode())


def _list_tables(results: StudyFacts) -> Iterator[Table]:
    if has_failure_curves(results):
        yield add_conditions(fewest_table(results), results)
    if has_overview(results):
        for table in overview_tables(results):
            # The baselines train outside the coalition, so none of its conditions touch them.
            yield table if table.key == "baselines" else add_conditions(table, results)


def _list_rows(results: StudyResults) -> Iterator[list[Any]]:
    # Cells may differ in their sites. Reading them twice keeps only one cell's rows in memory.
    columns = list(dict.fromkeys(key for row in results.iter_replications() for key in row))
    yield columns
    for row in results.iter_replications():
        yield [row.get(key) for key in columns]


def _as_markdown(table: Table) -> str:
    return f"{markdown(table.caption)}\n\n{markdown(table)}\n"
