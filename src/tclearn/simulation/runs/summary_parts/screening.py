"""The part of a run's summary on the encrypted screening of its test set."""

from typing import TYPE_CHECKING

from tclearn.formatting.humanize import percent_of_one

from ...screening.result import Screening
from .part import Lines

if TYPE_CHECKING:
    from tclearn.config.scenario import Scenario

    from ...coalition.bootstrap import Coalition
    from ...coalition.outcome import Outcome


def measure_screening(
    scenario: "Scenario", coalition: "Coalition", outcome: "Outcome"
) -> Screening | None:
    """Screen the test set with the accepted model, if the scenario asks for it.

    This has real times and fresh randomness, so it is no part of `write_results`.
    """
    if scenario.screening is None or outcome.stopped_by is not None:
        return None
    from ...screening.trial import screen_test_set

    count = scenario.screening.patients
    return screen_test_set(coalition.cohort, outcome.model, count, scenario.seed)


def screening_rows(screening: Screening) -> Lines:
    """Yield the lines on how well encrypted screening agrees with plaintext, and its diagnoses."""
    agreement = f"{percent_of_one(screening.same_class)} classified as in plaintext"
    yield "screened", f"{screening.patients} patients under encryption, {agreement}"
    if screening.diagnoses:
        yield from screening.diagnoses.rows()
