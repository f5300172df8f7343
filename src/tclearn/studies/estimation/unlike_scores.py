"""Keeps a study from comparing scores of different metrics, such as an accuracy and an AUROC.

A measure such as `test_score` uses whichever metric the cell's scenario chooses, so two cells can
report different metrics under one name. Such a study gets a warning, and its expectations that
compare those cells are never met.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from ..definition.expectations import CellCheck, Claim
from ..definition.family import Cell
from ..measures import METRIC, find_measure
from .means import Rows


def find_metric(of: str, cell: Cell, test_metric: str | None) -> str | None:
    """Return the metric (such as AUROC) behind a cell's score; None if the metric is fixed."""
    return find_measure(of).choose_metric(cell.task.scenario.validation.score, test_metric)


class CellMetrics:
    """Tracks the metric of each cell.

    The metric on the test set T depends on the data, so it is only known from the runs.
    """

    def __init__(self) -> None:
        self._cells: dict[str, Cell] = {}
        self._test_metrics: dict[str, str | None] = {}

    def add(self, cell: Cell, rows: Rows) -> None:
        """Record a cell and the test metric of its replications."""
        self._cells[cell.id] = cell
        self._test_metrics[cell.id] = rows[0].get(METRIC) if rows else None

    def list_differing_metrics(self, *scores: tuple[str, str]) -> list[str]:
        """Return the distinct metrics of some (measure, cell id) pairs; empty unless several."""
        metrics = {
            find_metric(of, self._cells[cell_id], self._test_metrics[cell_id])
            for of, cell_id in scores
            if cell_id in self._cells
        }
        names = sorted(filter(None, metrics))
        return names if len(names) > 1 else []

    def notes(self) -> Iterator[str]:
        """Yield one note if the answers to one question have different metrics."""
        for of in sorted({cell.question.of for cell in self._cells.values()}):
            cells = [cell for cell in self._cells.values() if cell.question.of == of]
            metrics = self.list_differing_metrics(*((of, cell.id) for cell in cells))
            votes_differ = len({cell.task.scenario.validation.score for cell in cells}) > 1
            if metrics and (votes_differ or any(cell.question.against for cell in cells)):
                cause = "validation.score" if votes_differ else "the metric"
                yield (
                    f"{cause} differs between cells, so their scores ({', '.join(metrics)}) are "
                    "not compared; validation.report gives all cells one metric on T"
                )
                return

    def reject_mixed_metrics(self, claims: Sequence[Claim]) -> list[Claim]:
        """Mark each comparison of different metrics as a mistake, so that it is never met."""
        return [replace(claim, checks=tuple(map(self._mark, claim.checks))) for claim in claims]

    def _mark(self, check: CellCheck) -> CellCheck:
        readings = check.reading, check.reference or check.reading
        metrics = self.list_differing_metrics(*((reading.of, reading.cell) for reading in readings))
        if not metrics:
            return check
        return replace(check, mistake=f"{' and '.join(metrics)} are different metrics")
