"""The result of a run in words, for the command and for Python."""

import math
from collections.abc import Iterable, Iterator
from pathlib import Path

from tclearn.config.scenario import Scenario
from tclearn.config.withdrawals import without_ids
from tclearn.formatting.humanize import percent, percent_of_one, plural, seconds, size
from tclearn.formatting.parts import Facts, Part, bold
from tclearn.loading.scenario import has_plugins

from ..engine.findings import Ending
from .summary import FAILED, RUNNING, Cheats, InvariantResult, PrivacySummary, Summary
from .summary_parts.defences import defence_rows
from .summary_parts.dosing import dosing_rows
from .summary_parts.norm_proofs import proof_rows
from .summary_parts.performance import performance_rows
from .summary_parts.recall_metrics import drill_rows, read_only_words
from .summary_parts.records import record_rows
from .summary_parts.selection import describe_shortening, selection_rows

SENSITIVE = "as sensitive as the data; tclearn share copies its public files"
"""What a summary says of the folder of a run."""

_ENDS = {
    RUNNING: "running, or killed",
    FAILED: "failed",
    Ending.INTERRUPTED: "interrupted",
}
_UNITS = {"patient": "patient", "record": "training row", "hospital": "hospital's training set"}
_WEIGHTS = {
    "rows": "each update counts by the rows that its author claims",
    "equal": "all updates count the same, whatever rows their authors claim",
}
_BASELINES = {
    "global": "G only",
    "local": "local",
    "local_with_global": "local + G",
    "pooled": "pooled",
}
"""The training data of the baselines; local scores are means over the hospitals."""


def overview(run: Path, facts: Summary) -> list[Part]:
    """A run in a few lines."""
    rows = [("status", _describe_status(facts))]
    rows += [("warning", each) for each in facts.warnings or ()]
    rows += [(name, _describe_invariant(each)) for name, each in (facts.verdicts or {}).items()]
    rows += measurement_rows(facts)
    rows += [("directory", str(run)), ("", SENSITIVE)]
    return [bold(f"Run of {facts.scenario or 'a scenario'}, seed {facts.seed}"), Facts(rows)]


def _describe_status(facts: Summary) -> str:
    if facts.as_expected is None or facts.status in _ENDS:
        words = _ENDS.get(facts.status, facts.status)
    else:
        words = "as expected" if facts.as_expected else "not as expected"
    return f"{words}: {facts.reason}" if facts.reason else words


def _describe_invariant(invariant: InvariantResult) -> str:
    if invariant.as_expected:
        return invariant.verdict
    return f"{invariant.verdict}, expected {invariant.expected}: {invariant.reason}"


def measurement_rows(facts: Summary) -> Iterator[tuple[str, str]]:
    """The measurements, each with its name."""
    if facts.global_score is not None:
        score = f"{percent(facts.global_score.first)} -> {percent(facts.global_score.final)}"
        yield "models", f"{_count_models(facts)}; score on G {score}"
    if facts.outages:
        yield "outages", "; ".join(facts.outages)
    if facts.unscored:
        yield "votes", unscored_words(facts.unscored)
    if facts.proofs is not None:
        yield from proof_rows(facts.proofs)
    if facts.weights is not None:
        yield "weights", _WEIGHTS.get(facts.weights, facts.weights)
    if facts.selection is not None:
        yield from selection_rows(facts.selection)
    if facts.shortened is not None:
        yield "shortened", describe_shortening(facts.shortened)
    if facts.screening is not None:
        agreement = f"{percent_of_one(facts.screening.same_class)} classified as in plaintext"
        yield "screened", f"{facts.screening.patients} patients under encryption, {agreement}"
        yield from facts.screening.diagnoses.rows() if facts.screening.diagnoses else ()
    if facts.test_score is not None:
        scores = {name: percent(score) for name, score in facts.test_score.items()}
        classes = (f"{name} {percent(part)}" for name, part in (facts.test_recalls or {}).items())
        details = ", ".join(filter(None, (facts.test_score_name, *classes)))
        yield "on T", f"{scores.get('coalition', '-')} ({details})"
        baselines = (f"{data} {scores[key]}" for key, data in _BASELINES.items() if key in scores)
        yield "baselines", ", ".join(baselines) or "not trained"
    if facts.performance is not None:
        yield from performance_rows(facts.performance)
    if facts.rows is not None:
        yield "rows", facts.rows.describe(rounded=True)
    if facts.records is not None:
        yield from record_rows(facts.records)
    if facts.dosing is not None:
        yield from dosing_rows(facts.dosing)
    for faulty, part in (facts.certified or {}).items():
        whoever = "1 hospital" if faulty == "1" else f"{faulty} hospitals"
        yield "certified", f"{percent(part)} of T, for any last update of any {whoever}"
    yield from defence_rows(facts.bounds, facts.search)
    if facts.privacy is not None:
        yield "privacy", privacy_words(facts.privacy)
    if facts.trigger_success is not None:
        yield "backdoor", f"success rate {percent(facts.trigger_success)} on T"
    if facts.drill is not None:
        yield from drill_rows(facts.drill)
    if facts.read_only is not None:
        yield "read-only", read_only_words(facts.read_only)
    if facts.wire is not None:
        now, later = size(facts.wire.readable), size(facts.wire.readable_later)
        read = f"an outsider reads {now} today, {later} once X25519 is broken"
        yield "transport", f"{size(facts.wire.sent)} encrypted; {read}"
    if facts.cheats is not None:
        yield from cheat_rows(facts.cheats)
    if facts.simulated_us is not None:
        yield "simulated", f"{seconds(facts.simulated_us)}, {facts.trace_events} events"


def _count_models(facts: Summary) -> str:
    rejected, empty = facts.rejected or 0, facts.without_candidate
    words = f"{facts.accepted} accepted, {rejected - (empty or 0)} rejected"
    if empty:
        return f"{words}, {plural(empty, 'round')} without a candidate"
    return f"{words} or never proposed" if rejected and empty is None else words


def unscored_words(hospitals: Iterable[str]) -> str:
    """Name the hospitals that judge on G alone."""
    return f"on G alone at {', '.join(hospitals)}: L has too few different outcomes for a score"


def secrecy_limit(scenario: Scenario) -> str | None:
    """Against whom homomorphic encryption holds; None if the scenario has none."""
    if scenario.protection is None or not scenario.protection.encrypts:
        return None
    return (
        "Encrypted updates are hidden from outsiders and from members that follow the protocol, "
        "not from a malicious member: nothing proves that a ciphertext is well formed or holds the "
        "proven update."
    )


def cheat_rows(cheats: Cheats) -> Iterator[tuple[str, str]]:
    """The success of one malicious member after the run, by name of the attack."""
    opened = f"{cheats.decrypted_updates} of {cheats.honest_updates} honest updates"
    yield (
        "cheat 1",
        f"tried after the run: a member's malformed ciphertext lets it decrypt {opened}",
    )
    effect = "costs the round" if cheats.round_lost else "has no effect"
    yield "cheat 2", f"tried after the run: encrypting an update other than the proven one {effect}"


def privacy_words(loss: PrivacySummary) -> str:
    """The privacy loss of a run, rounded up, with its limits."""
    ends = (each(loss.epsilon.values(), default=0) for each in (min, max))
    low, high = (f"{math.ceil(round(each * 100, 6)) / 100:.2f}" for each in ends)
    span = high if low == high else f"{low} to {high}"
    parts = [f"epsilon {span} of each {_UNITS.get(loss.level, loss.level)}, delta {loss.delta:.3g}"]
    if loss.level == "record" and loss.rows_max > 1:
        bound = "no bound" if loss.patient_epsilon is None else f"epsilon {loss.patient_epsilon:g}"
        parts.append(f"{bound} for a patient with {loss.rows_max} rows")
    if loss.weak_delta:
        where = plural(len(loss.weak_delta), "hospital")
        parts.append(f"this delta gives no guarantee at {where}, where it is 1 / patients or more")
    return "; ".join([*parts, f"not covered: {', '.join(loss.not_covered)}"])


def repeat_command(name: str, scenario: Scenario, settings: Iterable[str]) -> list[str]:
    """The words of the command that gives the same run again."""
    words = ["tclearn", "run", name, "--seed", str(scenario.seed)]
    for setting in settings:
        words += ["--set", without_ids(setting)]
    return [*words, "--allow-code"] if has_plugins(scenario) else words


def strip_directories(words: Iterable[str]) -> Iterator[str]:
    """Keep the names of files alone: a run that is passed on does not describe a machine."""
    for word in words:
        key, equals, value = word.rpartition("=")
        path = Path(value)
        yield f"{key}{equals}{path.name}" if path.is_absolute() else word
