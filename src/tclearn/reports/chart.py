"""Charts as values, independent of how they are drawn.

`drawing` draws them for a page and for a paper, through `vega` or `svg_charts`.
Colours are roles (`palette`). Texts are plain text.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal, TypeAlias

from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.keys.identity import NodeId
from tclearn.formatting.parts import Role

Place: TypeAlias = float | int | str
"""A position on an axis: a number, or the name of a category."""
Look: TypeAlias = Literal["line", "points", "line+points", "steps", "theory"]
"""The style of a line; ``theory`` is dashed, and never a measurement."""
Symbol: TypeAlias = Literal["circle", "cross", "diamond", "square", "triangle"]


@dataclass(frozen=True, slots=True)
class ChartAxis:
    """One axis of a figure."""

    title: str
    """The quantity, with its unit."""
    low: float | None = None
    """The lower end; None to fit the values."""
    high: float | None = None
    """The upper end; None to fit the values."""
    percent: bool = False
    """Whether its values are fractions, shown as percentages."""
    whole: bool = False
    """Whether its values are integers."""
    log: bool = False
    """Whether its scale is logarithmic."""


@dataclass(frozen=True, slots=True)
class Line:
    """One data series."""

    name: str
    """Its legend entry; empty for none."""
    x: tuple[float, ...]
    y: tuple[float | None, ...]
    """The values; None is a gap."""
    role: Role
    """Its colour."""
    look: Look = "line+points"
    """Its style."""
    symbol: Symbol = "circle"
    low: tuple[float | None, ...] = ()
    """Lower ends of the intervals, one for each place; empty if there are none."""
    high: tuple[float | None, ...] = ()
    """Upper ends of the intervals."""
    notes: tuple[str, ...] = ()
    """A tooltip for each point; may be empty."""
    size: float = 1.0
    """The size of its points; larger ones stay visible behind others at the same position."""


@dataclass(frozen=True, slots=True)
class Band:
    """A labelled interval of the horizontal axis."""

    name: str
    start: float
    end: float


@dataclass(frozen=True, slots=True)
class LineChart:
    """Lines and points over two axes."""

    key: str
    """A stable id, used for its file and its anchor in the page."""
    title: str
    about: str
    """A caption of one or two sentences."""
    x: ChartAxis
    y: ChartAxis
    lines: tuple[Line, ...]
    bands: tuple[Band, ...] = ()
    """The intervals shaded behind the lines."""


@dataclass(frozen=True, slots=True)
class Bars:
    """One bar for each category."""

    name: str
    """Their legend entry."""
    values: tuple[float | None, ...]
    """Their lengths, in the order of the categories."""
    role: Role
    """Their colour."""
    notes: tuple[str, ...] = ()
    """A tooltip for each bar; may be empty."""
    low: tuple[float | None, ...] = ()
    """Lower ends of the intervals, one for each bar; empty if there are none."""
    high: tuple[float | None, ...] = ()
    """Upper ends of the intervals."""


@dataclass(frozen=True, slots=True)
class BarChart:
    """Bars over categories."""

    key: str
    """A stable id, used for its file and its anchor in the page."""
    title: str
    about: str
    """The caption."""
    x: ChartAxis
    """The axis of the categories."""
    y: ChartAxis
    """The axis of the lengths."""
    categories: tuple[Place, ...]
    bars: tuple[Bars, ...]
    """The data series, each with one bar for each category."""
    stacked: bool = False
    """Whether the bars of one category are stacked."""
    lying: bool = False
    """Whether the bars are horizontal, for categories with long names."""
    dots: bool = False
    """Whether a point marks the end of each bar instead, so that the axis need not start at 0."""


@dataclass(frozen=True, slots=True)
class HeatMap:
    """A table of numbers as colours."""

    key: str
    """A stable id, used for its file and its anchor in the page."""
    title: str
    about: str
    """The caption."""
    x: ChartAxis
    """The axis of the columns."""
    y: ChartAxis
    """The axis of the rows, the first one on top."""
    columns: tuple[str, ...]
    rows: tuple[str, ...]
    values: tuple[tuple[float | None, ...], ...]
    """By row and column; None is a gap."""
    unit: ChartAxis
    """The quantity that the colour shows."""
    marks: tuple[tuple[str, ...], ...] = ()
    """The text on each cell; may be empty."""
    notes: tuple[tuple[str, ...], ...] = ()
    """A tooltip for each cell; may be empty."""


@dataclass(frozen=True, slots=True)
class RadarChart:
    """Shares from 0 to 1 on axes around a centre."""

    key: str
    """A stable id, used for its file and its anchor in the page."""
    title: str
    about: str
    """The caption."""
    axes: tuple[str, ...]
    """Their names, clockwise from the top."""
    series: tuple[Bars, ...]
    """Each with a value for every axis; None where it was not measured."""


@dataclass(frozen=True, slots=True)
class NodeKind:
    """A style of nodes."""

    name: str
    """Its legend entry."""
    role: Role
    """Its colour."""
    symbol: Symbol


@dataclass(frozen=True, slots=True)
class ChartNode:
    """A node in a picture of quorum sets."""

    name: str
    """Its label."""
    kind: NodeKind
    note: str = ""
    """Its tooltip."""
    group: str = ""
    """Its organisation, which names a set that has no other nodes."""


@dataclass(frozen=True, slots=True)
class QuorumChart:
    """Each distinct quorum set with its inner sets, and the nodes that declare it."""

    key: str
    """A stable id, used for its file and its anchor in the page."""
    title: str
    about: str
    """The caption."""
    nodes: Mapping[NodeId, ChartNode]
    """The most important first: a large picture omits the quorum sets of the last."""
    quorum_sets: Mapping[NodeId, QuorumSet | None]
    """Of each node; None if it is unknown."""


VegaChart: TypeAlias = LineChart | BarChart | HeatMap
Chart: TypeAlias = VegaChart | RadarChart | QuorumChart
