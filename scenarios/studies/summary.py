"""What came out of a study, from its cells alone: no times, no engine, no directory in it."""

import json
from collections.abc import Mapping, Sequence
from typing import Any

from .claims import Label
from .estimates import Rows, cell_result
from .family import Cell
from .findings import judged
from .guarantees import Breach, breaches, unmet
from .plan import Plan
from .store import StudyDirectory
from .thresholds import Seen, seen, threshold_result


def _rows(directory: StudyDirectory, cell: Cell, identity: str) -> Rows | None:
    lines = directory.done(cell, identity)
    return None if lines is None else [json.loads(line) for line in lines]


class _Against:
    """The cells that others are compared with; the last one that was read is kept."""

    def __init__(self, plan: Plan, directory: StudyDirectory, identity: str) -> None:
        self._directory = directory
        self._identity = identity
        self._last: tuple[str, Rows] = ("", ())
        self._cells = (
            {_place(cell.axes): cell for family in plan.families for cell in family.cells()}
            if plan.kind == "difference"
            else {}
        )

    def rows(self, cell: Cell) -> Rows:
        """The replications that those of a cell are compared with; none if it is no difference."""
        other = self._cells.get(_place({**cell.axes, **cell.question.against}))
        if other is None:
            return ()
        if other.id != self._last[0]:
            self._last = other.id, _rows(self._directory, other, self._identity) or ()
        return self._last[1]


def _place(axes: Mapping[str, Label]) -> frozenset[tuple[str, str]]:
    return frozenset((name, repr(value)) for name, value in axes.items())


def _worst(cells: Sequence[Mapping[str, Any]], axis: str | None) -> list[dict[str, Any]]:
    """The cells with the least estimate over an axis, the best of them first."""
    found: dict[frozenset[tuple[str, str]], Mapping[str, Any]] = {}
    for cell in cells if axis is not None else ():
        value = cell["estimate"]["value"]
        others = _place({name: each for name, each in cell["axes"].items() if name != axis})
        if value is not None and (
            others not in found or value < found[others]["estimate"]["value"]
        ):
            found[others] = cell
    chosen = [{"axes": each["axes"], **each["estimate"]} for each in found.values()]
    return sorted(chosen, key=lambda each: -each["value"])


def summarise(plan: Plan, directory: StudyDirectory, identity: str) -> dict[str, Any]:
    """Return what ``results.json`` says.

    Raises:
        StoreError: A cell cannot be read.
    """
    cells: list[dict[str, Any]] = []
    thresholds: list[dict[str, Any]] = []
    breached: list[Breach] = []
    against = _Against(plan, directory, identity)
    for family in plan.families:
        probes: dict[int, Seen] = {}
        for cell in family.cells():
            rows = _rows(directory, cell, identity)
            if rows is None:
                continue
            cells.append(cell_result(cell, family, rows, against.rows(cell)))
            breached += breaches(cell, rows)
            if plan.searches:
                probes[cell.task.faulty] = seen(cell, rows)
        if plan.searches:
            thresholds.append(threshold_result(family, probes))
    question = plan.families[0].question
    results: dict[str, Any] = {
        "study": plan.study.name,
        "description": plan.study.description,
        "fidelity": plan.study.fidelity,
        "seed": plan.study.seed,
        "as_expected": True,
        "expectations": [],
        "question": {
            "kind": question.kind,
            "of": question.of if len({each.question.of for each in plan.families}) == 1 else None,
            "is": question.status,
            "quantile": question.quantile,
            "level": question.level,
            "confidence": question.confidence,
            "interval": question.method,
            "search": question.search,
            "against": dict(question.against),
            "worst_over": question.worst_over,
        },
        "worst": _worst(cells, question.worst_over),
        "axes": [{"name": name, "values": list(values)} for name, values in plan.axes],
        "cells": cells,
        "thresholds": thresholds,
    }
    results["expectations"] = [*judged(plan.study.expect, results), *unmet(breached)]
    results["as_expected"] = all(each["met"] for each in results["expectations"])
    return results
