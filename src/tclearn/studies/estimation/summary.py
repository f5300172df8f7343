"""Computes a study's results from the rows of its cells alone.

The results do not depend on wall-clock times, the execution engine or the output directory.
"""

import json
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from functools import partial

from tclearn.formatting.humanize import plural

from ..definition.family import Cell, Question, group_rivals
from ..definition.fidelity import list_expected
from ..definition.plan import StudyPlan
from ..faults.idle_faults import describe_idle, find_idle_kinds
from ..faults.sizes import count_seeds_for_sizes, had_equal_sizes
from ..measures import FAILURES, UNTIMELY, find_measure
from ..measures.custom import fill_custom
from ..measures.rows import FAILED_BASELINES
from ..results_schema import (
    AxisValues,
    CellResult,
    QuestionAsked,
    StudyFacts,
    ThresholdResult,
    merge_questions,
)
from ..storage.store import StudyDirectory
from ..wording.captions import name_ties
from .brackets import count_probe, threshold_result
from .circumstances import add_circumstances, add_placement
from .comparisons import Comparisons
from .deciding_notes import DecidingNotes
from .defeats import add_defeats
from .estimates import Rows, cell_result, compare_columns
from .findings import judge_claims
from .guarantees import Breach, find_breaches, report_breaches
from .identical import digest_results, note_unchanging_axes
from .lower_halts import add_lower_halts
from .margins import margin_result
from .own_properties import PropertyTallies
from .ranking import find_condition_axes
from .unlike_scores import CellMetrics


def _read_rows(directory: StudyDirectory, identity: str, cell: Cell) -> Rows | None:
    lines = directory.read_cell(cell, identity)
    return None if lines is None else [json.loads(line) for line in lines]


def _fill_custom_metrics(
    plan: StudyPlan, read_rows: Callable[[Cell], Rows | None]
) -> Callable[[Cell], Rows | None]:
    """Wrap `read_rows` so that every row has a key for each custom metric that the study names.

    Any cell may be the reference of another, so all need the same keys.
    """
    asked = dict.fromkeys(name for family in plan.families for name in family.question.metrics)
    asked |= dict.fromkeys(FAILURES.get(of, of) for of in list_expected(plan.study))
    return lambda cell: (rows := read_rows(cell)) and fill_custom(rows, asked)


def summarise(plan: StudyPlan, directory: StudyDirectory, identity: str) -> StudyFacts:
    """Compute the content of ``results.json`` from the finished cells of a study.

    Raises:
        StoreError: A cell cannot be read.
    """
    return summarise_rows(plan, partial(_read_rows, directory, identity))


def summarise_rows(
    plan: StudyPlan, read_rows: Callable[[Cell], Rows | None], runs_max: int | None = None
) -> StudyFacts:
    """Summarise the cells that have rows.

    A threshold study may run in passes with more and more replications. `runs_max` is the limit of
    such an early pass, whose results are marked as provisional.
    """
    if plan.study.measure is not None:
        read_rows = _fill_custom_metrics(plan, read_rows)
    cells: list[CellResult] = []
    thresholds: list[ThresholdResult] = []
    breaches: list[Breach] = []
    idle_remarks: list[str] = []
    idle_kinds: set[str] = set()
    first_cells: dict[bytes, str] = {}
    same_as: dict[str, str] = {}
    failures: list[str] = []
    metrics = CellMetrics()
    tallies = PropertyTallies()
    deciding = DecidingNotes()
    full_run_counts: Counter[str] = Counter()
    planned_cells = (
        [] if plan.searches else [cell for family in plan.families for cell in family.cells()]
    )
    comparisons = Comparisons(planned_cells, lambda cell: read_rows(cell) or ())
    controls = {
        family.number: group[0] for group in group_rivals(plan.families) for family in group
    }

    questions = [_describe_question(family.question) for family in plan.families]
    question = merge_questions(questions)

    # A search leaves out most numbers of faulty hospitals, so a cell may have no rows.
    for family, asked in zip(plan.families, questions, strict=True):
        is_own_question = asked != question.model_copy(update={"of": asked.of})
        probes: dict[int, Rows] = {}
        for cell in family.cells():
            rows = read_rows(cell)
            if rows is None:
                continue
            metrics.add(cell, rows)
            reference_id = plan.references.get(cell.id)
            read_reference = partial(comparisons.read_reference, cell, rows, reference_id)
            result = cell_result(cell, family, rows, read_reference(cell.question.of))
            if columns := compare_columns(cell, rows, read_reference):
                result = result.model_copy(update={"columns": columns})
            result = add_circumstances(result, cell)
            cells.append(
                result.model_copy(update={"question": asked}) if is_own_question else result
            )
            breaches += find_breaches(cell, rows)
            tallies.add(cell, rows)
            deciding.add(cell, rows)
            digest = digest_results(rows, family.question, plan.study.fidelity)
            first_id = first_cells.setdefault(digest, cell.id)
            if first_id != cell.id:
                same_as[cell.id] = first_id
            if remark := describe_idle(rows):
                idle_remarks.append(f"{remark} of cell {cell.id}")
                idle_kinds |= find_idle_kinds(rows)
            full_run_counts.update(str(row[UNTIMELY]) for row in rows if UNTIMELY in row)
            failures += [str(row[FAILED_BASELINES]) for row in rows if FAILED_BASELINES in row]
            if plan.searches:
                probes[cell.task.faulty] = rows

        # A threshold compares the cells of a family, which differ only in how many are faulty.
        if family.question.margin_ppm is not None:
            control = read_rows(controls[family.number].cell(0)) or ()
            thresholds.append(add_placement(margin_result(family, probes, control), family.task))
        elif plan.searches:
            counts = {faulty: count_probe(family, probes[faulty]) for faulty in probes}
            threshold = threshold_result(family, counts, tentative=runs_max is not None)
            threshold = add_lower_halts(threshold, family.task)
            thresholds.append(add_placement(threshold, family.task))

    # Rankings, notes and expectations read the facts, so they are added to them afterwards.
    worst_cells = []
    if question.worst_over is not None and not plan.searches:
        worst_cells = comparisons.worst(question.worst_over)
    facts = StudyFacts(
        study=plan.study.name,
        description=plan.study.description,
        fidelity=plan.study.fidelity,
        seed=plan.study.seed,
        as_expected=True,
        expectations=[],
        question=question,
        worst=worst_cells,
        axes=[AxisValues(name=name, values=list(values)) for name, values in plan.axes],
        cells=cells,
        thresholds=thresholds,
        fault_axes=[axis.name for axis in plan.file.axes if axis.sets_only_faults],
        undecided=[],
    )
    if plan.kind == "mean":
        facts = facts.model_copy(
            update={"condition_axes": find_condition_axes(facts, planned_cells)}
        )
    facts = add_defeats(facts, comparisons)
    if same_as:
        facts = facts.model_copy(update={"same_as": same_as})
    if plan.left_out:
        facts = facts.model_copy(update={"left_out": list(plan.left_out)})
    notes = [*plan.notes, *note_unchanging_axes(facts)]
    notes += [*tallies.notes(), *_note_idle(idle_remarks, idle_kinds, plan)]
    notes += [*_describe_full_runs(full_run_counts), *_note_untrained(facts), *metrics.notes()]
    notes += [*deciding.notes(facts), *_note_random_poisoners(facts, plan, comparisons)]
    notes += _note_uncharged_code(plan)
    if failures:
        notes.append(f"baselines are missing in {len(failures)} of the runs; first, {failures[0]}")
    if notes:
        facts = facts.model_copy(update={"notes": notes})
    if runs_max is not None:
        facts = _mark_provisional(facts, runs_max)

    # Later passes may still change the result, so an early pass refutes no expectation.
    expectations = [
        outcome
        if outcome.met or outcome.skipped or runs_max is None
        else outcome.model_copy(update={"undecided": True})
        for outcome in judge_claims(
            metrics.reject_mixed_metrics(plan.claims), facts, comparisons.paired
        )
    ]
    expectations += (*report_breaches(breaches), *tallies.expectations())
    as_expected = all(outcome.met for outcome in expectations if not outcome.skipped)
    return facts.model_copy(update={"expectations": expectations, "as_expected": as_expected})


def _describe_full_runs(counts: Counter[str]) -> list[str]:
    """Say for each setting how many replications needed more than the `learning` fidelity."""
    return [
        f"{plural(count, 'replication')} ran at 'full' instead of 'learning' fidelity, "
        f"because time may run out with this {setting}"
        for setting, count in sorted(counts.items())
    ]


def _note_idle(remarks: Sequence[str], kinds: set[str], plan: StudyPlan) -> Iterator[str]:
    """Yield one note on all faults that never acted, from a description for each cell."""
    if remarks:
        others = f", and in runs of {plural(len(remarks) - 1, 'more cell')}" if remarks[1:] else ""
        remedy = "try more rounds, or another faulty.placement"
        if "split" in kinds:  # it takes no placement
            remedy = "try more rounds, or a longer time_limit or protocol.vote_timeout"
        effect = "Not every fault was tested"
        if plan.kind == "rate":
            effect = "The rates include runs with idle faults, and may understate the harm"
        yield f"{effect}: {remarks[0]}{others}; {remedy}"


def _note_random_poisoners(
    results: StudyFacts, plan: StudyPlan, compared: Comparisons
) -> Iterator[str]:
    """Yield one note if a ranking rests on too few seeds for poisoners of random size."""
    if results.outranked is None:
        return
    families = (family for family in plan.families if family.has_random_poisoners)
    run_counts = {cell.id: cell.replications for cell in results.cells}
    for cell in (cell for family in families for cell in family.cells()):
        needed = count_seeds_for_sizes(cell.question.confidence)
        if run_counts.get(cell.id, needed) < needed and not had_equal_sizes(compared.read(cell.id)):
            yield (
                f"The attackers' sizes vary with the seed, so a ranking by fewer than {needed} "
                f"seeds may miss their worst harm; write 'replications: {needed}'"
            )
            return


def _note_uncharged_code(plan: StudyPlan) -> Iterator[str]:
    """Yield one note if a study reports the times of runs with custom rules or scores."""
    has_times = plan.study.fidelity == "full" and plan.kind not in ("rate", "threshold")
    if has_times and any(family.task.scenario.has_custom_rule for family in plan.families):
        yield (
            "Simulated times may favour custom code: a rule is charged no time, and a 'score' one "
            "validation for each update, whatever they compute"
        )


def _note_untrained(results: StudyFacts) -> Iterator[str]:
    """Yield a warning that names the cells in which no model was ever accepted."""
    scored_cells = [cell for cell in results.cells if find_measure(cell.estimate.of).measured_on]
    untrained_axes = [
        cell.axes for cell in scored_cells if cell.measures.get("accepted", {}).get("max") == 0
    ]
    if untrained_axes:
        place = name_ties(untrained_axes, [cell.axes for cell in results.cells], results.unit)
        where = f" with {place}" if place else ""
        yield f"No model was accepted{where}; those scores are the initial model's"


def _mark_provisional(facts: StudyFacts, runs_max: int) -> StudyFacts:
    mark = {"provisional": f"at most {plural(runs_max, 'run')} per number of faults so far"}
    thresholds = [threshold.model_copy(update=mark) for threshold in facts.thresholds]
    return facts.model_copy(update={**mark, "thresholds": thresholds})


def _describe_question(question: Question) -> QuestionAsked:
    description = QuestionAsked(
        kind=question.kind,
        of=question.of,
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
        return description
    return description.model_copy(update={"margin": question.margin_ppm / 1e6})
