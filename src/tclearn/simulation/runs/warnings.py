"""What a user should know about a run even though its invariants came out as expected."""

from collections import Counter
from collections.abc import Iterator
from typing import TYPE_CHECKING

from tclearn.config.scenario import Scenario

from ..engine.findings import Ending

if TYPE_CHECKING:
    from ..coalition.outcome import Outcome


def list_warnings(scenario: Scenario, outcome: "Outcome") -> Iterator[str]:
    """Yield a sentence for each."""
    if outcome.ending is Ending.FINISHED and not outcome.accepted_count and not scenario.faults:
        yield f"no model was accepted, although the scenario has no faults{_cause(outcome)}"


def _cause(outcome: "Outcome") -> str:
    reasons = Counter(each.reason for each in outcome.verdicts if not each.accept)
    if not reasons:
        return "; no candidate came to a vote"
    reason, count = reasons.most_common(1)[0]
    return f"; {count} of {reasons.total()} rejecting verdicts have the reason '{reason}'"
