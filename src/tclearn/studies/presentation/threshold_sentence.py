"""Says in one sentence how many faulty hospitals each failure takes."""

from collections.abc import Iterator, Sequence
from itertools import takewhile
from typing import NamedTuple

from tclearn.formatting.humanize import join_names, percent_of_one, plural

from ..results_schema import CellResult, StudyFacts
from ..wording.captions import capitalise, name_harm
from .fewest import has_failure_curves


class _Case(NamedTuple):
    """The numbers of faulty hospitals between which a failure begins, in one setting."""

    failure: str
    cells: Sequence[CellResult]
    hospitals: int | None
    held: int | None
    broken: int | None
    decided: bool = True
    tolerates_failures: bool = False


def describe_needed_hospitals(results: StudyFacts) -> str:
    """Return clauses such as "A fork takes 4 of 6 hospitals"; empty if attackers do not vary."""
    by_failure: dict[str, list[_Case]] = {}
    for case in _list_cases(results):
        by_failure.setdefault(case.failure, []).append(case)
    clauses = [_state_need(cases, results.unit) for cases in by_failure.values()]
    shares = (
        {case.broken / (case.hospitals or 1) for case in cases if case.broken is not None}
        for cases in by_failure.values()
    )
    opening = (
        "depending on the setting, "
        if any(len(failure_shares) > 1 for failure_shares in shares)
        else ""
    )
    return capitalise(opening + join_names(clauses)) if clauses else ""


def _list_cases(results: StudyFacts) -> Iterator[_Case]:
    for threshold in results.thresholds:
        cells = [cell for cell in results.cells if cell.setting == threshold.axes]
        failure = name_harm(threshold.of, cells)
        held, broken = threshold.interval
        is_rare = bool(threshold.tolerated_failures)
        yield _Case(failure, cells, threshold.hospitals, held, broken, threshold.decided, is_rare)
    for cells in results.families if has_failure_curves(results) else ():
        passed = list(takewhile(lambda cell: not cell.count_failures(cell.estimate.of), cells))
        held = passed[-1].faulty_count if passed else None
        broken = cells[len(passed)].faulty_count if len(passed) < len(cells) else None
        # Unlike a threshold, a cell does not record the total number of groups.
        total = cells[0].hospitals if results.unit == "hospital" else None
        yield _Case(name_harm(cells[0].estimate.of, cells), cells, total, held, broken)


def _state_need(cases: Sequence[_Case], unit: str) -> str:
    """Say how many faulty hospitals cause one kind of failure, over all settings.

    The sentence also counts the settings that gave no number.
    """
    failure = cases[0].failure
    decided = [case for case in cases if case.decided]
    failed = [case for case in decided if case.broken is not None]
    unfailed = [case for case in decided if case.broken is None and case.held]
    is_rare = any(case.tolerates_failures for case in unfailed)
    exceptions = {
        "rare enough" if is_rare else "none occurred": len(unfailed) if failed else 0,
        "undecided": len(cases) - len(decided),
        "not tried": len(decided) - len(failed) - len(unfailed),
    }
    kinds = dict.fromkeys(kind for case in cases for cell in case.cells for kind in cell.fault)
    tried = f" with the {' or '.join(kinds)} fault" if kinds else ""
    if failed:
        # The study may have skipped numbers below the first that failed.
        has_gap = any(
            (case.broken or 0) > (0 if case.held is None else case.held + 1) for case in failed
        )
        amount = _write_amount([(case.broken or 0, case.hospitals) for case in failed], unit)
        words = f"a {failure} takes {'at most ' if has_gap else ''}{amount}"
    elif unfailed:
        fewest = min((case.held or 0, case.hospitals or 0) for case in unfailed)
        outcome = f"a {failure} was rare enough" if is_rare else f"no {failure} occurred"
        words = f"{outcome} with up to {_write_amount([fewest], unit)} faulty"
    elif exceptions["undecided"]:
        words = f"it is undecided how many {unit}s it takes to cause a {failure}"
        exceptions.clear()
    else:
        return f"a {failure} was not tried with any faulty {unit}"
    remarks = [f"{what} in {plural(count, 'case')}" for what, count in exceptions.items() if count]
    if fewer := [
        (needed, case.hospitals)
        for case in cases
        for cell in case.cells[:1]
        if (needed := cell.theory_fewest) is not None
        and needed < ((case.held or 0) + 1 if case.broken is None else case.broken)
    ]:
        remarks.append(f"in theory, the worst attack needs only {_write_amount(fewer, unit)}")
    return f"{words}{tried} ({'; '.join(remarks)})" if remarks else words + tried


def _write_amount(counts: Sequence[tuple[int, int | None]], unit: str) -> str:
    """Format (faulty, total) pairs as a range of numbers, or of shares if the totals differ."""
    size, *other_sizes = sizes = {size for _, size in counts}
    if other_sizes and all(sizes):
        shares = sorted(count / (total or 1) for count, total in counts)
        ends = [percent_of_one(share, 0) for share in (shares[0], shares[-1])]
        return f"{' to '.join(dict.fromkeys(ends))} of the {unit}s"
    numbers = sorted(count for count, _ in counts)
    amount = " to ".join(map(str, dict.fromkeys((numbers[0], numbers[-1]))))
    if size and not other_sizes:
        return f"{amount} of {plural(size, unit)}"
    return f"{amount} {unit}{'' if amount == '1' else 's'}"
