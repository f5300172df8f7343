"""Warns of a reference update (guide) that has too little data, or has learned nothing.

The guide is an update that is trained on a small public *root set*; the hospitals' updates are
compared with it.
"""

from collections.abc import Iterator
from typing import Final

import numpy as np

from tclearn.fl.data import Cohort
from tclearn.formatting.humanize import plural

from ...coalition.bootstrap import Coalition
from ...coalition.outcome import Outcome

EVENTS_MIN: Final = 10
"""The fewest events of a root set without a warning: a rule of thumb, not a measured limit."""


def warn_of_weak_guide(coalition: Coalition, outcome: Outcome) -> Iterator[str]:
    """Yield a warning for a root set with few events, and one for guides without length."""
    if coalition.plan.guide is None:
        return
    count, words = _count_rarest(coalition.cohort)
    if count < EVENTS_MIN:
        yield (
            f"the root set has {words}, so the reference update may mislead; "
            "raise data.root_fraction"
        )
    steps = [row.guided_step for row in outcome.defences if row.guided_step is not None]
    if idle_count := sum(not step.guide_length_ppm for step in steps):
        yield (
            f"in {plural(idle_count, 'round')}, training on the root set diverged or changed "
            "nothing, so no weight could move; check training.learning_rate and any training.loop"
        )


def _count_rarest(cohort: Cohort) -> tuple[int, str]:
    """The events of the root set, its rows of the rarest class, or else all its rows."""
    labels = cohort.root_set.labels
    if cohort.task.name == "survival":
        event_count = int(labels.sum())  # its strata are the events
        return event_count, plural(event_count, "event")
    if not cohort.task.has_classes:
        return len(labels), plural(len(labels), "row")
    counts = np.bincount(labels, minlength=len(cohort.class_names))
    count = int(counts.min())
    return count, f"{plural(count, 'row')} of the class '{cohort.class_names[counts.argmin()]}'"
