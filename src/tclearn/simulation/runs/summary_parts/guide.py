"""The guided steps of a run, and the poison that they contain.

The *guide* is a reference update, trained on a small public root set. A guided step takes its
length from the guide.
"""

from dataclasses import dataclass

from tclearn.config.schema.units import PPM
from tclearn.formatting.humanize import plural

from .part import Lines, StoppedRun


@dataclass(frozen=True, slots=True, kw_only=True)
class GuideResult:
    """The root set's size, the step lengths and the accepted poison of a run with a guide."""

    root_rows: int
    """The rows of the root set."""
    lengths: tuple[float | None, ...]
    """The length of the guided step in each round; None if no candidate stated one."""
    poisoned_averaged: int
    """The poisoned updates that are part of an accepted model."""


def measure_guide(run: StoppedRun) -> GuideResult | None:
    """Summarise the guided steps of a run; None if it has no guide."""
    guide = run.coalition.plan.guide
    if guide is None:
        return None
    steps = [row.guided_step for row in run.outcome.defences]
    poisoned = [row for row in run.outcome.updates if row.origin.poisoned]
    return GuideResult(
        root_rows=len(guide.root_set),
        lengths=tuple(
            None if step is None else step.guide_length_ppm * step.factor_ppm / PPM**2
            for step in steps
        ),
        poisoned_averaged=sum(row.fate == "accepted" for row in poisoned),
    )


def guide_rows(result: GuideResult) -> Lines:
    """Yield the lines on the root set, and on the poison in accepted models."""
    rows = plural(result.root_rows, "public row")
    source = f"{rows}, whose patients have no differential privacy"
    yield "guide", f"the reference update is trained on {source}"
    if result.poisoned_averaged:
        updates = plural(result.poisoned_averaged, "poisoned update")
        yield "poison", f"its harm is bounded, but the accepted models contain {updates}"
