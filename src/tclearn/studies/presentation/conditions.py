"""Writes a sentence for each condition that affected a study's answer, such as a time limit."""

from typing import Final, Literal

from tclearn.config.capture import LOT_ONLY
from tclearn.formatting.humanize import abbreviate_names, join_names, plural
from tclearn.simulation.adversaries.reach import FORK_NEEDS_PARTITION
from tclearn.simulation.runs.summary_parts.performance import name_metric

from ..measures import SCORE, find_measure, is_failure
from ..measures.rows import CAUGHT_MEASURES
from ..results_schema import CellResult, StudyFacts
from ..statistics import runs_to_show
from ..wording.captions import NAMED_MAX, name_cases, name_ties
from ..wording.notation import format_level
from ..wording.omissions import describe_failures
from .placements import describe_placements, describe_stranding

_COSTS: Final = frozenset(
    {"latency_us", "first_us", "two_thirds_us", "end_us", "messages", "bytes", "lost", "events"}
)
"""The consensus cost measures, which grow if the candidate and the verdicts are exchanged too."""
_JUDGED: Final = frozenset({"judgement", "accepted_rate"})
"""The measures that follow from the verdicts of honest hospitals."""


def list_conditions(results: StudyFacts) -> tuple[str, ...]:
    """Return the caveats without which the results would mislead, the most serious first."""
    sentences = (
        _state_uncounted_failures(results),
        describe_failures(results),
        _state_unbounded_quantiles(results),
        _state_unjudged(results),
        _state_halted_judgements(results),
        _state_missing_partition(results),
        _state_lasting_partition(results),
        _state_caught_attackers(results),
        _state_ledger(results),
        _state_lot(results),
        _state_level(results),
        _state_margin(results),
        _state_own_faults(results),
        describe_stranding(results),
        describe_placements(results),
        _state_timeouts(results),
        _state_assumed_verdicts(results),
        _state_counted_verdicts(results),
        _state_metrics(results),
        _state_floor(results),
    )
    return tuple(filter(None, sentences))


def _state_uncounted_failures(results: StudyFacts) -> str:
    """Warn if stored rates omit runs that timed out, as those of releases up to 0.10.0 do."""
    count = 0
    for cell in results.cells:
        question = results.question_of(cell)
        estimate = cell.estimate
        if question.asks_for_rate and question.status == "violated":
            counted = round((estimate.value or 0) * cell.replications)
            count += max(0, cell.count_failures(estimate.of) - counted)
    if not count:
        return ""
    return (
        f"The stored rates leave out {plural(count, 'failed run')}, which an earlier release did "
        "not count; rerun the study."
    )


def _state_unbounded_quantiles(results: StudyFacts) -> str:
    """Warn about quantiles with too few runs for an interval.

    The 99 % quantile of a few runs is merely their maximum, which is usually too low.
    """
    needed = 0
    for cell in results.cells:
        question = results.question_of(cell)
        estimate = cell.estimate
        if question.kind != "quantile" or question.quantile is None or question.confidence is None:
            continue
        if estimate.value is not None and estimate.low is None and estimate.high is None:
            # An interval needs a run beyond the quantile on its rarer side too.
            common_share = max(question.quantile, 1 - question.quantile)
            needed = max(needed, runs_to_show(common_share, (1 + question.confidence) / 2))
    if not needed:
        return ""
    return f"The quantiles may be far off: a confidence interval needs {needed} runs with a value."


def _state_unjudged(results: StudyFacts) -> str:
    cells = list(filter(_count_unjudged, results.cells))
    if not cells:
        return ""
    runs = plural(sum(map(_count_unjudged, cells)), "run")
    properties = dict.fromkeys(cell.estimate.of for cell in cells)
    has_failed = any(is_failure(of, "undecided") for of in properties)
    counted = "a failure" if has_failed else "neither held nor violated"
    return f"In {runs}, no correct hospital was left to check; that counts as {counted}."


def _count_unjudged(cell: CellResult) -> int:
    """Count the runs whose property is undecided because no correct hospital was left."""
    # Nothing else leaves these two undecided, and each fidelity has one of them.
    without_correct = max(_count_undecided(cell, of) for of in ("agreement", "containment"))
    return min(without_correct, _count_undecided(cell, cell.estimate.of))


def _count_undecided(cell: CellResult, of: str) -> int:
    return cell.measures.get(of, {}).get("undecided", 0)


def _state_halted_judgements(results: StudyFacts) -> str:
    cells = [cell for cell in results.cells if cell.estimate.of == "judgement"]
    if any(cell.count_missing("messages") for cell in cells):
        return ""  # a search of schedules counts no messages, and leaves judgement unchecked
    halted = sum(_count_undecided(cell, "judgement") - _count_unjudged(cell) for cell in cells)
    if not halted:
        return ""
    failed = plural(sum(cell.count_failures("judgement") for cell in cells), "failed run")
    return f"Of {failed}, {halted} only halted, and made no wrong decision."


def _state_missing_partition(results: StudyFacts) -> str:
    if not any(cell.partition == "missing" for cell in results.cells):
        return ""
    return f"Some runs had enough attackers for a fork, and did not fork: {FORK_NEEDS_PARTITION}."


def _state_lasting_partition(results: StudyFacts) -> str:
    if not any(cell.partition == "lasting" for cell in results.cells):
        return ""
    return (
        "The halts under the split fault come from its partition, which never heals and leaves "
        "one side without a quorum."
    )


def _state_caught_attackers(results: StudyFacts) -> str:
    """Warn if attackers were caught, because one that stays unnoticed may do more harm."""
    of_learning = [cell for cell in results.cells if find_measure(cell.estimate.of).learning]
    cells = [cell for cell in of_learning if _was_caught(cell, "max")]
    if not cells:
        return ""

    runs = "every run" if all(_was_caught(cell, "min") for cell in cells) else "some runs"
    points = [cell.axes for cell in results.cells]
    place = name_ties([cell.axes for cell in cells], points, results.unit)
    where = f" with {place}" if place else ""
    has_forgers = any(cell.measures.get("forged_refused", {}).get("max") for cell in cells)
    fate = "convicted, or its forged proof was rejected" if has_forgers else "convicted"
    return f"In {runs}{where}, an attacker was {fate}; one that stays unnoticed may do more harm."


def _was_caught(cell: CellResult, statistic: Literal["min", "max"]) -> bool:
    """Whether an attacker was caught in every run of a cell (`min`), or in any (`max`)."""
    return any(cell.measures.get(of, {}).get(statistic) for of in CAUGHT_MEASURES)


def _state_ledger(results: StudyFacts) -> str:
    if not any(cell.needs_ledger for cell in results.cells):
        return ""
    return (
        "Where every quorum needs a faulty hospital, a run also halts if it cannot record a "
        "decision, or if the end of the ledger is not accepted; more time rarely helps there."
    )


def _state_lot(results: StudyFacts) -> str:
    # Runs that train have a theory only if their voters are drawn.
    has_theory = any(cell.estimate.theory is not None for cell in results.cells)
    if results.fidelity == "protocol" or not has_theory:
        return ""
    return f"Theory assumes that a lot draws the voters; {LOT_ONLY}."


def _state_level(results: StudyFacts) -> str:
    """Return a caveat on the highest failure rate that a threshold still counted as tolerated."""
    tolerated = [
        (entry, probe) for entry in results.thresholds for probe in entry.tolerated_failures
    ]
    if not tolerated:
        return ""

    threshold, probe = min(tolerated, key=lambda pair: pair[1]["held"] / pair[1]["replications"])
    own_cells = (cell for cell in results.cells if cell.setting == threshold.axes)
    level = next(map(results.question_of, own_cells), results.question).level

    needed = "a given share" if level is None else format_level(level)
    runs = f"{probe['replications'] - probe['held']} of {probe['replications']} runs"
    faulty = plural(probe["faulty"], f"faulty {threshold.unit}")
    place = name_ties([threshold.axes], [other.axes for other in results.thresholds])
    where = f" for {place}" if place else ""
    return (
        f"Faults count as tolerated if more than {needed} of the runs succeed (question.level); "
        f"{runs} failed with {faulty}{where}."
    )


def _state_margin(results: StudyFacts) -> str:
    margins = sorted({asked.margin for asked in results.questions if asked.margin is not None})
    if not (results.thresholds and margins):
        return ""
    drops = " or ".join(f"{100 * margin:g}" for margin in margins)
    unit = "point" if drops == "1" else "points"
    return f"A drop counts if the mean falls by more than {drops} {unit}."


def _state_own_faults(results: StudyFacts) -> str:
    cases = [(cell.axes, _name_own_faults(cell)) for cell in results.cells]
    clauses = name_cases(cases, results.unit)
    if not clauses:
        return ""
    if len(clauses) > 2:
        kinds = dict.fromkeys(kind for cell in results.cells for kind in cell.own_faults)
        clauses = [f"{join_names(list(kinds))}, depending on the cell"]
    return (
        f"The numbers of faulty {results.unit}s do not include the scenario's own faults: "
        f"{'; '.join(clauses)}."
    )


def _name_own_faults(cell: CellResult) -> str:
    return " and ".join(
        f"{kind} ({abbreviate_names(hospitals, NAMED_MAX)})" if hospitals else kind
        for kind, hospitals in cell.own_faults.items()
    )


def _state_timeouts(results: StudyFacts) -> str:
    properties = {
        cell.estimate.of for cell in results.cells if cell.timed_out and not cell.needs_ledger
    }
    if not properties:
        return ""
    cells = [cell for cell in results.cells if cell.estimate.of in properties]
    timed_out = sum(cell.timed_out for cell in cells if not cell.needs_ledger)
    failed = sum(cell.count_failures(cell.estimate.of) for cell in cells)
    failure = "halt" if properties == {"termination"} else "failure"
    if timed_out == failed:
        return f"A {failure} here means no decision within the time limit."
    return f"In {timed_out} of {plural(failed, failure)}, the time limit came before a decision."


def _state_assumed_verdicts(results: StudyFacts) -> str:
    # Only the cells with attackers have poison, so the last one speaks for its family.
    judged = [cells[-1] for cells in results.families if cells[-1].estimate.of in _JUDGED]
    cases = [(cell.setting, _name_assumption(cell)) for cell in judged]
    clauses = name_cases(cases, results.unit, "when testing")
    if len(clauses) > 2:
        clauses = ["accept models with the probabilities in 'verdicts'"]
    if not clauses:
        return ""
    return f"No model was trained: honest hospitals are assumed to {', and to '.join(clauses)}."


def _name_assumption(cell: CellResult) -> str:
    if cell.verdicts is None:
        return ""
    if not cell.verdicts["asked"]:
        return "give no verdicts"
    good = cell.verdicts["good"]
    poisoned = cell.verdicts["poisoned"]
    if not good and not poisoned:
        return "reject every model"
    assumptions = []
    if poisoned is None and good == 1:
        assumptions.append("accept every clean model")
    if good < 1:
        assumptions.append(f"accept {format_level(good)} of the clean models")
    if poisoned == 0:
        assumptions.append("reject all poison")
    if poisoned:
        assumptions.append(f"accept {format_level(poisoned)} of the poisoned models")
    return " and ".join(assumptions)


def _state_counted_verdicts(results: StudyFacts) -> str:
    costs = [cell for cell in results.cells if cell.estimate.of in _COSTS]
    judged = [cell.axes for cell in costs if cell.verdicts and cell.verdicts["asked"]]
    if not judged:
        return ""
    place = name_ties(judged, [cell.axes for cell in costs], results.unit)
    subject = f"With {place}, times" if place else "Times"
    return (
        f"{subject} and traffic include the proposal and the verdicts on it, but not the model; "
        "'verdicts: {asked: false}' measures consensus alone."
    )


def _state_metrics(results: StudyFacts) -> str:
    cases = [(cell.axes, name_metric(_find_metric(cell))) for cell in results.cells]
    clauses = name_cases(cases, results.unit)
    return f"The metric is {join_names(clauses)}." if clauses[1:] else ""


def _state_floor(results: StudyFacts) -> str:
    for cell in results.cells:
        of = cell.estimate.of
        is_r2 = _find_metric(cell) == "r2" and find_measure(of).quantity == SCORE
        if is_r2 and cell.measures.get(of, {}).get("min") == 0:
            return "Some runs have an R2 of at most 0, which counts as 0."
    return ""


def _find_metric(cell: CellResult) -> str:
    """The metric of a cell's estimate; empty unless the scenario chooses it."""
    return find_measure(cell.estimate.of).choose_metric(cell.validation_metric, cell.metric) or ""
