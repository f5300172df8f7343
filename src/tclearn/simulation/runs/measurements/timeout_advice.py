"""Suggests longer timeouts if a round may not fit into them. A run suggests no other setting."""

from collections.abc import Iterator

from tclearn.config.scenario import Scenario
from tclearn.config.schema.units import format_duration
from tclearn.formatting.settings import format_options

from ...coalition.bootstrap import Coalition
from ...coalition.outcome import Outcome, RoundRow
from ...coalition.timeouts import find_short_timeouts


def warn_of_short_timeouts(
    scenario: Scenario, coalition: Coalition, outcome: Outcome
) -> Iterator[str]:
    """Yield a warning with timeouts that suffice, if something was late and they may be short."""
    # The estimate is cautious, so it is worth a warning only if something was indeed late.
    if not any(map(_shows_lateness, outcome.rounds)):
        return
    needs_us = find_short_timeouts(scenario, coalition)
    settings = (f"{key}={format_duration(needed_us)}" for key, needed_us in needs_us.items())
    if options := format_options(settings):
        yield f"the timeouts may be too short for the slowest hospital and route; try {options}"


def _shows_lateness(row: RoundRow) -> bool:
    return bool(row.late) or (row.loss is not None and row.loss.cause.may_be_timeout)
