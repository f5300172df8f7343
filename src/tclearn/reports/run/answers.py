"""Builds the labelled summary of a run, on its ledger, attack, model and privacy.

The terminal and the HTML report both show it. T is the test set.
"""

from collections.abc import Iterator
from typing import Final

from tclearn.analysis.ending.run_ending import LedgerStatus, RunEnding
from tclearn.analysis.leakage.readers import find_readers
from tclearn.config.scenario import Scenario
from tclearn.formatting.humanize import percent
from tclearn.formatting.parts import Span, Text, bad, expectation, good, unsure
from tclearn.simulation.engine.findings import Ending, Invariant, Status
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.runs.summary import Summary, tally_models
from tclearn.simulation.runs.summary_parts.gain import BASELINE_NAMES
from tclearn.simulation.runs.summary_parts.part import Detail
from tclearn.simulation.runs.summary_parts.performance import describe_interval, name_metric
from tclearn.simulation.runs.summary_text import SENSITIVE, measurement_rows

from ..answers import Answer
from .ending_text import (
    describe_attacker_actions,
    describe_convictions,
    describe_disagreement,
    describe_ledger_status,
    describe_silences,
    explain_waits,
)
from .fork_text import explain_fork

_NOTABLE_LEAD_PPM: Final = 10_000
"""The lead over pooled training, in millionths, from which readers take federation as better."""
_STYLES: Final = {"held": good, "violated": bad}
_QUESTIONS: Final = {"public": "privacy"}
"""Maps a measurement's label to the label under which the summary shows it, if that differs."""


def list_answers(run: RunResult, ending: RunEnding) -> list[Answer]:
    """Return a run's summary lines by topic. All come from the simulator's unaudited records."""
    scenario, facts = run.scenario, run.facts
    # An empty list keeps the place of a measurement that only some runs have.
    answers: dict[str, list[Text]] = {
        "ledger": [*describe_ledger(run, ending)],
        "captured": [],
        "outages": [*describe_silences(run)],
        "lost": [],
        "attack": [*describe_attack(run, ending)],
        **{label: [] for label in ("backdoor", "poison", "left out")},
        "model": [*_describe_model(facts, ending)],
        **{label: [] for label in ("mean risk", "cut-off", "gain", "per site")},
        "privacy": [*_describe_privacy(scenario, facts)],
    }
    for row in measurement_rows(facts):
        if not isinstance(row, Detail):
            label, text = row
            answers.setdefault(_QUESTIONS.get(label, label), []).append(text)
    answers["invariants"] = [*_describe_invariants(scenario, facts)]
    return [
        *(Answer(label, lines, is_stated=True) for label, lines in answers.items() if lines),
        *(Answer("warning", [unsure(text)], is_stated=True) for text in facts.warnings or ()),
    ]


def describe_ledger(run: RunResult, ending: RunEnding) -> Iterator[Text]:
    """Say whether the ledger forked or halted, and what it recorded."""
    facts = run.facts
    if facts.status == Ending.INTERRUPTED:
        yield unsure("interrupted: the recorded blocks are on disk and can be audited")
    if ending.ledger is LedgerStatus.FORKED:
        yield from explain_fork(run)
        yield from describe_disagreement(run)
    if ending.ledger in (LedgerStatus.FORKED, LedgerStatus.INTERRUPTED):
        return

    models = tally_models(facts)
    if ending.rounds is not None and ending.rounds.withdrawn:
        models += f"; {ending.rounds.withdrawn} withdrawn later"
    yield _colour_ledger_status(ending), f"; models: {models}"
    yield from describe_disagreement(run)
    yield from explain_waits(run, ending)
    if ending.has_certified_fork:
        yield "an audit finds a second certified branch, which no honest hospital recorded"


def _colour_ledger_status(ending: RunEnding) -> Span:
    if ending.ledger is LedgerStatus.UNKNOWN:
        return unsure(describe_ledger_status(ending))
    if ending.ledger is LedgerStatus.COMPLETE and not ending.left_behind:
        return good("no fork and no halt")
    style = bad if ending.ledger in (LedgerStatus.HALTED, LedgerStatus.BLOCKED) else unsure
    return style(f"no fork, but {describe_ledger_status(ending)}")


def describe_attack(run: RunResult, ending: RunEnding) -> Iterator[str]:
    """Say what the attackers did, and who is convicted or suspected."""
    facts = run.facts
    if facts.accounts is None and ending.ledger is LedgerStatus.INTERRUPTED:
        return  # the tables may be those of an earlier attempt
    lines = (
        "; ".join(describe_attacker_actions(run, ending)),
        "; ".join(describe_convictions(run, ending)),
    )
    yield from filter(None, lines)
    if facts.accounts is not None and not any(lines):  # only they tell that no fault acted
        yield "none"

    for nodes, by in (facts.suspected or {}).items():
        when = f"the decryptions of {', '.join(by)} failed exactly when it took part"
        yield f"{nodes} is suspected of sending false decryption shares: {when}"


def _describe_model(facts: Summary, ending: RunEnding) -> Iterator[str]:
    """Give the final model's score on T with its metric and interval, and the baselines."""
    if ending.ledger is LedgerStatus.INTERRUPTED or facts.status == Ending.INTERRUPTED:
        return
    if not facts.accepted:
        yield "none was accepted, so the initial model remains"
    elif ending.rounds is not None and ending.rounds.withdrawn == ending.rounds.accepted:
        yield "every accepted model was withdrawn, so the initial model remains"
    scores = facts.test_score
    if scores is None:
        yield "no test score, because the scenario keeps no test rows"
        return
    metric, interval = _name_test_score(facts)
    score = f"{_format_test_score(scores['coalition'], metric)} test {metric}"
    if interval:
        score += f" ({interval})"

    # The line on the gain compares with a hospital's own models.
    keys = ["pooled"] if facts.gain else list(BASELINE_NAMES)
    baselines = [
        f"pooled: {text} (within CI)"
        if key == "pooled" and _has_unclear_lead(facts, scores["coalition"], scores[key])
        else f"{BASELINE_NAMES[key]}: {text}"
        for key in keys
        if key in scores and (text := _format_test_score(scores[key], metric))
    ]
    yield "; ".join((score, *baselines))
    yield from _describe_labels(facts)
    if ending.ledger is LedgerStatus.FORKED:
        yield "these scores are those of only one branch"


def _describe_labels(facts: Summary) -> Iterator[str]:
    """Give a segmentation's score for each label, because their mean can hide a poor one."""
    scores = [
        f"{score.metric.removeprefix('dice ')} {percent(score.score)}"
        for score in (facts.performance.scores if facts.performance else ())
        if score.site is None and score.metric.startswith("dice ") and score.score is not None
    ]
    if scores:
        yield f"Dice, the overlap of predicted and true masks, by label: {', '.join(scores)}"


def _name_test_score(facts: Summary) -> tuple[str, str]:
    """Return the metric of a run's score on T, and its interval in words if it has one."""
    if facts.performance is None or not facts.performance.scores:  # not recorded, as for a policy
        return name_metric(facts.test_score_name or "return"), ""
    score = facts.performance.scores[0]
    interval = "" if score.interval is None else f"95 % CI {describe_interval(score.interval)}"
    return name_metric(score.metric), interval


def _format_test_score(score: int, metric: str) -> str:
    """Format a score in millionths; earlier releases stored a negative R2 as 0."""
    return "at most 0 %" if score == 0 and metric == name_metric("r2") else percent(score)


def _has_unclear_lead(facts: Summary, score: int, pooled: int) -> bool:
    """Whether the score is notably above the pooled baseline, although its CI includes that."""
    scores = facts.performance.scores if facts.performance else ()
    interval = scores[0].interval if scores else None
    return interval is not None and interval[0] <= pooled <= score - _NOTABLE_LEAD_PPM


def _describe_privacy(scenario: Scenario, facts: Summary) -> Iterator[str]:
    """Say who can read a hospital's update, and that the user's data are in the run's folder."""
    yield find_readers(scenario, facts).summary
    if scenario.data.files:
        yield f"the run's folder is {SENSITIVE}"


def _describe_invariants(scenario: Scenario, facts: Summary) -> Iterator[Text]:
    """Name the invariants that did not hold, and those that held against the expectation."""
    written = scenario.expect.model_dump(exclude_defaults=True)
    reasons = []
    for name, invariant in facts.verdicts.items():
        if invariant.verdict == Status.HELD and invariant.as_expected:
            continue
        if name == Invariant.CONTAINMENT and invariant.expected == Status.ANY:
            continue  # the line on the attack tells where the poison went
        reasons.append(invariant.reason)
        line: tuple[str | Span, ...] = f"{name} ", colour_status(invariant.verdict)
        if written.get(name, Status.ANY) != Status.ANY:
            line += ", ", expectation(met=invariant.as_expected)
        is_fork = name == Invariant.AGREEMENT and facts.has_fork
        yield (*line, ": ", "the ledger forked" if is_fork else invariant.reason)
    if facts.reason and not any(facts.reason in reason for reason in reasons):
        yield unsure(facts.reason)


def colour_status(status: str) -> Span:
    """The status of an invariant, in the colour of good, bad or uncertain news."""
    return _STYLES.get(status, unsure)(status)
