"""Charts of the final model's predictions on the test set T, chosen by the kind of task."""

from collections.abc import Callable, Iterator, Mapping
from typing import TYPE_CHECKING, Final

import numpy as np
from numpy.typing import NDArray

from tclearn.fl.tasks.ranking import mean_auroc
from tclearn.formatting.humanize import percent, percent_of_one
from tclearn.formatting.parts import Role
from tclearn.simulation.runs.errors import ReportError
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.runs.summary_parts.performance import PREDICTIONS_FILE
from tclearn.studies.statistics import rate_interval

from ..charts.chart import ChartAxis, Line, LineChart
from ..charts.palette import SERIES, series
from ..page.parts import Absent, Choice, Part
from .curves import ROWS_MIN, Numbers, choose_times, group_by_rank, kaplan_meier_points, roc_points

if TYPE_CHECKING:
    import pandas as pd

TARGETS_MAX: Final = 4
"""The most targets of a regression that get a chart."""
_RISKS: Final[Mapping[int, Mapping[str, Role]]] = {
    1: {"all patients": "global"},
    2: {"low risk": "series-1", "high risk": "series-5"},
    3: {"low risk": "series-1", "middle risk": "series-2", "high risk": "series-5"},
}
"""The names and colours of the risk groups in a survival chart, by the number of groups."""
_POOLED: Final = f"To protect individual patients, each step covers at least {ROWS_MIN} rows."
_TIED_SHARE_MAX: Final = 0.001
"""A smaller share of tied pairs moves an AUROC by less than half of its last printed digit."""
_SATURATED: Final = (
    "Probabilities that round to 0 or 1 form one straight step, "
    "so the area under such a curve is not the model's AUROC."
)
_TOO_FEW: Final = (
    "the test set has too few rows of each outcome for a curve that protects individual patients"
)


def prediction_parts(run: RunResult) -> Iterator[Part]:
    """The chart of the run's task, if it has one.

    Raises:
        ReportError: The table of predictions is missing or damaged.
    """
    draw = _CHARTS.get(run.scenario.task)
    if draw is None or run.facts.performance is None:
        return
    table = run.predictions
    numbers = table.select_dtypes("float64")
    if np.isfinite(numbers.to_numpy()).all():
        yield from draw(table)
    else:
        yield Absent("The curve on the test set", "some predictions are not finite")


def _read_columns(table: "pd.DataFrame", prefix: str) -> dict[str, Numbers]:
    """The columns ``prefix_NAME`` by name; a single one may have no name."""
    return {
        column.partition("_")[2]: table[column].to_numpy(np.float64)
        for column in table.columns
        if column.partition("_")[0] == prefix
    }


def _pair_targets(table: "pd.DataFrame") -> dict[str, tuple[Numbers, Numbers]]:
    """The truth and the prediction of each target."""
    truths = _read_columns(table, "true")
    predictions = _read_columns(table, "prediction")
    if truths.keys() != predictions.keys():
        raise ReportError(f"{PREDICTIONS_FILE} is damaged: a target lacks one of its columns")
    return {name: (truths[name], predictions[name]) for name in truths}


def _chart_classes(table: "pd.DataFrame") -> Iterator[Part]:
    probabilities = list(_read_columns(table, "probability").items())
    if probabilities and "label" in table:
        labels = table["label"].to_numpy()
        shown = probabilities[1:] if len(probabilities) == 2 else probabilities
        yield _chart_roc({name: (labels == name, probability) for name, probability in shown})
        if len(probabilities) == 2:
            name, risks = probabilities[1]
            yield from _chart_risks(name, labels == name, risks)


def _chart_risks(name: str, positive: NDArray[np.bool_], risks: Numbers) -> Iterator[LineChart]:
    """Yield the calibration plot of a binary outcome, unless T has too few rows of a class."""
    groups = group_by_rank(risks, 10, 4 * ROWS_MIN)
    if not groups or min(positive.sum(), (~positive).sum()) < ROWS_MIN:
        return

    predicted = tuple(float(risks[rows].mean()) for rows in groups)
    observed = tuple(float(positive[rows].mean()) for rows in groups)
    intervals = [rate_interval(int(positive[rows].sum()), len(rows), 0.95) for rows in groups]
    low = tuple(interval.low for interval in intervals)
    high = tuple(interval.high for interval in intervals)
    diagonal = (0, max(*predicted, *high))  # the risks of a rare outcome fill the plot too
    yield LineChart(
        key="calibration",
        title="Calibration on the test set",
        about=f"The risk of class '{name}', grouped by predicted risk. Points below the line are "
        "overestimates. Bars are 95 % Wilson intervals, which assume independent rows.",
        x=ChartAxis("mean predicted risk", low=0, percent=True),
        y=ChartAxis("observed rate", low=0, percent=True),
        lines=(
            Line(
                name="group",
                x=predicted,
                y=observed,
                role="global",
                look="points",
                low=low,
                high=high,
            ),
            Line(name="calibrated", x=diagonal, y=diagonal, role="neutral", look="theory"),
        ),
    )


def _chart_labels(table: "pd.DataFrame") -> Iterator[Part]:
    if pairs := _pair_targets(table):
        yield _chart_roc(
            {name: (truth > 0, probability) for name, (truth, probability) in pairs.items()}
        )


def _chart_roc(outcomes: Mapping[str, tuple[NDArray[np.bool_], Numbers]]) -> Part:
    """Draw a ROC curve for each of the most frequent outcomes, against all other rows."""
    saturated = {name for name, columns in outcomes.items() if _is_saturated(*columns)}
    lines: list[Line] = []
    for name in sorted(outcomes, key=lambda name: -int(outcomes[name][0].sum())):
        positive, scores = outcomes[name]
        if len(lines) < len(SERIES) and (points := roc_points(scores, positive)):
            entry = name or "positive"
            if len(outcomes) > 1 and name not in saturated:
                entry += f": {percent(mean_auroc(scores[:, None], positive[:, None]))}"
            x, y = zip(*points, strict=True)
            lines.append(Line(name=entry, x=x, y=y, role=series(len(lines)), look="line"))
    if not lines:
        return Absent("The ROC curve", _TOO_FEW)

    about = f"The final model. {_POOLED}"
    if len(outcomes) > max(1, len(saturated)):
        about += " A number in the legend is the AUROC of that outcome against the rest."
    if saturated:
        about += f" {_SATURATED}"
    if len(lines) < len(outcomes):
        about += f" Of {len(outcomes)} outcomes, the rarest are omitted."

    return LineChart(
        key="roc",
        title="ROC curve on the test set",
        about=about,
        x=ChartAxis("false positive rate (1 - specificity)", 0, 1, percent=True),
        y=ChartAxis("true positive rate (sensitivity)", 0, 1, percent=True),
        lines=(*lines, Line(name="chance", x=(0, 1), y=(0, 1), role="neutral", look="theory")),
    )


def _is_saturated(positive: NDArray[np.bool_], risks: Numbers) -> bool:
    """Whether so many risks are tied at exactly 0 or 1 that the curve misstates the AUROC."""
    cases = risks[positive]
    controls = risks[~positive]
    tied_pairs = sum(int((cases == end).sum()) * int((controls == end).sum()) for end in (0, 1))
    return tied_pairs > _TIED_SHARE_MAX * len(cases) * len(controls)


def _chart_survival(table: "pd.DataFrame") -> Iterator[Part]:
    truths = _read_columns(table, "true")
    predictions = _read_columns(table, "prediction")
    if (len(truths), len(predictions)) != (2, 1):
        raise ReportError(f"{PREDICTIONS_FILE} is damaged: expected a time, an event and a risk")
    ((unit, times), (_, events)), (risks,) = truths.items(), predictions.values()

    groups = group_by_rank(risks, len(_RISKS), 4 * ROWS_MIN)
    grid = choose_times(times)
    lines = []
    for rows, (name, role) in zip(groups, _RISKS.get(len(groups), {}).items(), strict=True):
        x, y = zip(*kaplan_meier_points(times[rows], events[rows] > 0, grid), strict=True)
        notes = tuple(f"{name}: {percent_of_one(s, 0)} at {t:g}" for t, s in zip(x, y, strict=True))
        lines.append(Line(name, x, y, role, notes=notes, size=0.5))
    if all(len(line.x) == 1 for line in lines):
        yield Absent("The Kaplan-Meier curves", _TOO_FEW)
        return

    yield LineChart(
        key="kaplan-meier",
        title="Kaplan-Meier curves on the test set",
        about=f"Groups of about equal size by predicted risk, estimated at fixed times. {_POOLED}",
        x=ChartAxis("time" if unit.isdigit() else unit, low=0),
        y=ChartAxis("without an event", 0, 1, percent=True),
        lines=tuple(lines),
    )


def _chart_regression(table: "pd.DataFrame") -> Iterator[Part]:
    pairs = list(_pair_targets(table).items())
    if len(table) < ROWS_MIN:
        yield Absent("The calibration", _TOO_FEW)
        return
    charts = tuple(
        ((name,), _chart_calibration(f"calibration-{number}", name or "value", *columns))
        for number, (name, columns) in enumerate(pairs[:TARGETS_MAX], 1)
    )
    if len(charts) > 1:
        yield Choice("calibration", (("target", tuple(name for (name,), _ in charts)),), charts)
    else:
        yield from (chart for _, chart in charts)
    if len(pairs) > TARGETS_MAX:
        yield Absent(f"{len(pairs) - TARGETS_MAX} more targets", f"see {PREDICTIONS_FILE}")


def _chart_calibration(key: str, name: str, truth: Numbers, predicted: Numbers) -> LineChart:
    groups = group_by_rank(predicted, 10)
    x = tuple(float(predicted[rows].mean()) for rows in groups)
    y = tuple(float(truth[rows].mean()) for rows in groups)
    spreads = [float(truth[rows].std()) for rows in groups]
    means = Line(
        name="mean of a group",
        x=x,
        y=y,
        role="global",
        look="points",
        low=tuple(mean - spread for mean, spread in zip(y, spreads, strict=True)),
        high=tuple(mean + spread for mean, spread in zip(y, spreads, strict=True)),
        notes=tuple(f"predicted {a:.4g}, observed {b:.4g}" for a, b in zip(x, y, strict=True)),
    )

    return LineChart(
        key=key,
        title="Observed against predicted on the test set",
        about=f"Groups of {ROWS_MIN} rows or more by prediction; bars are one standard deviation.",
        x=ChartAxis(f"predicted {name}"),
        y=ChartAxis(f"observed {name}"),
        lines=(
            means,
            Line(name="equal", x=(x[0], x[-1]), y=(x[0], x[-1]), role="neutral", look="theory"),
        ),
    )


_CHARTS: Final[Mapping[str, Callable[["pd.DataFrame"], Iterator[Part]]]] = {
    "classification": _chart_classes,
    "multi-label": _chart_labels,
    "survival": _chart_survival,
    "regression": _chart_regression,
}
"""The function that charts the predictions of each task; a segmentation has only its scores."""
