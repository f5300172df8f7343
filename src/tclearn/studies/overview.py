"""The leading table of a study of means: methods in rows, attacks in columns, mean ± interval."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from math import floor, log10
from typing import Final

from tclearn.formatting.humanize import percent_of_one, plural
from tclearn.formatting.parts import Span, Table, Text, strip_styles
from tclearn.simulation.runs.summary_parts.performance import name_metric

from .axes import FAULTY_AXIS, format_label, name_cell, shorten_axis
from .measures import BESIDE, MEASURES
from .results_schema import CellResult, Estimate, StudyFacts

TERMINAL_WIDTH: Final = 80
"""A wider table is printed in blocks of columns."""
_GAP: Final = 2
_UNITS: Final[Mapping[str, tuple[str, float]]] = {"ppm": ("%", 1e-4), "us": ("s", 1e-6)}
"""The unit in which a table shows a measure, and the factor that converts to it."""


@dataclass(frozen=True, slots=True)
class Layout:
    """The places of the axes in the table."""

    methods: tuple[str, ...]
    """The axes whose values name a row."""
    attack: str | None
    """The axis whose values are the columns; None if there is one column."""
    columns: tuple[str, ...]
    """The labels of the columns, those without an attack first."""

    def row_of(self, cell: CellResult) -> tuple[str, ...]:
        """The labels of a cell's row."""
        return _label_cell(cell, self.methods)

    def column_of(self, cell: CellResult) -> str:
        """The label of a cell's column."""
        return self.columns[0] if self.attack is None else format_label(cell.axes[self.attack])


def has_overview(results: StudyFacts) -> bool:
    """Whether the study asks all cells for the mean of one measure, and theory predicts none."""
    question = results.question
    is_mean = question.kind == "mean" and question.of is not None
    has_theory = any(cell.estimate.theory is not None for cell in results.cells)
    return is_mean and bool(results.cells) and not has_theory


def lay_out(results: StudyFacts) -> Layout:
    """Choose the axes of the rows and of the columns."""
    varying = [axis.name for axis in results.axes if len(axis.values) > 1]
    attack = _choose_attack_axis(varying, results.question.worst_over)
    methods = tuple(name for name in varying if name != attack)
    if attack is None:
        return Layout(methods, None, ("mean",))
    is_attacked: dict[str, bool] = {}
    for cell in results.cells:
        label = format_label(cell.axes[attack])
        poisoned_count = cell.measures.get("poisoned_count", {}).get("max")
        is_attacked[label] = is_attacked.get(label, False) or bool(poisoned_count)
    return Layout(methods, attack, tuple(sorted(is_attacked, key=is_attacked.__getitem__)))


def _choose_attack_axis(varying: Sequence[str], worst_over: str | None) -> str | None:
    if len(varying) < 2:
        return None
    named = [name for name in varying if "attack" in name.lower()]
    candidates = (worst_over, *named, FAULTY_AXIS, varying[-1])
    return next(name for name in candidates if name in varying)


def overview_tables(results: StudyFacts) -> Iterator[Table]:
    """Yield the table of the means, then those of paired differences and baselines, if any."""
    of = results.question.of or ""
    yield mean_table(results, of)
    if any(cell.difference for cell in results.cells):
        differences = _tabulate(results, of, lambda cell: cell.difference)
        title = f"minus {name_cell(results.question.against)}, paired by seed"
        yield replace(differences, key="differences", title=title)
    if baselines := _tabulate_baselines(results):
        yield baselines


def mean_table(results: StudyFacts, of: str) -> Table:
    """The table of the means of one measure."""
    table = _tabulate(results, of, lambda cell: _read_mean(cell, of))
    title = _name_measure(results, of)
    return replace(table, key=f"mean-{of}", title=title, about=_describe_intervals(results))


def split_columns(table: Table) -> Iterator[Table]:
    """Yield blocks of columns that fit a terminal; each repeats the labels of the rows."""
    lines = [table.columns, *table.rows]
    widths = [max(len(strip_styles(each)) for each in cells) for cells in zip(*lines, strict=True)]
    labels = [at for at, cell in enumerate(table.rows[0]) if isinstance(cell, str)]
    blocks: list[list[int]] = []
    for index in range(len(labels), len(widths)):
        if blocks and sum(widths[at] + _GAP for at in blocks[-1]) + widths[index] <= TERMINAL_WIDTH:
            blocks[-1].append(index)
        else:
            blocks.append([*labels, index])
    for block in blocks:
        rows = [[row[at] for at in block] for row in table.rows]
        yield Table([table.columns[at] for at in block], rows)


def _tabulate(results: StudyFacts, of: str, read: Callable[[CellResult], Estimate | None]) -> Table:
    layout = lay_out(results)
    by_row: dict[tuple[str, ...], dict[str, Estimate | None]] = {}
    for cell in results.cells:
        by_row.setdefault(layout.row_of(cell), {})[layout.column_of(cell)] = read(cell)
    rows: list[list[Text]] = [
        [*labels, *(_format_estimate(estimates.get(column), of) for column in layout.columns)]
        for labels, estimates in by_row.items()
    ]
    headings = [_name_column(layout.attack, label) for label in layout.columns]
    return Table([*map(shorten_axis, layout.methods), *headings], rows)


def _name_column(axis: str | None, label: str) -> str:
    """A heading that is understood alone, as the labels `none` and `0.5` are not."""
    if axis is None:
        return label
    if label == "none":
        return f"no {shorten_axis(axis)}"
    is_word = label[:1].isalpha() and label not in ("true", "false")
    return label if is_word else f"{shorten_axis(axis)} {label}"


def _tabulate_baselines(results: StudyFacts) -> Table | None:
    """The baselines that were trained, with rows only for the axes on which they depend."""
    of = results.question.of or ""
    headings = {
        name: heading
        for name, heading in BESIDE.get(of, {}).items()
        if any(_read_mean(cell, name)["value"] is not None for cell in results.cells)
    }
    if not headings:
        return None

    def group(axes: Sequence[str]) -> dict[tuple[str, ...], set[tuple[Span, ...]]]:
        groups: dict[tuple[str, ...], set[tuple[Span, ...]]] = {}
        for cell in results.cells:
            scores = tuple(_format_estimate(_read_mean(cell, name), of) for name in headings)
            groups.setdefault(_label_cell(cell, axes), set()).add(scores)
        return groups

    axes = [axis.name for axis in results.axes]
    for name in tuple(axes):
        others = [each for each in axes if each != name]
        if all(len(scores) == 1 for scores in group(others).values()):
            axes = others
    rows: list[list[Text]] = [[*labels, *scores.pop()] for labels, scores in group(axes).items()]
    columns = [*map(shorten_axis, axes), *headings.values()]
    return Table(columns, rows, key="baselines", title="baselines, without a coalition")


def _label_cell(cell: CellResult, axes: Sequence[str]) -> tuple[str, ...]:
    return tuple(format_label(cell.axes[name]) for name in axes)


def _read_mean(cell: CellResult, of: str) -> Estimate:
    mean = cell.estimate if of == cell.estimate.of else cell.estimate_measure(of)
    return {"value": mean.value, "low": mean.low, "high": mean.high}


def _find_unit(of: str) -> tuple[str, float]:
    unit = MEASURES[of].unit if of in MEASURES else ""
    return _UNITS.get(unit, (unit, 1.0))


def _format_estimate(estimate: Estimate | None, of: str) -> Span:
    """A mean ± the longer side of its interval, so that the printed range covers the interval."""
    if estimate is None or estimate["value"] is None:
        return Span("-", number=True)
    unit, factor = _find_unit(of)
    value = estimate["value"]
    decimals = 1 if unit == "%" else _count_decimals(value * factor)
    text = f"{value * factor:z,.{decimals}f}"
    if estimate["low"] is not None and estimate["high"] is not None:
        side = max(value - estimate["low"], estimate["high"] - value)
        text += f" ± {side * factor:,.{decimals}f}"
    return Span(text, number=True)


def _count_decimals(value: float) -> int:
    """The decimals that give four significant digits."""
    return max(0, 3 - floor(log10(abs(value)))) if value else 0


def _name_measure(results: StudyFacts, of: str) -> str:
    meaning = MEASURES[of].meaning if of in MEASURES else ""
    metric, *others = {cell.metric for cell in results.cells}
    if of == "test_score" and metric is not None and not others:
        meaning = f"{name_metric(metric)} of the final model on the test set T"
    unit, _ = _find_unit(of)
    name = f"{of} in {unit}" if unit else of
    return f"{name}: {meaning}" if meaning else name


def _describe_intervals(results: StudyFacts) -> str:
    counts = sorted({cell.replications for cell in results.cells})
    seeds = plural(counts[-1], "seed")
    if len(counts) > 1:
        seeds = f"{counts[0]} to {seeds}"
    if all(cell.estimate.low is None for cell in results.cells):
        return f"mean of {seeds}, without an interval"
    return f"mean ± {percent_of_one(results.question.confidence, 0)} confidence interval, {seeds}"
