"""The rounds and the summary of a run as text and JSON."""

from collections.abc import Iterator, Sequence
from dataclasses import asdict
from typing import TYPE_CHECKING, Final

from tclearn.config.errors import SimulationError
from tclearn.config.scenario import Scenario
from tclearn.formatting.humanize import abbreviate_names, percent, plural, seconds
from tclearn.formatting.parts import (
    Facts,
    Output,
    Part,
    Span,
    Table,
    Text,
    bad,
    bold,
    dim,
    expectation,
    good,
    unsure,
)
from tclearn.formatting.shell import command_line, quote_word
from tclearn.osutil.signals import write_stderr
from tclearn.simulation.engine.findings import Ending, Invariant, Status
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.runs.summary import Summary
from tclearn.simulation.runs.summary_parts.accounts import describe_loss
from tclearn.simulation.runs.summary_parts.norm_proofs import proven_words
from tclearn.simulation.runs.summary_parts.records import years_table
from tclearn.simulation.runs.summary_text import SENSITIVE, measurement_rows

from ..run.advice import Advice, advise

if TYPE_CHECKING:
    from tclearn.simulation.coalition.outcome import RoundRow

TYPE_WIDTH: Final = len("membership")
"""The number of characters in the longest name of a block type."""

TRACE_LINES_MAX: Final = 40
"""The most lines shown of a minimal trace; the command that repeats it shows all."""

_LEGEND: Final = (
    "A numbered line is a block: its outcome, proposer, simulated time, score and verdicts.",
    "G is the validation set that all hospitals share, and T the test set that none of them sees.",
)
_SCORE_WIDTH: Final = len("G 100.0 %")
_NAMES_MAX: Final = 3
_STYLES: Final = {"held": good, "violated": bad, "accepted": good, "rejected": bad}


def run_output(result: RunResult, repeat: str, fault_origins: Sequence[int] | None = ()) -> Output:
    """Show the summary of a run; `repeat` is the command that reproduces it."""
    anchor = {} if result.anchor is None else {"anchor": str(result.anchor)}
    data = {**result.summary, "repeat": repeat, "run_dir": str(result.path), **anchor}
    if advice := advise(result, fault_origins):
        data["advice"] = [asdict(each) for each in advice]
    return Output(_summary(result, repeat, advice), data, exit_status(result))


def exit_status(result: RunResult) -> int:
    """Return the exit status of a run.

    It is 0 if all invariants are as expected, 3 if the unexpected ones are all undecided, and 1
    otherwise. If a signal stopped the run, it is 128 plus the signal's number.
    """
    if result.stopped_by is not None:
        return 128 + result.stopped_by
    verdicts = {each.verdict for each in result.facts.unexpected.values()}
    if not verdicts:
        return 0
    return 3 if verdicts == {Status.UNDECIDED} else 1


def round_line(row: "RoundRow", scenario: Scenario) -> Text:
    """Describe one block, with the simulated time of its decision."""
    kind = "empty" if row.is_empty else row.type.value
    reasons = [f"{count} x {reason}" for reason, count in row.reject_reasons.items()]
    if list(row.reject_reasons.values()) == [row.member_count - row.accept_count]:
        reasons = list(row.reject_reasons)
    verdicts = f"{row.accept_count} of {row.member_count} accept"
    verdicts += f": {', '.join(reasons)}" if reasons else ""
    score = "" if row.global_score is None else f"G {percent(row.global_score):>7}"
    what = row.about or score.ljust(_SCORE_WIDTH)
    if row.is_empty and row.loss is not None:
        what = "undecided" if row.loss.cause.had_candidate else "no candidate"
        verdicts = describe_loss(row.loss)
    elif row.late:
        verdicts += f"; late: {abbreviate_names(row.late, _NAMES_MAX)}"
    if scenario.proof is not None and row.authors:
        what += f"  {proven_words(scenario.proof.norm_bound)}"
    if row.outranked:
        verdicts += f"; without {abbreviate_names(row.outranked, _NAMES_MAX)}"
    return (
        f"{row.height:4d}  ",
        _STYLES.get(kind, Span)(kind.ljust(TYPE_WIDTH)),
        f"  {row.proposer or 'nobody':<11}  ",
        dim(f"{seconds(row.decided_us):>7}"),
        f"  {what}  {verdicts}",
    )


def _summary(result: RunResult, repeat: str, advice: Sequence[Advice]) -> Iterator[Part]:
    facts = result.facts
    rows = [
        (name, _STYLES.get(each.verdict, unsure)(each.verdict), each.expected, each.reason)
        for name, each in (facts.verdicts or {}).items()
    ]
    yield ""
    yield from map(dim, _LEGEND)
    if facts.records is not None and facts.records.years:
        yield from ("", years_table(facts.records))
    yield from ("", Table(("invariant", "status", "expected", "why"), rows), "")
    if facts.status == Ending.INTERRUPTED:
        yield unsure("interrupted"), ": the recorded blocks are on disk and can be audited"
    elif facts.as_expected:
        yield expectation(met=True)
    else:
        yield expectation(met=False), f": {', '.join(facts.unexpected)}"
    if facts.reason:
        yield unsure(facts.reason)
    for each in advice:
        yield f"  - {each.why}"
        if each.settings:
            yield "    try ", Span(each.options, code=True)
    for sentence in facts.warnings or ():
        yield unsure("warning"), f": {sentence}"
    for node, count in (facts.accused or {}).items():
        yield f"{node}: {plural(count, 'violation')}, proven by its own signatures"
    for nodes, by in (facts.suspected or {}).items():
        when = f"it took part in every failed decryption of {', '.join(by)}, in no successful one"
        yield f"{nodes} is suspected of sending false decryption shares: {when}"
    for node in facts.quarantined_honest or ():
        yield f"{node} was quarantined although it is honest"
    lines = [
        *measurement_rows(facts),
        ("chain head", facts.chain_head or ""),
        ("trace", facts.trace_digest or ""),
        ("run", quote_word(str(result.path))),
        ("", SENSITIVE),
        ("repeat", repeat),
        ("audit", command_line(["tclearn", "audit", str(result.path)])),
    ]
    if result.anchor is not None:
        lines.append(
            ("anchor", f"{quote_word(str(result.anchor))}: keep a copy for audit --anchor")
        )
    yield Facts(lines)


def counterexample(scenario: Scenario, facts: Summary) -> Iterator[Part]:
    """Yield a minimal trace of an unexpected violation, if consensus alone reproduces it."""
    for invariant in (Invariant.AGREEMENT, Invariant.TERMINATION):
        unexpected = facts.unexpected.get(invariant)
        if unexpected is None or unexpected.verdict != Status.VIOLATED:
            continue
        from tclearn.simulation.consensus_only.minimise import minimise
        from tclearn.simulation.consensus_only.properties import Property
        from tclearn.simulation.consensus_only.trial import build_trial

        write_stderr(f"looking for the shortest trace that violates {invariant.value}")
        try:
            minimal = minimise(build_trial(scenario), Property[invariant.name])
        except SimulationError:
            continue
        yield ""
        yield bold(f"the shortest trace that violates {invariant.value}"), " (agreement alone)"
        yield from minimal.trace[:TRACE_LINES_MAX]
        if (hidden := len(minimal.trace) - TRACE_LINES_MAX) > 0:
            yield f"… and {hidden} more lines: use --trace"
        yield f"found in {minimal.run_count} trials; reproduce it with"
        yield Span(f"  {minimal.command}", code=True)
        return
