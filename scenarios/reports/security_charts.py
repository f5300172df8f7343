"""Six measures of a run's security, and the table of principles."""

from collections.abc import Iterator

from ..text.parts import Role
from .chart import Axis, BarChart, Bars, Cell, Table
from .dimensions import Dimension, dimensions
from .measured import Measured
from .page_parts import Part
from .principles import Check, Cover, Principle, principles

_COVERS: dict[Cover, tuple[str, Role]] = {
    "covered": ("✓ covered", "accepted"),
    "partly": ("◐ partly", "undecided"),
    "uncovered": ("✕ uncovered", "rejected"),
}


def security_parts(measured: Measured, tolerated_loss_ppm: int) -> Iterator[Part]:
    """The six measures with their formulas, and the principles.

    Args:
        measured: The measurements of a run.
        tolerated_loss_ppm: How far below the mean a hospital may come out, by the run's rule.
    """
    found = dimensions(measured)
    yield _bars(found)
    yield _formulas(found)
    yield _principles(principles(measured, tolerated_loss_ppm))


def _bars(found: tuple[Dimension, ...]) -> BarChart:
    notes = tuple(f"{each.name}: {_share(each.value)}\n{each.formula}" for each in found)
    return BarChart(
        "dimensions",
        "Six measures of security",
        "100 % is the best possible value. A missing bar was not measured.",
        Axis(""),
        Axis("", 0.0, 1.0, percent=True),
        tuple(each.name for each in found),
        (Bars("this run", tuple(each.value for each in found), "global", notes),),
        lying=True,
    )


def _formulas(found: tuple[Dimension, ...]) -> Table:
    rows = tuple(
        (
            Cell(each.name),
            Cell(_share(each.value), number=True),
            Cell(each.sentence),
            Cell(each.formula, "neutral"),
        )
        for each in found
    )
    columns = ("measure", "value", "", "formula")
    return Table("formulas", "Formulas and inputs", "", columns, rows)


def _principles(found: tuple[Principle, ...]) -> Table:
    rows = tuple(
        (
            Cell(f"{each.number} {each.name}"),
            Cell(*_COVERS[each.cover]),
            Cell(each.mechanism),
            Cell("\n".join(map(_check, each.checks))),
        )
        for each in found
    )
    columns = ("principle", "this run", "mechanism", "metric")
    about = "EU, Ethics Guidelines for Trustworthy AI (2019), as far as a run can show them."
    return Table("principles", "Principles of trustworthy AI", about, columns, rows)


def _check(check: Check) -> str:
    return f"{'✓' if check.met else '✕'} {check.asks}: {check.found}"


def _share(value: float | None) -> str:
    return "not measured" if value is None else f"{value:.0%}"
