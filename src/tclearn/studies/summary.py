"""The summary of a study, from its cells alone: without times, engine or directory."""

import json

from .comparisons import Comparisons
from .estimates import Rows, cell_result
from .family import Cell
from .findings import judge_expectations
from .guarantees import Breach, find_breaches, report_breaches
from .plan import StudyPlan
from .results_schema import AxisValues, CellResult, QuestionAsked, StudyFacts, ThresholdResult
from .store import StudyDirectory
from .thresholds import ProbeCounts, count_probe, threshold_result


def _read_rows(directory: StudyDirectory, cell: Cell, identity: str) -> Rows | None:
    lines = directory.done(cell, identity)
    return None if lines is None else [json.loads(line) for line in lines]


def summarise(plan: StudyPlan, directory: StudyDirectory, identity: str) -> StudyFacts:
    """Return what ``results.json`` says.

    Raises:
        StoreError: A cell cannot be read.
    """
    cells: list[CellResult] = []
    thresholds: list[ThresholdResult] = []
    breached: list[Breach] = []
    planned = [] if plan.searches else [cell for each in plan.families for cell in each.cells()]
    compared = Comparisons(planned, lambda cell: _read_rows(directory, cell, identity) or ())
    for family in plan.families:
        probes: dict[int, ProbeCounts] = {}
        for cell in family.cells():
            rows = _read_rows(directory, cell, identity)
            if rows is None:
                continue
            cells.append(cell_result(cell, family, rows, compared.reference(cell)))
            breached += find_breaches(cell, rows)
            if plan.searches:
                probes[cell.task.faulty] = count_probe(cell, rows)
        if plan.searches:
            thresholds.append(threshold_result(family, probes))
    question = _describe_question(plan)
    measured = StudyFacts(
        study=plan.study.name,
        description=plan.study.description,
        fidelity=plan.study.fidelity,
        seed=plan.study.seed,
        as_expected=True,
        expectations=[],
        question=question,
        worst=[] if question.worst_over is None else compared.worst(question.worst_over),
        axes=[AxisValues(name=name, values=list(values)) for name, values in plan.axes],
        cells=cells,
        thresholds=thresholds,
    )
    expectations = [
        *judge_expectations(plan.study.expect, measured, compared.paired),
        *report_breaches(breached),
    ]
    as_expected = all(each.met for each in expectations)
    return measured.model_copy(update={"expectations": expectations, "as_expected": as_expected})


def _describe_question(plan: StudyPlan) -> QuestionAsked:
    question = plan.families[0].question
    return QuestionAsked(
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
