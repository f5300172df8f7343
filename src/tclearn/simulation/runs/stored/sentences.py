"""Parses stored messages into values. No other module may depend on their wording.

Results store a few facts only in a message. The patterns below are those of released versions, and
must stay. They are not imported from the writers, so that a rewording cannot change how an old run
is read: it fails a test instead, until its own pattern is added here.
"""

import re
from collections.abc import Iterable
from typing import Final

_BLOCKADES: Final = {
    "stalled: Byzantine hospitals reject every proposal",
    "stalled: the verdicts on every proposal are split",
    "stalled: every proposal or its verdicts come too late",
}
_SLOT: Final = re.compile(r"\b(?:height|slot|exceeded at block) (\d{1,9})\b")
_FAILED_BASELINE: Final = re.compile(r"the baseline '([^']+)' failed, and is left out")


def names_blockade(reason: str | None) -> bool:
    """Whether a run's `reason` says it stalled because no proposal passed, though blocks came."""
    return reason in _BLOCKADES


def read_violation_slot(reason: str) -> int | None:
    """Read the slot from the reason of a violated invariant; None if it names none."""
    named = _SLOT.search(reason)
    return None if named is None else int(named[1])


def list_failed_baselines(warnings: Iterable[str] | None) -> list[str]:
    """Read from the warnings of a summary which baselines could not be trained or scored."""
    return [found[1] for warning in warnings or () if (found := _FAILED_BASELINE.match(warning))]


def is_echo(reason: str, hospital: str) -> bool:
    """Whether a refusal in a trace concerns the hospital's own statement, forwarded by a peer."""
    return reason.startswith(f"{hospital} is not one of the other")


def warns_of_endless_delay(note: str) -> bool:
    """Whether a threshold's note says that the protocol decides only once attackers stop."""
    return "promises a decision only once attackers fall silent" in note


def warns_of_scp_stall(note: str) -> bool:
    """Whether a threshold's note names the known attack that stalls SCP."""
    return "SCP promises a decision only once attackers fall silent" in note
