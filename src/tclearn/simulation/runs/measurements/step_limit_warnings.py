"""Warns of a step limit that is missing, clips most of each update, or may have hidden bad data.

G is the shared validation set.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from statistics import median
from typing import Final

from tclearn.config.scenario import Scenario
from tclearn.crypto.keys.identity import natural_sort_key
from tclearn.formatting.humanize import abbreviate_names

from ...coalition.bootstrap import Coalition
from ...coalition.learning.setup.step_trial import asks_for_step_limit
from ...coalition.learning.training.update_log import UpdateOutcome, UpdateRow
from ...coalition.outcome import Outcome

_NAMES_MAX: Final = 12
_REPEATED: Final = 2
"""The fewest bad updates that are worth a warning; one may be chance."""
_HARMFUL_SHARE: Final = 1 / 4
"""The least share of a hospital's updates that must be harmful for it to be named."""
_MIN_KEPT_SHARE: Final = 0.1
"""The limit is far too tight if most updates kept less than this share of their length."""


def warn_of_step_limit(scenario: Scenario, coalition: Coalition, outcome: Outcome) -> Iterator[str]:
    """Yield a warning for each side effect of the step limit."""
    if coalition.plan.step_limit is None:
        if asks_for_step_limit(scenario):
            yield (
                "the run had no step limit, because its calibration run on G diverged or did not "
                "change the model"
            )
        return
    yield from _warn_of_harmful_updates(outcome.counted_updates)
    honest = [row for row in outcome.updates if not row.origin.poisoned]
    shares = [row.origin.kept_share for row in honest if row.fate is UpdateOutcome.ACCEPTED]
    if shares and (kept := median(shares)) < _MIN_KEPT_SHARE:
        yield f"the step limit clipped the median honest update to {100 * kept:.2g} % of its norm"


def _warn_of_harmful_updates(updates: Sequence[UpdateRow]) -> Iterator[str]:
    """Warn of hospitals whose unclipped updates often failed on G; clipped ones may have passed."""
    made = Counter(row.instance for row in updates)
    harmful = Counter(row.instance for row in updates if row.origin.is_whole_harmful)
    # Two mild losses also happen to honest hospitals, unlike one that keeps an update whole.
    severe = {
        row.instance
        for row in updates
        if row.origin.is_whole_harmful and row.origin.kept_share == 1
    }
    named = [
        f"{name} ({harmful[name]} of {made[name]})"
        for name in sorted(harmful, key=natural_sort_key)
        if harmful[name] >= max(_REPEATED, _HARMFUL_SHARE * made[name])
        and (name in severe or harmful[name] > _REPEATED)
    ]
    if named:
        yield (
            f"updates of {abbreviate_names(named, _NAMES_MAX)} had large norms, and without "
            "clipping they lowered the score on G by more than the tolerance"
        )
