"""Finds a run whose hospitals rejected most of their own honest rounds, and says why they did.

G is the shared validation set.
"""

from collections import Counter
from collections.abc import Iterator

from tclearn.config.scenario import Scenario
from tclearn.fl.validation.validate import Reason
from tclearn.formatting.humanize import plural
from tclearn.ledger.format.block import RecordType

from ...coalition.accounts import Cause
from ...coalition.outcome import Outcome, RoundRow


def list_honest_rounds(outcome: Outcome) -> list[RoundRow]:
    """Return the rows of the blocks that decided on a model without any poisoned update."""
    # A masked model comes one block after its updates, so rounds are compared instead of slots.
    round_of = {row.height + 1: row.round_count for row in outcome.rounds}
    poisoned = {round_of.get(row.slot, 0) for row in outcome.updates if row.origin.poisoned}
    return [
        row
        for row in outcome.rounds
        if row.global_score is not None and round_of.get(row.height, 0) not in poisoned
    ]


def count_candidates(outcome: Outcome) -> int:
    """Return the number of blocks that decide on a model."""
    return sum(row.global_score is not None for row in outcome.rounds)


def is_voted_down(row: RoundRow) -> bool:
    """Whether validators rejected a block's model, as opposed to an outage or a timeout."""
    return (
        row.type is RecordType.REJECTED
        and row.global_score is not None
        and bool(row.reject_reasons)
        and (row.loss is None or row.loss.cause in (Cause.REJECTED, Cause.SPLIT_VERDICTS))
    )


def rejects_most_rounds(outcome: Outcome) -> bool:
    """Whether most of a run's candidates were honest, and were rejected all the same."""
    return 2 * len(_list_rejected(outcome)) > count_candidates(outcome)


def warn_of_rejected_rounds(scenario: Scenario, outcome: Outcome) -> Iterator[str]:
    """Yield a warning with the commonest reason, if most rounds were rejected."""
    if any(fault.byzantine for fault in scenario.faults):
        return  # the reasons may be lies
    if not rejects_most_rounds(outcome):
        return
    rejected = _list_rejected(outcome)
    reasons = Counter[str]()
    for row in rejected:
        reasons.update(row.reject_reasons)
    reason, _ = reasons.most_common(1)[0]
    rounds = plural(len(list_honest_rounds(outcome)), "honest round")
    score = scenario.validation.score
    words: dict[str, str] = {
        Reason.GLOBAL_SCORE: f"because the {score} on G fell too far",
        Reason.LOCAL_SCORE: f"because the {score} on their own patients (L) fell too far",
        Reason.TOO_FAR: "because the step's norm was too large",
    }
    why = words.get(reason, f"with the reason '{reason}'")
    yield f"the hospitals rejected {len(rejected)} of {rounds}, mostly {why}"


def _list_rejected(outcome: Outcome) -> list[RoundRow]:
    """The rounds without poisoned updates whose model the validators rejected."""
    return list(filter(is_voted_down, list_honest_rounds(outcome)))
