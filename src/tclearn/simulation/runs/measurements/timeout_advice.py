"""Suggests longer timeouts, for the warnings of a run and for the advice after it."""

from collections.abc import Iterable
from math import ceil
from typing import Final

from tclearn.config.faults import Delay, Fault
from tclearn.config.schema.units import format_duration

from ...coalition.accounts import Accounts

TIMEOUT_MIN_US: Final = 5_000_000
"""The shortest timeout that is proposed; ten times a tiny one may still be too short."""
_SECOND_US: Final = 1_000_000

LOST_FOR_GOOD: Final = (
    "lost messages are never sent again; set network.retransmit to a time such as 200 ms, or "
    "lower network.loss"
)
"""What to say instead if the missing messages may have been lost, and are not just late."""


def suggest_timeouts(
    expired_key: str, accounts: Accounts, acted_faults: Iterable[Fault]
) -> tuple[str, ...]:
    """The settings, as ``--set`` takes them, that help after one of the two timeouts expired."""
    timeouts_us = {
        "proposal_timeout": accounts.proposal_timeout_us,
        "vote_timeout": accounts.vote_timeout_us,
    }
    # A delay holds up proposals and verdicts alike, so one longer timeout would expose the other.
    delays_us = (fault.extra_us for fault in acted_faults if isinstance(fault, Delay))
    needed_us = 10 * max(delays_us, default=0)
    longer_us = {key: needed_us for key, wait_us in timeouts_us.items() if wait_us < needed_us}
    longer_us[expired_key] = max(10 * timeouts_us[expired_key], TIMEOUT_MIN_US, needed_us)
    return tuple(
        f"protocol.{key}={format_duration(ceil(us / _SECOND_US) * _SECOND_US)}"
        for key, us in longer_us.items()
    )
