"""Ranks the methods of a study by their worst attacks, and says which ranks are certain."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from ..definition.axes import FAULTY_AXIS
from ..definition.claims import Label
from ..measures import find_measure
from ..results_schema import CellEstimate, CellResult, StudyFacts

if TYPE_CHECKING:
    from .comparisons import Comparisons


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
        if poisoned and {e.axes[name] for e in poisoned} != {e.axes[name] for e in results.cells}
    ]
    return [name for name in dict.fromkeys((*declared, *switching)) if name in varying]


def is_poisoned(cell: CellResult) -> bool:
    """Whether any run of a cell had a poisoned update."""
    return bool(cell.measures.get("poisoned_count", {}).get("max"))


def rank_methods(results: StudyFacts) -> list[Method]:
    """The methods by their worst mean, the best first; empty if the study compares none."""
    measure = find_measure(results.question.of)
    attacks = find_attack_axes(results)
    names = [name for name in list_varying_axes(results) if name not in attacks]
    is_comparison = results.question.kind == "mean" and measure.learning and measure.better
    # Several axes name the methods only if the attacks are known to be on other axes.
    knows_attacks = bool(attacks) and results.fault_axes is not None
    if not is_comparison or (len(names) > 1 and not knows_attacks):
        return []
    cells = [cell for cell in results.cells if cell.estimate.value is not None]
    groups: dict[str, list[CellResult]] = {}
    for cell in sorted(cells, key=_read_merit):
        groups.setdefault(repr([cell.axes[name] for name in names]), []).append(cell)
    methods = [
        Method({name: each[0].axes[name] for name in names}, each) for each in groups.values()
    ]
    methods.sort(key=lambda method: -_read_merit(method.worst))
    return methods if len(methods) > 1 else []


def _read_merit(cell: CellResult) -> float:
    return find_measure(cell.estimate.of).sign * (cell.estimate.value or 0)


def find_outranked(results: StudyFacts, compared: "Comparisons") -> list[str] | None:
    """The worst cells of the methods that the best one beats, by paired seeds; None if unranked."""
    methods = rank_methods(results)
    if not methods:
        return None
    best, *others = methods
    of = best.worst.estimate.of
    sign = find_measure(of).sign

    def beats(cell: CellResult, other: Method) -> bool:
        # The same runs chose the other's worst attack, so the candidates share the error
        # (Bonferroni).
        confidence = 1 - (1 - results.question.confidence) / _count_candidates(other)
        gap = compared.paired(of, cell.axes, other.worst.axes, confidence)
        return gap is not None and min(sign * gap.low, sign * gap.high) > 0

    # Any attack may be the best method's true worst, so each of its cells must win.
    beaten = [other.worst for other in others if all(beats(cell, other) for cell in best.cells)]
    # The error is shared unequally, which must not spare a method that is as bad as a beaten one.
    return [
        other.worst.id
        for other in others
        if any(compared.is_never_better(of, other.worst.axes, cell.axes) for cell in beaten)
    ]


def _count_candidates(method: Method) -> int:
    """The attacks that may be a method's worst, because their intervals meet that of the worst."""
    return sum(not _are_apart(cell.estimate, method.worst.estimate) for cell in method.cells)


def is_outranked(method: Method, best: Method, results: StudyFacts) -> bool:
    """Whether the runs show that a method is worse than the best one."""
    if results.outranked is not None:
        return method.worst.id in results.outranked
    # Earlier releases stored no paired comparison.
    return all(_are_apart(cell.estimate, method.worst.estimate) for cell in best.cells)


def _are_apart(one: CellEstimate, other: CellEstimate) -> bool:
    if one.low is None or one.high is None or other.low is None or other.high is None:
        return False
    return one.low > other.high or other.low > one.high
