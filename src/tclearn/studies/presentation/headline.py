"""The finding of a study in a few sentences: its best method, or the extremes of its results."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from math import inf
from typing import TypeAlias

from tclearn.formatting.humanize import (
    abbreviate_names,
    join_names,
    percent_of_one,
    plural,
)

from ..estimation.defeats import find_winner
from ..estimation.identical import are_identical
from ..estimation.ranking import Method, Ranking, find_attack_axes, list_rankings
from ..measures import find_measure
from ..results_schema import CellResult, StudyFacts, ThresholdResult
from ..wording.captions import (
    NAMED_MAX,
    capitalise,
    find_quantity,
    name_failure,
    name_method,
    name_point,
    name_statistic,
    name_ties,
    split_by_statistic,
)
from ..wording.notation import format_estimate, format_interval, format_value
from ..wording.omissions import compute_failed_share
from .description import describe
from .fewest import FirstFailure, has_failure_curves, list_first_failures

KeyResult: TypeAlias = tuple[str, str, str]
"""A label, a value and a note."""


def describe_finding(
    results: StudyFacts,
    *,
    is_short: bool = False,
    omits_numbers: bool = False,
    stated: Collection[str] = (),
) -> str:
    """Summarise a study's conclusion, followed by its caveats; empty if it has no result yet.

    Args:
        is_short: Whether the thresholds of several properties share one sentence.
        omits_numbers: Whether to leave out the sentences that only repeat `list_key_results`.
        stated: The caveats that are already shown elsewhere, and are not repeated.
    """
    if results.thresholds:
        sentences = [_describe_thresholds(results, is_short=is_short, omits_numbers=omits_numbers)]
    elif has_failure_curves(results):
        # A range over many curves says less than their figure, which then comes first.
        is_left_to_figure = omits_numbers and len(results.families) > 1
        sentences = [] if is_left_to_figure else [_describe_first_failures(results)]
    elif rankings := list_rankings(results):
        sentences = [_describe_rankings(results, rankings)]
        if len(rankings) == 1 and not omits_numbers:
            sentences.append(_describe_leaders(rankings[0].results, rankings[0].methods[:2]))
    else:
        has_tiles = omits_numbers and not results.varies_attackers
        parts = split_by_statistic(results)
        sentences = [_describe_estimates(part, omits_numbers=has_tiles) for part in parts]
    sentences += [
        condition for condition in describe(results).conditions if condition not in stated
    ]
    return " ".join(filter(None, sentences))


def is_table_enough(results: StudyFacts) -> bool:
    """Whether a finding would only repeat the table of the estimates, or would say less than it."""
    if results.thresholds:
        return False
    if rankings := list_rankings(results):
        return all(map(_hides_differences, rankings))
    cells = [cell for cell in results.cells if cell.estimate.value is not None]
    if len(cells) < len(results.cells) or any(map(compute_failed_share, cells)):
        return False  # the finding says which estimates can be trusted
    return 1 < len(cells) <= NAMED_MAX


def _hides_differences(ranking: Ranking) -> bool:
    """Whether methods are alike at their worst, and clearly differ under another attack."""
    if any(find_winner(method, ranking) for method in ranking.methods):
        return False
    attacks = find_attack_axes(ranking.results)
    others = [cell for method in ranking.methods for cell in method.cells[1:]]
    return any(
        _are_apart(cell, rival)
        for cell in others
        for rival in ranking.results.cells
        if all(cell.axes[axis] == rival.axes[axis] for axis in attacks)
    )


def _are_apart(cell: CellResult, other: CellResult) -> bool:
    """Whether two estimates have intervals that do not meet."""
    limits = (cell.estimate.high, other.estimate.low), (other.estimate.high, cell.estimate.low)
    return any(high is not None and low is not None and high < low for high, low in limits)


def list_key_results(results: StudyFacts) -> Iterator[KeyResult]:
    """Yield the results on which the finding of a study rests."""
    if results.thresholds:
        located = list(filter(_is_located, results.thresholds))
        for of in dict.fromkeys(threshold.of for threshold in located):
            cases = [threshold for threshold in located if threshold.of == of]
            yield _label_threshold(min(cases, key=_breaking_share), len(cases))
    elif rankings := list_rankings(results):
        # With several conditions, there is room only for the best method under each.
        method_count = NAMED_MAX if len(rankings) == 1 else 1
        for ranking in rankings[:NAMED_MAX]:
            yield from (_label_method(ranking, method) for method in ranking.methods[:method_count])
    elif not results.varies_attackers:  # the ends of a curve say nothing
        for part in split_by_statistic(results):
            yield from _label_extremes(part)


def _label_method(ranking: Ranking, method: Method) -> KeyResult:
    results = ranking.results
    note = name_statistic(results)
    if ranking.condition:
        note += f" with {name_point(ranking.condition, results.unit, results.axis_names)}"
    if attack := _name_worst_attack(results, method):
        note += f", at worst with {attack}"
    return _label_ties(results, [method.worst], _name_method(method), note)


def _label_threshold(worst: ThresholdResult, case_count: int) -> KeyResult:
    verb, count = ("held", worst.held) if worst.broken is None else ("broke", worst.broken)
    size = f" of {worst.hospitals}" if worst.hospitals else ""
    cases = f", in the worst of {case_count} decided cases" if case_count > 1 else ""
    label = f"{capitalise(find_measure(worst.of).heading)} {verb} with"
    return label, f"{count}{size}", f"faulty {worst.unit}s{_hint_at_fewer(worst)}{cases}"


def _label_extremes(results: StudyFacts) -> Iterator[KeyResult]:
    asked = results.cells
    cells = [cell for cell in asked if cell.estimate.value is not None]
    cells.sort(key=lambda cell: cell.estimate.value or 0)
    label = capitalise(name_statistic(results))
    highest = "highest finite" if _has_infinite_estimate(results) else "highest"
    for end, cell in zip(("lowest", highest), cells[:1] + cells[-1:], strict=False):
        tied = _find_ties(results, cell, asked)
        if len(tied) == len(cells):
            yield _label_ties(results, tied, label, f"in {plural(len(cells), 'cell')}")
            return
        yield _label_ties(results, tied, label, f"{end}, with {_name_cells(tied, asked)}")


def _has_infinite_estimate(results: StudyFacts) -> bool:
    """Whether a cell has no estimate because its runs failed, as if they took forever."""
    return any(
        cell.estimate.value is None and find_measure(cell.estimate.of).missing_is_failure
        for cell in results.cells
    )


def _label_ties(results: StudyFacts, tied: list[CellResult], label: str, note: str) -> KeyResult:
    quantity = find_quantity(results.question, tied[0].estimate.of)
    (low, high), *others = {(cell.estimate.low, cell.estimate.high) for cell in tied}
    if not others and (low, high) != (None, None):
        note += f"; CI {format_interval(low, high, quantity)}"
    return label, format_value(tied[0].estimate.value, quantity), note


def _describe_rankings(results: StudyFacts, rankings: Sequence[Ranking]) -> str:
    """Name the best method under each condition; conditions with the same finding share it."""
    by_finding: dict[str, list[Ranking]] = {}
    for ranking in rankings:
        by_finding.setdefault(_name_best(ranking), []).append(ranking)
    axes = list(rankings[0].condition)
    if not axes:
        return next(iter(by_finding))

    # Some conditions may have no ranking, so a sentence is placed among all of them.
    points = [{axis: cell.axes[axis] for axis in axes} for cell in results.cells]
    conditions = list({repr(point): point for point in points}.values())
    sentences = []
    for finding, alike in list(by_finding.items())[:NAMED_MAX]:
        if len(alike) == 1:
            place = name_point(alike[0].condition, among=results.axis_names)
        else:
            place = name_ties([ranking.condition for ranking in alike], conditions)
        opening = f"With {place}" if place else "In every setting"
        sentences.append(f"{opening}: {finding[0].lower()}{finding[1:]}")
    if unnamed := sum(map(len, list(by_finding.values())[NAMED_MAX:])):
        sentences.append(f"The table has {plural(unnamed, 'more setting')}.")
    return " ".join(sentences)


def _name_best(ranking: Ranking) -> str:
    results = ranking.results
    methods = ranking.methods
    best = methods[0]
    if ranking.condition:
        # In the order of the study, equal findings under several conditions read alike.
        methods = sorted(methods, key=lambda method: min(cell.id for cell in method.cells))
    winners = {method.worst.id: find_winner(method, ranking) for method in methods}
    beaten = [method for method in methods if winners[method.worst.id]]
    ending = _state_generalisation(ranking, beaten)
    did_best = "did best under its worst attack" if find_attack_axes(results) else "did best"
    if len(beaten) == len(methods) - 1:
        return f"Of {len(methods)} methods, {_name_method(best)} {did_best}{ending}"

    tied = [each for each in methods if each not in beaten]
    doubt = f"The runs cannot tell which of {_list_methods(tied)} {did_best}."
    if are_identical(results, *(method.cells for method in tied)):
        doubt = f"With every seed, {_list_methods(tied)} gave identical scores."
    defeats = []
    for winner in tied:
        if losers := [method for method in beaten if winners[method.worst.id] is winner]:
            equals = [method for method in tied if method.estimates == winner.estimates]
            verb = "beat" if equals[1:] else "beats"
            defeats.append(f"that {_list_methods(equals)} {verb} {_list_methods(losers)}")
    return f"{doubt} They do show {', and '.join(defeats)}{ending}" if defeats else doubt


def _state_generalisation(ranking: Ranking, beaten: Sequence[Method]) -> str:
    """Finish the sentence on beaten methods, saying whether it generalises to other patients."""
    results = ranking.results
    cell = ranking.methods[0].worst
    measure = find_measure(cell.estimate.of)
    patients = cell.sets.get(measure.measured_on or "")
    if results.beaten_by is None or patients is None or patients["origin"] == "generated":
        return "."
    others = "other patients"
    beaten_in_general = [
        method for method in beaten if method.worst.id in (results.outranked or ())
    ]
    if patients["origin"] == "given":
        others = "other test patients"
        if not measure.has_jackknife:
            return " on these patients. The intervals cover no others."
    if not beaten_in_general:
        return f" on these patients. That is not shown for {others}."
    if len(beaten_in_general) < len(beaten):
        losers = _list_methods(beaten_in_general)
        return f" on these patients. For {others}, only the defeat of {losers} is shown."
    return f" on these patients. That carries over to {others}."


def _name_method(method: Method) -> str:
    return name_method(method.axes, among=method.worst.axes)


def _list_methods(methods: Sequence[Method]) -> str:
    names = [_name_method(method) for method in methods]
    return join_names(names) if len(names) <= NAMED_MAX else abbreviate_names(names, NAMED_MAX)


def _name_worst_attack(results: StudyFacts, method: Method) -> str:
    worst = _find_ties(results, method.worst, method.cells)
    if len(worst) == len(method.cells) > 1:
        return "every attack"
    return _name_cells(worst, method.cells)


def _describe_leaders(results: StudyFacts, leaders: Sequence[Method]) -> str:
    scores = []
    for method in leaders:
        worst = _find_ties(results, method.worst, method.cells)
        attack = _name_worst_attack(results, method)
        score = f"{_format_ties(results, worst)} for {_name_method(method)}"
        scores.append(f"{score} with {attack}" if attack else score)
    return f"The {name_statistic(results)} is {', and '.join(scores)}."


def _find_ties(
    results: StudyFacts, cell: CellResult, cells: Sequence[CellResult]
) -> list[CellResult]:
    """The cells whose estimate is printed like that of `cell`."""
    quantity = find_quantity(results.question, cell.estimate.of)
    text = format_value(cell.estimate.value, quantity)
    return [each for each in cells if format_value(each.estimate.value, quantity) == text]


def _format_ties(results: StudyFacts, tied: Sequence[CellResult]) -> str:
    """The estimate of some equal cells, with its interval if they share that too."""
    quantity = find_quantity(results.question, tied[0].estimate.of)
    texts = {format_estimate(each.estimate.numbers, quantity) for each in tied}
    return texts.pop() if len(texts) == 1 else format_value(tied[0].estimate.value, quantity)


def _name_cells(tied: Sequence[CellResult], cells: Sequence[CellResult]) -> str:
    return name_ties([each.axes for each in tied], [cell.axes for cell in cells], tied[0].unit)


def _describe_thresholds(results: StudyFacts, *, is_short: bool, omits_numbers: bool) -> str:
    by_property: dict[str, list[ThresholdResult]] = {}
    for threshold in results.thresholds:
        by_property.setdefault(find_measure(threshold.of).heading, []).append(threshold)
    compared = [each for each in results.thresholds if each.agrees is not None]
    theory = _describe_theory(compared)
    have_shares = all(_is_located(each) and each.hospitals for each in results.thresholds)
    if is_short and len(by_property) > 1 and have_shares:
        worst = _describe_worst_shares(by_property, results.unit)
        return f"{worst}; {theory}." if compared else f"{worst}."
    sentences = [
        f"{name} {_describe_property(cases)}"
        for name, cases in by_property.items()
        if not (omits_numbers and len(cases) == 1 and _is_located(cases[0]))
    ]
    if not is_short and any(each.provisional for each in results.thresholds):
        sentences.append("more runs may still find a failure with fewer faults")
    if compared:
        sentences.append(theory)
    return " ".join(f"{capitalise(sentence)}." for sentence in sentences)


def _describe_theory(compared: Sequence[ThresholdResult]) -> str:
    agreeing = [threshold for threshold in compared if threshold.agrees]
    words = f"theory agrees with {len(agreeing)} of {plural(len(compared), 'threshold')}"
    is_open = any(threshold.has_untried_numbers for threshold in agreeing)
    return f"{words}, but some numbers of faults were not tried" if is_open else words


def _describe_worst_shares(by_property: Mapping[str, Sequence[ThresholdResult]], unit: str) -> str:
    shares = {name: min(map(_breaking_share, each)) for name, each in by_property.items()}
    broken = [f"{percent_of_one(s, 0)} for {name}" for name, s in shares.items() if s < inf]
    if not broken:
        return f"No invariant broke with the numbers of faulty {unit}s that were tried"
    words = f"The smallest share of faulty {unit}s that caused a failure is {join_names(broken)}"
    unbroken = [name for name, share in shares.items() if share == inf]
    return f"{words}; {join_names(unbroken)} did not break" if unbroken else words


def _is_located(threshold: ThresholdResult) -> bool:
    return threshold.decided and not _is_untried(threshold)


def _is_untried(threshold: ThresholdResult) -> bool:
    """Whether no run had a faulty hospital, as when another attack has ended the search."""
    return threshold.decided and threshold.broken is None and not threshold.held


def _describe_property(thresholds: Sequence[ThresholdResult]) -> str:
    """The lowest and the highest threshold of one property, by their shares of the hospitals."""
    located = list(filter(_is_located, thresholds))
    cases = {1: "", 2: ", in both cases"}.get(len(thresholds), f", in all {len(thresholds)} cases")
    untried = sum(map(_is_untried, thresholds))
    if untried == len(thresholds):
        return f"was not tried with any faulty {thresholds[0].unit}"
    if not located:
        return f"has an undecided threshold{cases}"
    shares = sorted(set(map(_breaking_share, located)))
    worst, best = ([e for e in located if _breaking_share(e) == shares[at]] for at in (0, -1))
    if len(worst) == len(thresholds):
        return _describe_equal_breaks(worst) + cases
    words = _place_breaks(worst, thresholds)
    if len(shares) > 1:
        words = f"at worst {words}, and at best {_place_breaks(best, thresholds)}"
    if undecided := len(thresholds) - len(located) - untried:
        words += f"; it is undecided in {plural(undecided, 'case')}"
    return f"{words}; it was not tried in {plural(untried, 'case')}" if untried else words


def _place_breaks(tied: Sequence[ThresholdResult], thresholds: Sequence[ThresholdResult]) -> str:
    """Describe some equal thresholds, and say where they are among all."""
    if len(set(map(_describe_break, tied))) == 1:  # those words name the size already
        thresholds = [
            threshold for threshold in thresholds if threshold.hospitals == tied[0].hospitals
        ]
    place = name_ties([each.axes for each in tied], [threshold.axes for threshold in thresholds])
    words = _describe_equal_breaks(tied)
    return f"{words} for {place}" if place else words


def _describe_equal_breaks(tied: Sequence[ThresholdResult]) -> str:
    if len(set(map(_describe_break, tied))) == 1:
        return _describe_break(tied[0])
    if tied[0].broken is None:
        return "did not break with the numbers that were tried"
    return (
        f"breaks with {percent_of_one(_breaking_share(tied[0]), 0)} of the {tied[0].unit}s faulty"
    )


def _describe_break(threshold: ThresholdResult) -> str:
    faulty = f"faulty {threshold.unit}"
    size = f" of {threshold.hospitals}" if threshold.hospitals else ""
    if threshold.broken is None:
        return f"did not break with up to {plural(threshold.held or 0, faulty)}{size}"
    if threshold.hospitals:
        size += f" ({percent_of_one(threshold.broken / threshold.hospitals, 0)})"
    return f"breaks with {plural(threshold.broken, faulty)}{size}{_hint_at_fewer(threshold)}"


def _hint_at_fewer(threshold: ThresholdResult) -> str:
    has_gap = threshold.broken is not None and threshold.has_untried_numbers
    return ", and perhaps with fewer" if has_gap else ""


def _breaking_share(threshold: ThresholdResult) -> float:
    if threshold.broken is None:
        return inf
    return threshold.broken / (threshold.hospitals or 1)


def _describe_first_failures(results: StudyFacts) -> str:
    """Say for each property with how few faulty hospitals a run failed."""
    by_property: dict[str, list[FirstFailure]] = {}
    for first in list_first_failures(results):
        by_property.setdefault(first.cell.estimate.of, []).append(first)

    sentences = []
    for of, firsts in by_property.items():
        failure = name_failure(of) or f"violation of {find_measure(of).heading}"
        cells = [first.cell for first in firsts if first.has_failed]
        if not cells:
            sentences.append(f"No run had a {failure}.")
            continue

        counts = sorted({cell.faulty_count for cell in cells})
        faulty = plural(counts[-1], f"faulty {results.unit}")
        if counts[1:]:
            faulty = f"{counts[0]} to {faulty}"
        size, *others = {cell.hospitals for cell in cells}
        if size and not others and results.unit == "hospital":
            faulty += f" of {size}"
        if unfailed_count := len(firsts) - len(cells):
            faulty += f"; {plural(unfailed_count, 'setting')} had none"
        sentences.append(f"The first {failure} came with {faulty}.")
    return " ".join(sentences)


def _describe_estimates(results: StudyFacts, *, omits_numbers: bool) -> str:
    asked = results.cells
    cells = [cell for cell in asked if cell.estimate.value is not None]
    if not cells:
        return ""

    cells.sort(key=lambda cell: cell.estimate.value or 0)
    subject = f"The {name_statistic(results)}"
    missing = len(asked) - len(cells)
    rest = f" There is no finite estimate in {plural(missing, 'cell')}." if missing else ""
    lowest, highest = (_find_ties(results, cell, asked) for cell in (cells[0], cells[-1]))
    low, high = (_format_ties(results, tied) for tied in (lowest, highest))
    reliable = _find_reliable_best(results, cells)
    if omits_numbers and not reliable:
        return rest.lstrip()

    if len(lowest) == len(cells):
        where = f" in {plural(len(cells), 'cell')}" if len(asked) > 1 else ""
        return f"{subject} is {low}{where}.{rest}"
    if reliable:
        return (
            f"Of the cells with the fewest failures, the {name_statistic(results)} is best "
            f"with {_name_cells(reliable, asked)}: {_format_ties(results, reliable)}.{rest}"
        )
    has_intervals = None not in (cells[0].estimate.high, cells[-1].estimate.low)
    # The order may be noise, unless paired runs tell more than these two intervals.
    if has_intervals and not (results.question.against or _are_apart(cells[0], cells[-1])):
        return f"{subject} ranges from {low} to {high}; these intervals overlap.{rest}"
    opening = "Among finite estimates, it" if _has_infinite_estimate(results) else "It"
    return (
        f"{subject} is lowest with {_name_cells(lowest, asked)}: {low}. "
        f"{opening} is highest with {_name_cells(highest, asked)}: {high}.{rest}"
    )


def _find_reliable_best(results: StudyFacts, ascending: Sequence[CellResult]) -> list[CellResult]:
    """The best cells of those that fail least; empty unless one that fails more looks better."""
    better = find_measure(ascending[0].estimate.of).better
    ranked = ascending if better == "lower" else ascending[::-1]
    fewest = min(map(compute_failed_share, ranked))
    if better is None or compute_failed_share(ranked[0]) == fewest:
        return []
    reliable = [cell for cell in ranked if compute_failed_share(cell) == fewest]
    return _find_ties(results, reliable[0], reliable)
