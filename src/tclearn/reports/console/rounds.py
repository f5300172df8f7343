"""The lines of a run in progress: what it simulates, and each block."""

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Final

from tclearn.config.scenario import Scenario
from tclearn.config.schema.quorum_sets import declared_quorum_sets
from tclearn.formatting.humanize import abbreviate_names, percent, plural, seconds
from tclearn.formatting.parts import Span, Text, bad, bold, dim, good
from tclearn.simulation.runs.summary_parts.accounts import describe_loss
from tclearn.simulation.runs.summary_parts.norm_proofs import proven_words

if TYPE_CHECKING:
    from tclearn.simulation.coalition.outcome import RoundRow

_TYPE_WIDTH: Final = len("membership")
_PROPOSER_WIDTH: Final = len("hospital-10")
_SCORE_WIDTH: Final = len("G 100.0 %")
_NAMES_MAX: Final = 3
_STYLES: Final = {"accepted": good, "rejected": bad}
_PROTOCOLS: Final[Mapping[str, str]] = {"scp": "SCP", "pbft": "PBFT"}
_LEGEND: Final = (
    "Hospitals validate on shared (G) and own (L) patients. None of them sees the test set (T)."
)


def opening_lines(scenario: Scenario) -> Iterator[Text]:
    """Say what is simulated, and name the columns of the blocks."""
    yield bold(scenario.name), f": {', '.join(_list_features(scenario))}"
    yield dim(_LEGEND)
    yield dim(f"block outcome     proposer     decided  {_name_score(scenario)}  verdicts")


def _name_score(scenario: Scenario) -> str:
    """The heading of the scores on G, as wide as their column."""
    return scenario.validation.score.ljust(_SCORE_WIDTH)


def _list_features(scenario: Scenario) -> Iterator[str]:
    yield plural(len(scenario.hospitals), "hospital")
    protocol = _PROTOCOLS.get(scenario.protocol.name, f"protocol {scenario.protocol.name}")
    yield f"{protocol} ({_describe_quorum(scenario)})"
    yield scenario.signature
    if scenario.protection is not None and scenario.protection.transport == "hybrid":
        yield "ML-KEM-768"
    if scenario.proof is not None:
        yield "norm proofs"
    if scenario.encrypts_updates:
        yield "encrypted updates"
    elif scenario.hides_updates:
        yield "masked updates"


def _describe_quorum(scenario: Scenario) -> str:
    protocol = scenario.protocol
    if protocol.authority is not None:
        return f"{protocol.authority} decides"
    if protocol.quorum_sets:
        return "quorum slices"
    founders = scenario.founders
    needed = declared_quorum_sets(protocol, founders)[founders[0]].threshold
    who = "" if len(founders) == len(scenario.hospitals) else " founders"
    return f"{needed} of {len(founders)}{who} decide"


def round_line(row: "RoundRow", scenario: Scenario, *, verbose: bool = False) -> Text:
    """Describe one block, with the simulated time of its decision."""
    kind = "empty" if row.is_empty else row.type.value
    verdicts = _describe_verdicts(row)
    score = "" if row.global_score is None else f"G {percent(row.global_score):>7}"
    what = score.ljust(len(_name_score(scenario)))
    if row.about:
        verdicts = f"{row.about}; {verdicts}"
    if row.is_empty and row.loss is not None:
        what = "undecided" if row.loss.cause.had_candidate else "no candidate"
        verdicts = describe_loss(row.loss)
    elif row.late:
        verdicts += f"; late: {abbreviate_names(row.late, _NAMES_MAX)}"
    if verbose and scenario.proof is not None and row.authors:
        what += f"  {proven_words(scenario.proof.norm_bound)}"
    if row.outranked:
        verdicts += f"; without {abbreviate_names(row.outranked, _NAMES_MAX)}"
    return (
        f"{row.height:4d}  ",
        _STYLES.get(kind, Span)(kind.ljust(_TYPE_WIDTH)),
        f"  {row.proposer or 'nobody':<{_PROPOSER_WIDTH}}  ",
        dim(f"{seconds(row.decided_us):>7}"),
        f"  {what}  {verdicts}",
    )


def _describe_verdicts(row: "RoundRow") -> str:
    """Account for every member: it accepted, rejected, or has no verdict in the block."""
    text = f"{row.accept_count} of {row.member_count} accept"
    other_count = row.member_count - row.accept_count
    reasons = []
    for reason, count in row.reject_reasons.items():
        times = "" if count == other_count else f"{count} x "
        reasons.append(f"{times}{reason}{_describe_need(row.needed_scores.get(reason))}")
    if reasons:
        text += f": {', '.join(reasons)}"
    unheard_count = other_count - sum(row.reject_reasons.values())
    if unheard_count > 0:
        text += f"; {unheard_count} not heard"
    return text


def _describe_need(scores: tuple[int, int] | None) -> str:
    if scores is None:
        return ""
    low, high = map(percent, scores)
    return f" (needed {low})" if low == high else f" (needed {low} to {high})"
