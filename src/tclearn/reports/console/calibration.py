"""Measured acceptance rates as a table."""

from collections.abc import Iterator

from tclearn.config.schema.units import PPM
from tclearn.formatting.humanize import percent
from tclearn.formatting.parts import Part, Table
from tclearn.studies.calibration.result import Calibration


def calibration_parts(calibration: Calibration) -> Iterator[Part]:
    """Yield one row for clean models and one per attack."""
    rates = {"good": calibration.good, **calibration.attacks}
    if calibration.poisoned is not None and len(calibration.attacks) > 1:
        rates["all poisoned"] = calibration.poisoned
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
        f"Acceptance rates of honest hospitals in {len(calibration.seeds)} runs of "
        f"{calibration.scenario}; {percent(round(calibration.confidence * PPM))} confidence "
        "intervals over runs."
    )
