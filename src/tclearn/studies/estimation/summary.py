"""The summary of a study, from its cells alone: without times, engine or directory."""

import json
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from functools import partial

from tclearn.formatting.humanize import plural

from ..definition.family import Cell
from ..definition.plan import StudyPlan
from ..execution.task import Task
from ..faults.idle_faults import describe_idle
from ..faults.placement import target_groups
from ..measures import MEASURES, UNTIMELY
from ..presentation.captions import name_ties
from ..results_schema import AxisValues, CellResult, QuestionAsked, StudyFacts, ThresholdResult
from ..storage.store import StudyDirectory
from .brackets import count_probe, threshold_result
from .comparisons import Comparisons
from .estimates import Rows, cell_result
from .findings import judge_expectations
from .guarantees import Breach, find_breaches, report_breaches
from .identical import digest_results, note_unchanging_axes
from .lower_halts import add_lower_halts
from .margins import group_rivals, margin_result
from .own_properties import PropertyTallies
from .ranking import find_outranked


def _read_rows(directory: StudyDirectory, identity: str, cell: Cell) -> Rows | None:
    lines = directory.done(cell, identity)
    return None if lines is None else [json.loads(line) for line in lines]


def summarise(plan: StudyPlan, directory: StudyDirectory, identity: str) -> StudyFacts:
    """Compute the content of ``results.json`` from the finished cells of a study.

    Raises:
        StoreError: A cell cannot be read.
    """
    return summarise_rows(plan, partial(_read_rows, directory, identity))


def summarise_rows(
    plan: StudyPlan, read_rows: Callable[[Cell], Rows | None], runs_max: int | None = None
) -> StudyFacts:
    """Summarise the cells that have rows; with `runs_max`, as the result of an early pass."""
    cells: list[CellResult] = []
    thresholds: list[ThresholdResult] = []
    breached: list[Breach] = []
    idle: list[str] = []
    first_cells: dict[bytes, str] = {}
    same_as: dict[str, str] = {}
    tallies = PropertyTallies()
    untimely: Counter[str] = Counter()
    planned = [] if plan.searches else [cell for each in plan.families for cell in each.cells()]
    compared = Comparisons(planned, lambda cell: read_rows(cell) or ())
    controls = {each.number: group[0] for group in group_rivals(plan.families) for each in group}
    for family in plan.families:
        probes: dict[int, Rows] = {}
        for cell in family.cells():
            rows = read_rows(cell)
            if rows is None:
                continue
            cells.append(cell_result(cell, family, rows, compared.reference(cell)))
            breached += find_breaches(cell, rows)
            tallies.add(cell, rows)
            digest = digest_results(rows, family.question, plan.study.fidelity)
            first = first_cells.setdefault(digest, cell.id)
            if first != cell.id:
                same_as[cell.id] = first
            if words := describe_idle(rows):
                idle.append(f"{words} of cell {cell.id}")
            untimely.update(str(row[UNTIMELY]) for row in rows if UNTIMELY in row)
            if plan.searches:
                probes[cell.task.faulty] = rows
        if family.question.margin_ppm is not None:
            control = read_rows(controls[family.number].cell(0)) or ()
            thresholds.append(_with_placement(margin_result(family, probes, control), family.task))
        elif plan.searches:
            counts = {each: count_probe(family, probes[each]) for each in probes}
            threshold = threshold_result(family, counts, tentative=runs_max is not None)
            threshold = add_lower_halts(threshold, family.task)
            thresholds.append(_with_placement(threshold, family.task))
    question = _describe_question(plan)
    measured = StudyFacts(
        study=plan.study.name,
        description=plan.study.description,
        fidelity=plan.study.fidelity,
        seed=plan.study.seed,
        as_expected=True,
        expectations=[],
        question=question,
        worst=[]
        if question.worst_over is None or plan.searches
        else compared.worst(question.worst_over),
        axes=[AxisValues(name=name, values=list(values)) for name, values in plan.axes],
        cells=cells,
        thresholds=thresholds,
        fault_axes=[axis.name for axis in plan.file.axes if axis.sets_only_faults],
    )
    if (outranked := find_outranked(measured, compared)) is not None:
        measured = measured.model_copy(update={"outranked": outranked})
    if same_as:
        measured = measured.model_copy(update={"same_as": same_as})
    if plan.left_out:
        measured = measured.model_copy(update={"left_out": list(plan.left_out)})
    notes = [*plan.notes, *note_unchanging_axes(measured)]
    notes += [*tallies.notes(), *_note_idle(idle), *_describe_full_runs(untimely)]
    notes += _note_untrained(measured)
    if notes:
        measured = measured.model_copy(update={"notes": notes})
    if runs_max is not None:
        measured = _mark_provisional(measured, runs_max)
    expectations = [
        each
        if each.met or each.skipped or runs_max is None
        else each.model_copy(update={"undecided": True})
        for each in judge_expectations(plan.study.expect, measured, compared.paired)
    ]
    expectations += (*report_breaches(breached), *tallies.expectations())
    as_expected = all(each.met for each in expectations if not each.skipped)
    return measured.model_copy(update={"expectations": expectations, "as_expected": as_expected})


def _with_placement(threshold: ThresholdResult, task: Task) -> ThresholdResult:
    """Record which hospitals or groups were faulty."""
    if task.finds_own_hospitals:
        return threshold
    placement = list(task.placement) if isinstance(task.placement, tuple) else task.placement
    targets_groups = task.by is not None and placement == "targeted"
    if targets_groups and target_groups(task.scenario, task.by, task.purpose) is None:
        placement = "largest"
    return threshold.model_copy(update={"placement": placement, "by": task.by})


def _describe_full_runs(counts: Counter[str]) -> list[str]:
    """Say for each setting how many replications needed more than the fidelity `learning`."""
    return [
        f"{plural(count, 'replication')} took a full run instead of the fidelity 'learning', "
        f"because time may run out with this {setting}"
        for setting, count in sorted(counts.items())
    ]


def _note_idle(cells: Sequence[str]) -> Iterator[str]:
    """Yield one note for the cells with idle faults, each of which is given in words."""
    if cells:
        others = f", and in runs of {plural(len(cells) - 1, 'more cell')}" if cells[1:] else ""
        remedy = "try more rounds, or another faulty.placement"
        yield f"Not every fault was tested: {cells[0]}{others}; {remedy}"


def _note_untrained(results: StudyFacts) -> Iterator[str]:
    """Yield one note for the cells whose scores are those of the first model."""
    scored = [cell for cell in results.cells if MEASURES[cell.estimate.of].measured_on]
    untrained = [cell.axes for cell in scored if cell.measures.get("accepted", {}).get("max") == 0]
    if untrained:
        place = name_ties(untrained, [cell.axes for cell in results.cells], results.unit)
        where = f" with {place}" if place else ""
        yield f"No model was accepted{where}; those scores are the first model's"


def _mark_provisional(facts: StudyFacts, runs_max: int) -> StudyFacts:
    mark = {"provisional": f"at most {plural(runs_max, 'run')} with each number so far"}
    thresholds = [each.model_copy(update=mark) for each in facts.thresholds]
    return facts.model_copy(update={**mark, "thresholds": thresholds})


def _describe_question(plan: StudyPlan) -> QuestionAsked:
    question = plan.families[0].question
    asked = QuestionAsked(
        kind=question.kind,
        of=question.of if len({each.question.of for each in plan.families}) == 1 else None,
        status=question.status,
        quantile=question.quantile,
        level=question.level,
        confidence=question.confidence,
        interval=question.method,
        search=question.search,
        against=dict(question.against),
        worst_over=question.worst_over,
    )
    if question.margin_ppm is None:
        return asked
    return asked.model_copy(update={"margin": question.margin_ppm / 1e6})
