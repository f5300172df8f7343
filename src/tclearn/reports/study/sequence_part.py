"""The sequence diagrams of a study: a failed replication for each invariant that failed."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any, Final

from tclearn.config.errors import ScenarioError, SimulationError
from tclearn.formatting.shell import command_line
from tclearn.simulation.runs.errors import ReportError
from tclearn.studies.measures import find_measure
from tclearn.studies.reproducing import read_cell, record_replication
from tclearn.studies.results import StudyResults
from tclearn.studies.results_schema import CellResult, StudyFacts
from tclearn.studies.wording.captions import capitalise, name_point

from ..page.parts import Absent, PageSection, Part
from ..sequence.diagram import Diagram, Diagrams, make_diagram

PROPERTIES: Final = ("agreement", "validity", "consistency", "termination")
"""The properties whose violation a diagram can show."""


def failure_sections(study: StudyResults) -> Iterator[PageSection]:
    """Yield the section with diagrams of failed replications, for a study without training."""
    failed_cells = sorted(_choose_cells(study.facts), key=lambda choice: not choice[2])
    if not failed_cells or study.facts.fidelity != "protocol":
        return
    part: Part
    try:
        part = Diagrams(tuple(_draw_failure(study, of, cell) for of, cell, _ in failed_cells))
    except (ScenarioError, SimulationError, ReportError) as error:
        part = Absent("The failed replications cannot be drawn", str(error))
    words = (
        "One replication for each invariant that failed, run again for this report. Failures that "
        "contradict theory are preferred, then those with the fewest hospitals."
    )
    yield PageSection("failures", "How it fails", words, (part,))


def _choose_cells(results: StudyFacts) -> Iterator[tuple[str, CellResult, bool]]:
    """Yield each failed property, a cell in which it failed, and whether that defies theory."""
    for of in PROPERTIES:
        failed = [
            cell
            for cell in results.cells
            if any(cell.measures.get(of, {}).get(status) for status in _list_failures(of, cell))
        ]
        surprising = [cell for cell in failed if _contradicts_theory(results, of, cell)]
        if failed:
            yield of, min(surprising or failed, key=_measure_size), bool(surprising)


def _list_failures(of: str, cell: CellResult) -> tuple[str, ...]:
    """The statuses that count as a failure; `undecided` does in a cell that tests termination."""
    return ("violated", "undecided") if of == cell.estimate.of == "termination" else ("violated",)


def _contradicts_theory(results: StudyFacts, of: str, cell: CellResult) -> bool:
    faulty = cell.axes.get("faulty")
    return isinstance(faulty, int) and any(
        threshold.of == of
        and faulty <= threshold.theory
        and threshold.axes.items() <= cell.axes.items()
        for threshold in results.thresholds
        if threshold.theory is not None
    )


def _measure_size(cell: CellResult) -> list[int]:
    counts = (cell.axes.get(axis) for axis in ("hospitals", "faulty"))
    return [count if isinstance(count, int) else 0 for count in counts]


def _draw_failure(study: StudyResults, of: str, result: CellResult) -> Diagram:
    rows = [row for row in study.read_rows(result) if row.get(of) in _list_failures(of, result)]
    row = min(rows, key=_is_search, default={})
    cell = read_cell(study.path, result.id)
    index = row.get("replication")
    if type(index) is not int or index < 0:
        raise ReportError(f"the files of cell {result.id} disagree with the study's results")
    history, violations = record_replication(cell, index)
    if history is None or of not in violations:
        raise ReportError(
            f"replication {index} of cell {result.id} does not fail in {of} when this version "
            "reruns it"
        )
    where = f" with {name_point(result.axes, result.unit)}" if result.axes else ""
    attack = f" The attack is '{row.get('adversary')}'." if cell.task.adversaries else ""
    reason = "" if of in ("agreement", "termination") else f": {violations[of]}"  # else summarised
    finding = f"Replication {index}{where}{reason}.{attack}"
    diagram = make_diagram(
        f"failed-{of}", f"{capitalise(find_measure(of).heading)} fails", history, finding
    )
    words = ["tclearn", "study", str(study.path), "--show", result.id, str(index)]
    if cell.task.code:
        words.append("--allow-code")
    return replace(diagram, command=command_line(words))


def _is_search(row: Mapping[str, Any]) -> bool:
    """Whether the replication is a whole guided search, which takes long to repeat."""
    return "coverage" in row
