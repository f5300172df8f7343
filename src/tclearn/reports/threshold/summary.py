"""The answers of `tclearn threshold`, and what it prints: one screen, or all its evidence."""

from collections.abc import Iterator
from typing import Final, TypeAlias

from tclearn.analysis.quorums.capture import explain_capture, tabulate_capture
from tclearn.formatting.humanize import plural
from tclearn.formatting.parts import Facts, Paragraph, Part, Span, Text, bold
from tclearn.formatting.shell import quote_word
from tclearn.simulation.runs.stored.sentences import warns_of_endless_delay, warns_of_scp_stall
from tclearn.studies.threshold.result import Certainty, FaultTolerance, ToleranceFacts

from ..answers import Answer, show_answers
from ..charts.address_space import explain_address_limit
from .answer import explain_doubt, find_weakest_of_ledger, state_answer, tabulate_attackers
from .harms import describe_harms, describe_missing_harms
from .model import describe_attack, describe_mechanism, explain_silence, list_framing, list_plans
from .text import (
    COLUMN_MEANINGS,
    PAGE_FILE,
    PICTURE_FILE,
    UNANIMITY,
    compare_with_third,
    describe_evidence,
    describe_extent,
    list_advice,
    tolerance_table,
)
from .votes import tabulate_counts

_Result: TypeAlias = FaultTolerance | ToleranceFacts

_LABEL_WIDTH: Final = 10
_STUDIES: Final = ("ledger", "model", "votes")


def tolerance_parts(result: FaultTolerance, *, verbose: bool = False) -> Iterator[Part]:
    """Yield the table of attackers, the answer, and then a few named lines or all the evidence."""
    title = result.scenario.name + ("" if result.extent == "complete" else " (provisional)")
    answer = state_answer(result.thresholds, len(result.scenario.hospitals), result.scores)
    if (capture := result.capture) is not None:
        yield from (tabulate_capture(capture), Paragraph(explain_capture(capture.lottery)), "")
    table = tabulate_attackers(result.thresholds, result.scores)
    yield from (table, Paragraph(table.about), "") if table.about else (table, "")
    yield from (Paragraph(bold(f"{title}: {answer}.")), "")
    if verbose:
        yield from _list_details(result)
        return
    page = "See ", Span(str(result.path / PAGE_FILE), code=True), "."
    steps: list[Text] = [*list_advice(result, is_brief=True), explain_address_limit() or page]
    answers = list_answers(result, "--verbose has more")
    yield from show_answers([*answers, Answer("next", steps)], _LABEL_WIDTH)


def list_answers(result: _Result, *more_limits: str) -> list[Answer]:
    """Say what broke the model, what tolerated attackers can do, and what limits the answer."""
    limits = "limits", "; ".join((*_list_limits(result), *more_limits))
    lines = *_summarise_attacks(result), *_warn_of_stalling(result), limits
    return [Answer(label, [line]) for label, line in lines]


def _summarise_attacks(result: _Result) -> Iterator[tuple[str, str]]:
    """Yield what broke the model, and what the tolerated attackers can still do."""
    scores = result.scores
    model = result.thresholds["model"]
    if scores is None:
        return
    if model.breaks and (drop := scores.find_drop(model.breaks)) is not None:
        attack = describe_attack(drop)
        verb = "may break" if model.may_tolerate_break else "breaks"
        yield "attack", f"the model {verb} with {plural(model.breaks, 'attacker')}: {attack}"
        yield from (("how", line) for line in describe_mechanism(drop))
        yield from explain_silence(scores)
    yield from describe_harms(scores, is_brief=True)
    yield from describe_missing_harms(scores)


def _warn_of_stalling(result: _Result) -> Iterator[tuple[str, str]]:
    """Yield a named line if the protocol promises a decision only once attackers fall silent."""
    note = result.thresholds["halt"].note
    if warns_of_scp_stall(note):
        yield "timing", "one attacker who controls message timing can stall SCP"
    elif warns_of_endless_delay(note):
        yield "timing", "an attacker might halt the ledger by timing its messages (not tried)"


def _list_limits(result: _Result) -> Iterator[str]:
    """Yield the caveats that must accompany the thresholds, such as an incomplete search."""
    rows = result.thresholds
    model = result.thresholds["model"]
    yield from (f"'{name}' differs from theory" for name in rows if rows[name].agrees is False)
    yield from (clause for _, clause in describe_extent(result))
    is_doubt_general = model.certainty.is_settled or model.certainty is Certainty.OPEN
    if result.extent == "complete" or not is_doubt_general:
        yield explain_doubt(model, result.scores)
    for drop in list_framing(result.scores)[:1]:
        yield f"{plural(len(drop.hospitals), 'attacker')} can have an honest hospital quarantined"

    if result.capture is not None:
        yield "the ledger's thresholds are computed for attackers who are drawn to vote together"
        yield "the model's attackers do not use the public draws"

    weakest = find_weakest_of_ledger(rows)
    if weakest.members:
        yield f"the weakest are the {weakest.members}"
    if weakest.note and (weakest.members or weakest.stranded or not weakest.certainty.is_settled):
        yield f"for the ledger, {weakest.note}"
    yield from result.notes


def _list_details(result: FaultTolerance) -> Iterator[Part]:
    """Each way to fail, the real votes, the evidence, the files, the plans, and advice."""
    size = len(result.scenario.hospitals)
    yield from (tolerance_table(result.thresholds, size, result.scores), UNANIMITY)
    yield Paragraph(COLUMN_MEANINGS)
    yield from (compare_with_third(result.thresholds, size, result.scores), "")
    if result.votes is not None:
        yield from (tabulate_counts(result.votes), "")
    yield from (f"note: {note}" for note in result.notes)

    rows = list(describe_evidence(result, result.path))
    if result.scenario.faults:
        rows.append(("faults", "the scenario's own faults were left out, except for poisoning"))
    files = (result.path / f"{name}.yaml" for name in _STUDIES)
    studies = (quote_word(str(file)) for file in files if file.exists())
    rows.append(("studies", ", ".join(studies)))
    drawings = f"{result.path / PAGE_FILE}, {result.path / PICTURE_FILE}"
    rows.append(("page", explain_address_limit() or drawings))
    yield from (Facts(rows), "")

    for heading, faults in list_plans(result.scores):
        yield f"{heading}, as the faults of a scenario:"
        yield from (Span(line, code=True) for line in faults.splitlines())
        yield ""
    yield from list_advice(result)
