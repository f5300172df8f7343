"""Measured acceptance rates as a table."""

from collections.abc import Iterator

from tclearn.config.units import PPM
from tclearn.formatting.humanize import percent
from tclearn.formatting.parts import Part, Table
from tclearn.studies.calibration.result import Calibration


def calibration_parts(found: Calibration) -> Iterator[Part]:
    """Yield one row for clean models and one per attack."""
    rates = {"good": found.good, **found.attacks}
    if found.poisoned is not None and len(found.attacks) > 1:
        rates["all poisoned"] = found.poisoned
    rows = [
        (
            name,
            percent(rate.rate_ppm),
            f"{percent(rate.low_ppm)} to {percent(rate.high_ppm)}",
            str(rate.count),
            str(rate.runs),
        )
        for name, rate in rates.items()
    ]
    yield from (Table(("candidate", "accepted", "interval", "verdicts", "runs"), rows), "")
    yield (
        f"Acceptance rates of honest hospitals in {len(found.seeds)} runs of {found.scenario};"
        f" {percent(round(found.confidence * PPM))} confidence intervals over runs."
    )
