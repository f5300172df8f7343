"""The finding of a study in a few sentences: its best method, or the extremes of its results."""

from collections.abc import Mapping, Sequence
from math import inf
from typing import Final

from tclearn.formatting.humanize import (
    abbreviate_names,
    join_names,
    percent_of_one,
    plural,
)

from ..estimation.ranking import Method, find_attack_axes, is_outranked, rank_methods
from ..measures import find_measure
from ..measures.notation import format_estimate, format_value
from ..results_schema import CellResult, StudyFacts, ThresholdResult
from .captions import capitalise, find_quantity, name_method, name_point, name_statistic

NAMED_MAX: Final = 4
"""The most methods that one sentence names."""


def describe_finding(results: StudyFacts) -> str:
    """What a study found; empty if it has no result yet."""
    if results.thresholds:
        return _describe_thresholds(results)
    if methods := rank_methods(results):
        return f"{_name_best(results, methods)} {_describe_leaders(results, methods[:2])}"
    measures = dict.fromkeys(cell.estimate.of for cell in results.cells)
    return " ".join(filter(None, (_describe_estimates(results, of) for of in measures)))


def _name_best(results: StudyFacts, methods: Sequence[Method]) -> str:
    best, *others = methods
    beaten = [each for each in others if is_outranked(each, best, results)]
    did_best = "did best under its worst attack" if find_attack_axes(results) else "did best"
    if beaten == others:
        return f"Of {len(methods)} methods, {name_method(best.axes)} {did_best}."
    tied = [each for each in methods if each not in beaten]
    doubt = f"The runs cannot tell which of {_list_methods(tied)} {did_best}."
    if not beaten:
        return doubt
    return f"{doubt} They do show that {name_method(best.axes)} beats {_list_methods(beaten)}."


def _list_methods(methods: Sequence[Method]) -> str:
    names = [name_method(each.axes) for each in methods]
    return join_names(names) if len(names) <= NAMED_MAX else abbreviate_names(names, NAMED_MAX)


def _describe_leaders(results: StudyFacts, leaders: Sequence[Method]) -> str:
    attacks = find_attack_axes(results)
    scores = []
    for each in leaders:
        attack = name_point({name: each.worst.axes[name] for name in attacks})
        score = f"{_format_cell(results, each.worst)} for {name_method(each.axes)}"
        scores.append(f"{score} with {attack}" if attack else score)
    return f"The {name_statistic(results, results.question.of)} is {', and '.join(scores)}."


def _format_cell(results: StudyFacts, cell: CellResult) -> str:
    return format_estimate(cell.estimate.numbers, find_quantity(results.question, cell.estimate.of))


def _describe_thresholds(results: StudyFacts) -> str:
    sentences = [
        _describe_property([each for each in results.thresholds if each.of == of])
        for of in dict.fromkeys(each.of for each in results.thresholds)
    ]
    finding = " ".join(sentences)
    if any(each.provisional for each in results.thresholds):
        finding += " More runs may still find a failure with fewer."
    compared = [each.agrees for each in results.thresholds if each.agrees is not None]
    if compared:
        finding += f" Theory agrees with {sum(compared)} of {plural(len(compared), 'threshold')}."
    return finding


def _describe_property(thresholds: Sequence[ThresholdResult]) -> str:
    """The lowest and the highest threshold of one property, by their shares of the hospitals."""

    def describe(one: ThresholdResult) -> str:
        words = _describe_break(one)
        tied = [each for each in thresholds if _describe_break(each) == words]
        # An axis on which tied thresholds differ makes no difference, and the size is in the words.
        shared = {
            name: value
            for name, value in one.axes.items()
            if name != "hospitals" and all(each.axes[name] == value for each in tied)
        }
        place = _locate(shared, [each.axes for each in thresholds])
        return f"{words} for {place}" if place else words

    ordered = sorted(thresholds, key=_breaking_share)
    subject = capitalise(find_measure(ordered[0].of).heading)
    if len(set(map(_describe_break, ordered))) == 1:
        cases = f", in all {len(ordered)} cases" if len(ordered) > 1 else ""
        return f"{subject} {_describe_break(ordered[0])}{cases}."
    return f"{subject} at worst {describe(ordered[0])}, and at best {describe(ordered[-1])}."


def _describe_break(threshold: ThresholdResult) -> str:
    size = f" of {threshold.hospitals}" if threshold.hospitals else ""
    if not threshold.decided or threshold.held is threshold.broken is None:
        return "has an undecided threshold"
    if threshold.broken is None:
        return f"did not break with up to {plural(threshold.held or 0, 'faulty hospital')}{size}"
    if threshold.hospitals:
        size += f" ({percent_of_one(threshold.broken / threshold.hospitals, 0)})"
    return f"breaks with {plural(threshold.broken, 'faulty hospital')}{size}"


def _breaking_share(threshold: ThresholdResult) -> float:
    if threshold.broken is None:
        return inf
    return threshold.broken / (threshold.hospitals or 1)


def _describe_estimates(results: StudyFacts, of: str) -> str:
    asked = [cell for cell in results.cells if cell.estimate.of == of]
    cells = [cell for cell in asked if cell.estimate.value is not None]
    if not cells:
        return ""
    cells.sort(key=lambda cell: cell.estimate.value or 0)
    subject = f"The {name_statistic(results, of)}"
    missing = len(asked) - len(cells)
    rest = f" There is no finite estimate in {plural(missing, 'cell')}." if missing else ""
    low, high = (_format_cell(results, cell) for cell in (cells[0], cells[-1]))
    if cells[0].estimate.value == cells[-1].estimate.value:
        if low != high:  # the intervals differ
            low = format_value(cells[0].estimate.value, find_quantity(results.question, of))
        where = f" in {plural(len(cells), 'cell')}" if len(asked) > 1 else ""
        return f"{subject} is {low}{where}.{rest}"
    points = [cell.axes for cell in asked]
    lowest, highest = (_locate(cell.axes, points) for cell in (cells[0], cells[-1]))
    return f"{subject} is lowest with {lowest}: {low}. It is highest with {highest}: {high}.{rest}"


def _locate(point: Mapping[str, object], points: Sequence[Mapping[str, object]]) -> str:
    """Name a point by the axes on which it differs from other points."""
    varying = (name for name in point if any(each.get(name) != point[name] for each in points))
    return name_point({name: point[name] for name in varying})
