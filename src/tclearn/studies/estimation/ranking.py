"""Ranks the methods of a study by their worst attacks; `defeats` tests the differences.

Each varying axis has one role. An attacker chooses the values of an *attack* axis. A *condition*
axis changes the data or the metric, so methods are ranked apart for each of its values. The other
axes name the *methods*.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from math import inf
from typing import Any, Final

from ..definition.axes import FAULTY_AXIS
from ..definition.claims import Label
from ..definition.family import Cell
from ..measures import find_measure
from ..results_schema import CellEstimate, CellResult, StudyFacts
from .unlike_scores import find_metric

_CHOSEN_WITH_METHOD: Final[dict[str, Any]] = {
    "arrivals": {"used"},
    "columns": True,
    "expert_fraction_ppm": True,
    "global_fraction_ppm": True,
    "local_fraction_ppm": True,
    "missing": True,
    "prepare": True,
    "random_salts": True,
    "root_fraction_ppm": True,
}
"""The `data` fields that belong to a method: they change how the patients are used, not who they
are."""


@dataclass(frozen=True, slots=True)
class Method:
    """One method that a study compares, as the cells that differ only in their attack."""

    axes: Mapping[str, Label]
    """The axis values that distinguish this method from the others."""
    cells: Sequence[CellResult]
    """The cells of the method, the one with the worst mean first."""

    @property
    def worst(self) -> CellResult:
        """The cell of the method's worst attack."""
        return self.cells[0]

    @property
    def estimates(self) -> list[CellEstimate]:
        """The estimates of the method's cells, the worst first."""
        return [cell.estimate for cell in self.cells]


@dataclass(frozen=True, slots=True)
class Ranking:
    """The methods that a study compares on the same data, and by the same metric."""

    condition: Mapping[str, Label]
    """The values of the condition axes; empty if the study has none."""
    results: StudyFacts
    """The results of the cells under that condition."""
    methods: Sequence[Method]
    """At least two methods, by their worst means; the best comes first."""


def list_varying_axes(results: StudyFacts) -> list[str]:
    """The names of the axes that have several values."""
    return [axis.name for axis in results.axes if len(axis.values) > 1]


def find_attack_axes(results: StudyFacts) -> list[str]:
    """The varying axes whose values an attacker chooses; the most explicit one comes first."""
    varying = list_varying_axes(results)
    named = [name for name in varying if "attack" in name.lower()]
    declared = results.question.worst_over or "", *named, FAULTY_AXIS, *(results.fault_axes or ())
    poisoned = [cell for cell in results.cells if is_poisoned(cell)]
    switching = [
        name
        for name in varying
        if poisoned
        and {cell_result.axes[name] for cell_result in poisoned}
        != {cell_result.axes[name] for cell_result in results.cells}
    ]
    return [name for name in dict.fromkeys((*declared, *switching)) if name in varying]


def is_poisoned(cell: CellResult) -> bool:
    """Whether any run of a cell had a poisoned update."""
    return bool(cell.measures.get("poisoned_count", {}).get("max"))


def find_condition_axes(results: StudyFacts, cells: Sequence[Cell]) -> list[str]:
    """The axes along which the data, the measure or its metric change."""
    metrics = {cell.id: cell.metric for cell in results.cells}
    conditions = [_describe_condition(cell, metrics.get(cell.id)) for cell in cells]
    axes = []
    for name in list_varying_axes(results):
        # Each condition may have its own numbers of faulty hospitals.
        places = [repr({**cell.axes, name: None, FAULTY_AXIS: None}) for cell in cells]
        if len(set(zip(places, conditions, strict=True))) > len(set(places)):
            axes.append(name)
    return axes


def _describe_condition(cell: Cell, test_metric: str | None) -> str:
    """Return a key that is equal for two cells if their means are comparable."""
    scenario = cell.task.scenario
    question = cell.question
    data = scenario.data.model_dump_json(exclude=_CHOSEN_WITH_METHOD)
    asked = question.of, question.confidence, find_metric(question.of, cell, test_metric)
    return repr([data, scenario.task, len(scenario.hospitals), asked])


def list_rankings(results: StudyFacts) -> list[Ranking]:
    """Rank the methods under each condition; empty if the study compares none."""
    if results.question.kind != "mean":
        return []
    attacks = find_attack_axes(results)
    others = [name for name in list_varying_axes(results) if name not in attacks]
    # Earlier releases stored no conditions, and ranked across them.
    if results.condition_axes is None and any(map(_seems_condition, others)):
        return []
    conditions = [name for name in others if name in (results.condition_axes or ())]
    names = [name for name in others if name not in conditions]
    # Several axes name the methods only if the attacks are known to be on other axes.
    knows_attacks = bool(attacks) and results.fault_axes is not None
    if len(names) > 1 and not knows_attacks:
        return []

    rankings = []
    for cells in _group(results.cells, conditions):
        part = results.restrict(cells)
        if len(methods := _rank_methods(part, names)) > 1:
            condition = {name: cells[0].axes[name] for name in conditions}
            rankings.append(Ranking(condition, part, methods))
    return rankings


def _seems_condition(axis: str) -> bool:
    return axis.partition(".")[0] in ("data", "hospitals", "task")


def _rank_methods(results: StudyFacts, names: Sequence[str]) -> list[Method]:
    measure = find_measure(results.question.of)
    has_one_metric = len({cell.metric for cell in results.cells}) == 1
    is_on_t = measure.measured_on == "T"
    if not (measure.learning and measure.better) or results.question.confidence is None:
        return []
    if measure.follows_metric and is_on_t and not has_one_metric:
        return []

    # Worst cases are comparable only if all methods faced the same numbers of attackers.
    groups = _group(results.cells, names)
    if len({frozenset(cell.axes.get(FAULTY_AXIS) for cell in group) for group in groups}) > 1:
        return []

    # A cell without a value is the worst if its runs failed, and otherwise it tested nothing.
    cells = [
        cell
        for cell in results.cells
        if cell.estimate.value is not None or measure.missing_is_failure
    ]
    methods = [
        Method({name: group[0].axes[name] for name in names}, group)
        for group in _group(sorted(cells, key=_read_merit), names)
    ]
    if all(method.worst.estimate.value is None for method in methods):
        return []
    return sorted(methods, key=lambda method: -_read_merit(method.worst))


def _group(cells: Sequence[CellResult], axes: Sequence[str]) -> list[list[CellResult]]:
    """Group the cells that share their values on some axes, and keep their order."""
    groups: dict[str, list[CellResult]] = {}
    for cell in cells:
        groups.setdefault(repr([cell.axes[name] for name in axes]), []).append(cell)
    return list(groups.values())


def _read_merit(cell: CellResult) -> float:
    value = cell.estimate.value
    return -inf if value is None else find_measure(cell.estimate.of).sign * value
