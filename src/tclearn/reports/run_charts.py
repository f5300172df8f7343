"""Charts of a run's tables: learning, validation and costs.

L is a hospital's local validation set.
"""

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING, Any, Literal

from tclearn.consensus.statements import REASON_DEADLINE
from tclearn.formatting.humanize import duration, percent, plural, size
from tclearn.formatting.parts import Role
from tclearn.ledger.format.labels import EMPTY, label_block
from tclearn.simulation.runs.reading.results import RunResult, find_chain, tabulate_scores
from tclearn.simulation.runs.stored.recalls import restored_heights
from tclearn.simulation.runs.summary_parts.performance import name_metric

from .chain.blocks import read_steps
from .charts.chart import Band, BarChart, Bars, ChartAxis, HeatMap, Line, LineChart, Look
from .charts.downsampling import PLACES_MAX, POINTS_MAX, label_heights, split_into_groups
from .charts.fault_bands import bands
from .charts.palette import series
from .page.parts import Absent, Part

if TYPE_CHECKING:
    import pandas as pd

_MILLION = 1_000_000
_ROLLBACK = "roll-back"
_TYPES: dict[str, tuple[str, Role]] = {
    "accepted": ("accepted", "accepted"),
    "rejected": ("rejected", "rejected"),
}
_LOSSES = {
    "classification": "cross entropy",
    "survival": "Cox loss",
    "segmentation": "cross entropy + soft Dice loss",
    "regression": "squared error, standardised",
    "multi-label": "binary cross entropy",
}


def learning_charts(run: RunResult) -> Iterator[Part]:
    """Yield the charts of the score and the loss on the shared validation set G in each round.

    Raises:
        ReportError: The table of rounds is missing or damaged.
    """
    rounds = run.rounds
    rounds = rounds[rounds["type"].isin(list(_TYPES))]
    spans = bands(run.scenario, run.rounds)
    yield _accuracy(run, rounds, spans)
    if rounds["global_loss"].notna().any():
        yield _loss(rounds, spans, _LOSSES.get(run.scenario.task, "loss"))


def _accuracy(run: RunResult, rounds: "pd.DataFrame", spans: tuple[Band, ...]) -> LineChart:
    current = _current_scores(run)
    lines = [current]
    for kind, (name, role) in _TYPES.items():
        candidates = rounds[(rounds["type"] == kind) & rounds["global_score"].notna()]
        if kind == "accepted" and len(candidates) > POINTS_MAX:
            continue  # the line shows them
        lines.append(
            Line(
                name=f"candidate {name}",
                x=tuple(int(value) for value in candidates["height"]),
                y=tuple(int(value) / _MILLION for value in candidates["global_score"]),
                role=role,
                look="points",
                symbol="circle" if kind == "accepted" else "cross",
                notes=tuple(
                    f"block {row.height}: {percent(row.global_score)}, {name}\n"
                    f"proposed by {row.proposer}, {row.accept_count} for, "
                    f"{row.reject_count} against"
                    for row in _rows(candidates)
                ),
            )
        )
    lines.append(_rollbacks(run, current))

    metric = name_metric(run.scenario.validation.score)
    return LineChart(
        key="accuracy",
        title=f"Validation {metric} of each candidate",
        about="Hospitals vote on this score. G is the shared validation set. The line is the "
        "global model.",
        x=ChartAxis("block", whole=True),
        y=ChartAxis(f"{metric} on G", percent=True),
        lines=tuple(line for line in lines if line.x),
        bands=spans,
    )


def _current_scores(run: RunResult) -> Line:
    """The score of the global model after each round and rollback, from the initial model on."""
    score = run.facts.global_score
    rounds = run.rounds
    restored = (
        restored_heights(run.reference.directory) if (rounds["type"] == _ROLLBACK).any() else {}
    )
    current_score = None if score is None or score.first is None else score.first / _MILLION
    scores = {0: current_score}
    for row in _rows(rounds[rounds["type"].isin([*_TYPES, _ROLLBACK])]):
        if row.type == "accepted":
            current_score = int(row.global_score) / _MILLION
        elif row.type == _ROLLBACK:
            current_score = scores.get(restored[row.height]) if row.height in restored else None
        scores[int(row.height)] = current_score
    return Line(
        name="global model", x=tuple(scores), y=tuple(scores.values()), role="global", look="steps"
    )


def _rollbacks(run: RunResult, current: Line) -> Line:
    heights = tuple(map(int, run.rounds[run.rounds["type"] == _ROLLBACK]["height"]))
    scores = dict(zip(current.x, current.y, strict=True))
    notes = tuple(f"block {height}: an earlier model is restored" for height in heights)
    places = tuple(scores[height] for height in heights)
    return Line(
        name="rollback",
        x=heights,
        y=places,
        role="local",
        look="points",
        symbol="diamond",
        notes=notes,
        size=2,
    )


def _loss(rounds: "pd.DataFrame", spans: tuple[Band, ...], title: str) -> LineChart:
    lines = []
    for kind, (name, role) in _TYPES.items():
        candidates = rounds[(rounds["type"] == kind) & rounds["global_loss"].notna()]
        losses = [float(value) for value in candidates["global_loss"]]
        joined: Look = "line" if len(candidates) > POINTS_MAX else "line+points"
        lines.append(
            Line(
                name=f"candidate {name}",
                x=tuple(int(value) for value in candidates["height"]),
                y=tuple(loss if 0 < loss < math.inf else None for loss in losses),
                role=role,
                look=joined if kind == "accepted" else "points",
                symbol="circle" if kind == "accepted" else "cross",
                notes=tuple(
                    f"block {height}: loss {loss:.4g}, {name}"
                    for height, loss in zip(candidates["height"], losses, strict=True)
                ),
            )
        )
    return LineChart(
        key="loss",
        title="Validation loss of each candidate",
        about="The scale is logarithmic. An infinite loss is a gap.",
        x=ChartAxis("block", whole=True),
        y=ChartAxis(title, log=True),
        lines=tuple(line for line in lines if line.x),
        bands=spans,
    )


def judgement_charts(run: RunResult) -> Iterator[Part]:
    """Yield the charts of each hospital's scores on G and L, and of the verdicts in each round.

    Raises:
        ReportError: A table is missing or damaged.
    """
    refused = {
        (int(row.slot), str(row.hospital)): str(row.reason)
        for row in _rows(run.verdicts)
        if not row.accept
    }
    for on, letter in (("global", "G"), ("local", "L")):
        chart = _scores(run, "global" if on == "global" else "local", letter, refused)
        if chart is not None:
            yield chart
    yield _votes(run) if len(run.rounds) <= POINTS_MAX else _summed_votes(run)


def _scores(
    run: RunResult,
    on: Literal["global", "local"],
    letter: str,
    refused: dict[tuple[int, str], str],
) -> HeatMap | Absent | None:
    table = tabulate_scores(run, on)
    if table.empty or not table.notna().any(axis=None):
        return None

    slots = split_into_groups([int(entry) for entry in table.index], PLACES_MAX)
    hospitals = _in_order(run, map(str, table.columns))
    values = [
        list(map(_lowest, split_into_groups(_as_integers(table[hospital]), PLACES_MAX)))
        for hospital in hospitals
    ]
    reasons = [
        [
            sorted({refused[at, hospital] for at in group if (at, hospital) in refused})
            for group in slots
        ]
        for hospital in hospitals
    ]

    present = [entry for row in values for entry in row if entry is not None]
    whose = "the shared validation set" if on == "global" else "its own local validation set"
    lowest = f" A cell is the lowest score of {len(slots[0])} rounds." if len(slots[0]) > 1 else ""
    chart = HeatMap(
        key=f"scores-{on}",
        title=f"Scores on {letter}",
        about=f"Each hospital's measurement on {letter}, {whose}.{lowest} A cross marks a "
        "rejection, a circle that no proposal came in time, and a gap that no score was computed.",
        x=ChartAxis("block"),
        y=ChartAxis(""),
        columns=tuple(str(group[0]) for group in slots),
        rows=tuple(hospitals),
        values=tuple(map(tuple, values)),
        unit=ChartAxis("score", min(0.5, *present) if present else 0.0, 1.0, percent=True),
        marks=tuple(tuple(map(_mark_reasons, row)) for row in reasons),
        notes=tuple(
            tuple(
                _score_note(hospital, letter, *cell) for cell in zip(slots, row, why, strict=True)
            )
            for hospital, row, why in zip(hospitals, values, reasons, strict=True)
        ),
    )
    if on == "global" and (table.nunique(axis="columns") <= 1).all():
        why = "all hospitals that scored a model got the same score; the Learning section plots it"
        return Absent(chart.title, why, chart)
    return chart


def _mark_reasons(reasons: Sequence[str]) -> str:
    return "○" if reasons == [REASON_DEADLINE] else "✕" if reasons else ""


def _lowest(scores: Sequence[int | None]) -> float | None:
    return min((score / _MILLION for score in scores if score is not None), default=None)


def _score_note(
    hospital: str, letter: str, slots: Sequence[int], value: float | None, reasons: Sequence[str]
) -> str:
    score = "not measured" if value is None else percent(value * _MILLION)
    judged = f"rejected: {', '.join(reasons)}" if reasons else "accepted"
    return f"{hospital}, {label_heights(slots)}\n{letter}: {score}\n{judged}"


def _in_order(run: RunResult, names: Iterable[str]) -> list[str]:
    """Sort hospitals' names in the order of the scenario; other names come last."""
    place = {name: number for number, name in enumerate(run.scenario.instances)}
    return sorted(names, key=lambda name: (place.get(name, len(place)), name))


def _rows(table: "pd.DataFrame") -> Iterable[Any]:
    """Iterate over the rows of a table, which have the columns as attributes."""
    return table.itertuples()


def _name_blocks(run: RunResult) -> list[str]:
    """Label each row of the rounds table from its block, which says more than the row's type."""
    cores = (step.block.core for step in read_steps(find_chain(run)))
    labels = {(core.height, core.type.value): label_block(core) for core in cores}
    names = []
    for row in _rows(run.rounds):
        label = labels.get((row.height, row.type), str(row.type))
        cause = getattr(row, "cause", "")  # a stored run may not have recorded it
        names.append(f"{label}: {cause}" if label == EMPTY and cause else label)
    return names


def _as_integers(column: "pd.Series[int]") -> list[int | None]:
    missing = column.isna()
    return [None if gap else int(value) for value, gap in zip(column, missing, strict=True)]


def _count_verdicts(run: RunResult) -> Iterator[tuple[str, Role, list[int]]]:
    """Yield each kind of verdict with its count per block; an empty block has no rejections."""
    rounds = run.rounds
    is_empty = [name.startswith(EMPTY) for name in _name_blocks(run)]
    against = list(zip(map(int, rounds["reject_count"]), is_empty, strict=True))
    yield "accept", "accepted", list(map(int, rounds["accept_count"]))
    yield "reject", "rejected", [0 if empty else count for count, empty in against]
    if any(is_empty):
        yield "empty block", "neutral", [count if empty else 0 for count, empty in against]


def _votes(run: RunResult) -> BarChart:
    rounds = run.rounds
    heights = tuple(int(height) for height in rounds["height"])
    notes = tuple(
        f"block {row.height}, {name}\n"
        f"{row.accept_count} for, {row.reject_count} against"
        + (f" ({row.reject_reasons})" if row.reject_reasons else "")
        + f"\n{plural(int(row.voter_count), 'vote')} in the certificate"
        for row, name in zip(_rows(rounds), _name_blocks(run), strict=True)
    )
    return BarChart(
        key="votes",
        title="Verdicts per block",
        about="The verdicts that each block records; a block may be decided before all have "
        "arrived. An empty block has no verdict on a candidate.",
        x=ChartAxis("block", whole=True),
        y=ChartAxis("verdicts"),
        categories=heights,
        bars=tuple(Bars(name, tuple(n), role, notes) for name, role, n in _count_verdicts(run)),
        stacked=True,
    )


def _summed_votes(run: RunResult) -> BarChart:
    heights = split_into_groups([int(height) for height in run.rounds["height"]], PLACES_MAX)
    sums = [
        (name, role, tuple(map(sum, split_into_groups(counts, PLACES_MAX))))
        for name, role, counts in _count_verdicts(run)
    ]
    notes = tuple(
        f"{label_heights(group)}\n{yes} for, {no} against"
        for group, yes, no in zip(heights, sums[0][2], sums[1][2], strict=True)
    )
    return BarChart(
        key="votes",
        title="Verdicts over the run",
        about=f"A bar sums the verdicts of {len(heights[0])} blocks.",
        x=ChartAxis("block", whole=True),
        y=ChartAxis("verdicts"),
        categories=tuple(group[0] for group in heights),
        bars=tuple(Bars(name, counts, role, notes) for name, role, counts in sums),
        stacked=True,
    )


def traffic_charts(run: RunResult) -> Iterator[Part]:
    """Yield the charts of latency, of the bytes between hospitals, and of each stage's costs.

    Raises:
        ReportError: A table is missing or damaged.
    """
    yield _latency(run)
    yield _chart_bytes_between(run)
    stages = run.stages
    yield from _stages(stages, "computing", "busy_us")
    yield from _stages(stages, "sending", "size_bytes")


def _latency(run: RunResult) -> LineChart:
    rounds = run.rounds
    times = [0, *(int(value) for value in rounds["decided_us"])]
    spans = [end - start for start, end in pairwise(times)]

    lines = []
    kinds = _name_blocks(run)
    for number, kind in enumerate(dict.fromkeys(kinds)):
        indices = [index for index, value in enumerate(kinds) if value == kind]
        name, role = _TYPES.get(kind, (kind, series(number + 3)))
        if len(indices) > POINTS_MAX:
            groups = split_into_groups(indices, POINTS_MAX)
            indices = [max(group, key=spans.__getitem__) for group in groups]
            name = f"{name} (slowest of {len(groups[0])})"
        lines.append(
            Line(
                name=name,
                x=tuple(int(rounds["height"].iloc[index]) for index in indices),
                y=tuple(spans[index] / 1000 for index in indices),
                role=role,
                look="points",
                symbol={"accepted": "circle", "rejected": "cross"}.get(kind, "diamond"),  # type: ignore[arg-type]  # symbols by name
                notes=tuple(
                    f"block {rounds['height'].iloc[index]}, {kind}\n{duration(spans[index])}"
                    for index in indices
                ),
            )
        )

    return LineChart(
        key="latency",
        title="Latency per block",
        about="Simulated time between two blocks: training, validation and agreement.",
        x=ChartAxis("block", whole=True),
        y=ChartAxis("milliseconds", low=0),
        lines=tuple(lines),
        bands=bands(run.scenario, rounds),
    )


def _describe_traffic(counts: Mapping[Any, Any]) -> str:
    """Count the messages sent, held back, cut off, lost and resent; zero counts are left out."""
    mishaps = {
        "held_count": "held back",
        "dropped_count": "cut off",
        "lost_count": "lost",
        "resent_count": "resent after a loss",
    }
    parts = [plural(int(counts["message_count"]), "message"), size(int(counts["size_bytes"]))]
    parts += (f"{int(counts[key])} {words}" for key, words in mishaps.items() if counts.get(key))
    return ", ".join(parts)


def _chart_bytes_between(run: RunResult) -> HeatMap:
    table = run.messages
    names = _in_order(run, {*table["sender"], *table["receiver"]})
    sent = {(row.sender, row.receiver): row for row in _rows(table)}

    values = []
    notes = []
    for sender in names:
        row_values: list[float | None] = []
        row_notes = []
        for receiver in names:
            row = sent.get((sender, receiver))
            row_values.append(None if row is None else int(row.size_bytes) / _MILLION)
            row_notes.append(
                "" if row is None else f"{sender} → {receiver}\n{_describe_traffic(row._asdict())}"
            )
        values.append(tuple(row_values))
        notes.append(tuple(row_notes))

    return HeatMap(
        key="bytes-between",
        title="Bytes between hospitals",
        about=f"In total {_describe_traffic(table.sum(numeric_only=True).to_dict())}.",
        x=ChartAxis("to"),
        y=ChartAxis("from"),
        columns=tuple(names),
        rows=tuple(names),
        values=tuple(values),
        unit=ChartAxis(
            "megabytes",
            0.0,
            max([*filter(None, (megabytes for row in values for megabytes in row)), 0.0]),
        ),
        notes=tuple(notes),
    )


def _stages(stages: "pd.DataFrame", kind: str, column: str) -> Iterator[BarChart]:
    """Yield a chart of the computing time or traffic of each stage, summed over all hospitals."""
    of_kind = stages[stages["kind"] == kind]
    if of_kind.empty:
        return

    sums = of_kind.groupby("stage", sort=False)[[column, "message_count"]].sum()
    sums = sums.sort_values(column, ascending=False)
    names = tuple(str(value) for value in sums.index)
    amounts = [int(value) for value in sums[column]]

    if kind == "computing":
        title = "Computing by purpose"
        unit = "simulated seconds"
        about = "Simulated time of all hospitals together."
        notes = [f"{name}: {duration(value)}" for name, value in zip(names, amounts, strict=True)]
    else:
        title = "Traffic by purpose"
        unit = "megabytes"
        about = "Bytes sent by all hospitals together."
        counts = [int(value) for value in sums["message_count"]]
        notes = [
            f"{name}: {plural(count, 'message')}, {size(value)}"
            for name, count, value in zip(names, counts, amounts, strict=True)
        ]
    role: Role = "series-1" if kind == "computing" else "series-2"
    bars = Bars(unit, tuple(amount / _MILLION for amount in amounts), role, tuple(notes))
    yield BarChart(
        key=f"stages-{kind}",
        title=title,
        about=about,
        x=ChartAxis(""),
        y=ChartAxis(unit),
        categories=names,
        bars=(bars,),
        horizontal=True,
    )
