"""Warns about settings that dominated the results of a study's cells, with one line per setting.

Each run records whether one of the settings in `Deciding` determined its outcome, for example a
validation rule that rejected most models. Without a warning, a reader would attribute that outcome
to the methods that the study compares. The same holds for a cell that lost most of its rounds.
"""

from collections.abc import Iterator
from typing import Final

from tclearn.simulation.runs.stored.deciding import Deciding

from ..definition.family import Cell
from ..measures import find_measure
from ..measures.rows import DECIDING
from ..results_schema import StudyFacts
from ..wording.captions import capitalise, name_ties
from .estimates import Rows

_WORDS: Final = {
    Deciding.POISONERS: "poisoners outnumber combination.declared_faulty",
    Deciding.WEIGHTS: "hospitals of very different sizes get equal weights",
    Deciding.REJECTIONS: "validation rejected most models",
    Deciding.TOP_UP: "the skew was reduced by topping up many hospitals to ten patients",
}


class DecidingNotes:
    """Collects the cells in which a `Deciding` setting determined at least half of the runs."""

    def __init__(self) -> None:
        self._cell_ids: dict[Deciding, set[str]] = {finding: set() for finding in _WORDS}
        self._not_finite_ids: dict[str, set[str]] = {}
        """The cells in which a custom rule lost any round, by the sentence that names the rule."""
        self._lost_ids: set[str] = set()
        """The cells that lost most of their rounds, unless rejections explain that."""

    def add(self, cell: Cell, rows: Rows) -> None:
        """Record the runs of a cell."""
        measure = find_measure(cell.question.of)
        for finding, cell_ids in self._cell_ids.items():
            # The other settings distort scores; a wrong f also changes whom a rule drops.
            is_affected = measure.learning if finding is Deciding.POISONERS else measure.measured_on
            count = sum(finding in row.get(DECIDING, ()) for row in rows)
            if is_affected and count and 2 * count >= len(rows):
                cell_ids.add(cell.id)
        section = cell.task.scenario.combination
        if section is not None and any(
            Deciding.NOT_FINITE in row.get(DECIDING, ()) for row in rows
        ):
            words = f"the rule {section.name_custom_rules()} lost rounds to NaN or infinity"
            self._not_finite_ids.setdefault(words, set()).add(cell.id)
        is_explained = cell.id in self._cell_ids[Deciding.REJECTIONS]
        shares = [row["accepted_rate"] for row in rows if row.get("accepted_rate") is not None]
        if cell.task.fidelity != "protocol" and not is_explained and 2 * sum(shares) < len(shares):
            self._lost_ids.add(cell.id)

    def notes(self, results: StudyFacts) -> Iterator[str]:
        """Yield a sentence for each finding, with the cells that it concerns."""
        points = [cell.axes for cell in results.cells]
        findings = {_WORDS[finding]: cell_ids for finding, cell_ids in self._cell_ids.items()}
        findings |= self._not_finite_ids
        for words, cell_ids in {**findings, "most rounds were lost": self._lost_ids}.items():
            if concerned := [cell.axes for cell in results.cells if cell.id in cell_ids]:
                place = name_ties(concerned, points, results.unit)
                yield capitalise(words) + (f" with {place}" if place else "")
