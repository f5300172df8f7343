"""The labelled numbers at the top of a run's HTML report.

T is the test set.
"""

from collections import Counter
from collections.abc import Iterator

from tclearn.analysis.ending.run_ending import LedgerStatus, RoundCounts, RunEnding
from tclearn.formatting.humanize import percent, plural
from tclearn.ledger.audit import AuditReport, Judgement
from tclearn.ledger.audit.causes import is_intact, is_only_misconduct
from tclearn.simulation.runs.summary import Summary
from tclearn.simulation.runs.summary_parts.backdoor import describe_control
from tclearn.simulation.runs.summary_parts.gain import Gain, name_rival
from tclearn.simulation.runs.summary_parts.performance import describe_interval, name_metric

from ..audit.verdict import NOT_FOR_DAMAGE
from ..chain.branches import ChainTree
from ..page.parts import KeyNumber
from .poisoning import name_or_count

_FAILURES = frozenset({LedgerStatus.FORKED, LedgerStatus.HALTED, LedgerStatus.BLOCKED})


def name_test_score(facts: Summary, default_metric: str = "score") -> tuple[str, str]:
    """Return the metric of a run's score on T, and its interval in words if it has one."""
    if facts.performance is None or not facts.performance.scores:  # not recorded, as for a policy
        return name_metric(facts.test_score_name or default_metric), ""
    score = facts.performance.scores[0]
    interval = "" if score.interval is None else f"95 % CI {describe_interval(score.interval)}"
    return name_metric(score.metric), interval


def format_test_score(score: int, metric: str) -> str:
    """Format a score in millionths; a negative R2 is stored as 0."""
    return "at most 0 %" if score == 0 and metric == name_metric("r2") else percent(score)


def list_model_numbers(facts: Summary) -> Iterator[KeyNumber]:
    """Yield the final model's score, the gain by joining, and the success of a backdoor."""
    if facts.test_score and "coalition" in facts.test_score:
        metric, interval = name_test_score(facts)
        note = f"{interval}; one run" if interval else "one run"
        value = format_test_score(facts.test_score["coalition"], metric)
        yield KeyNumber(f"Test {metric}", value, note, is_stated=True)
    if facts.gain is not None:
        yield from _list_gains(facts.gain)
    if facts.trigger_success is not None:
        note = describe_control(facts.trigger_control, facts.trigger_at_cut_off)
        yield KeyNumber("Backdoor success", percent(facts.trigger_success), note, is_stated=True)


def _list_gains(gain: Gain) -> Iterator[KeyNumber]:
    total = gain.total.joining
    if total.gain is not None:
        value = f"{total.gain / 10_000:+z.1f} points"
        note = "too few patients"
        if total.interval is not None:
            note = f"95 % CI {describe_interval(total.interval)}"
        if total.answer == "cannot tell":
            value, note = "no clear gain", f"{value}; {note}"
        yield KeyNumber(f"Gain over {name_rival(gain)}", value, note, is_stated=True)
    if counts := Counter(site.joining.answer for site in gain.sites):
        value = f"{counts['gains']} of {counts.total()}"
        note = f"{counts['loses']} lose; not clear for {counts['cannot tell']}"
        yield KeyNumber("Sites that gain", value, note, is_stated=True)


def list_ledger_numbers(
    tree: ChainTree | None, audit: AuditReport | None, ending: RunEnding | None = None
) -> Iterator[KeyNumber]:
    """Yield the state of the ledger, its rounds and the convicted; a shared copy has no ending."""
    if tree is not None and tree.forked and tree.split_heights:
        yield KeyNumber("Ledger", "forked", f"at block {tree.split_heights[0]}", "rejected")
    else:
        yield _judge_ledger(audit, ending)
        if ending is not None and ending.rounds is not None:
            yield _count_rounds(ending.rounds)
    if audit is not None and (names := audit.convicted):
        reason = NOT_FOR_DAMAGE if audit.damaged else "by signed evidence"
        note = f"{name_or_count(names, 'hospital')}, {reason}"
        yield KeyNumber("Hospitals convicted", str(len(names)), note, "rejected")


def _judge_ledger(audit: AuditReport | None, ending: RunEnding | None) -> KeyNumber:
    if audit is None:
        return KeyNumber("Ledger", "not audited", role="undecided")
    # Damage overrules whatever the run says of itself.
    if audit.judgement is Judgement.INVALID and not is_only_misconduct(audit):
        damaged = [damage.replica for damage in audit.damaged]
        note = f"damaged or altered: {name_or_count(damaged, 'replica')}" if damaged else ""
        return KeyNumber("Ledger", "invalid", note, "rejected")
    if ending is not None and ending.left_behind:
        note = f"{name_or_count(ending.left_behind, 'hospital')} left behind"
        return KeyNumber("Ledger", ending.ledger.value, note, "undecided", is_stated=True)
    if ending is not None and ending.ledger in _FAILURES:
        return KeyNumber("Ledger", ending.ledger.value, role="rejected", is_stated=True)
    if is_only_misconduct(audit):
        return KeyNumber("Ledger", "intact" if is_intact(audit) else "incomplete")
    return KeyNumber("Ledger", audit.judgement.value.lower().replace("_", " "))


def _count_rounds(rounds: RoundCounts) -> KeyNumber:
    losses = []
    if rounds.decided < rounds.planned:
        losses.append(f"{plural(rounds.planned - rounds.decided, 'round')} not completed")
    if rounds.withdrawn:
        losses.append(f"{rounds.withdrawn} withdrawn later")
    note = "; ".join(losses)
    value = f"{rounds.accepted} of {rounds.planned}"
    return KeyNumber("Rounds accepted", value, note, "undecided" if note else None)
