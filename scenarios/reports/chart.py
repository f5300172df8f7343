"""Charts as values, independent of how they are drawn.

`vega` describes them in the language of Vega-Lite, `drawing` draws that for a page and for a paper.
Colours are roles (`palette`). Texts are plain text.
"""

from dataclasses import dataclass
from typing import Literal, TypeAlias

from ..text.parts import Role

Place: TypeAlias = float | int | str
"""Where something stands on an axis: a number, or the name of a category."""
Look: TypeAlias = Literal["line", "points", "line+points", "steps", "theory"]
"""How a line is drawn; ``theory`` is dashed, and never a measurement."""
Symbol: TypeAlias = Literal["circle", "cross", "diamond", "square"]


@dataclass(frozen=True, slots=True)
class ChartAxis:
    """One axis of a figure."""

    title: str
    """What it measures, with its unit."""
    low: float | None = None
    """Where it begins; as the values ask for if None."""
    high: float | None = None
    """Where it ends; as the values ask for if None."""
    percent: bool = False
    """Whether its numbers are shares of one, to be shown in percent."""
    whole: bool = False
    """Whether its numbers are counts, with nothing between them."""
    log: bool = False
    """Whether its scale is logarithmic."""


@dataclass(frozen=True, slots=True)
class Line:
    """Places and values that belong together."""

    name: str
    """What the legend calls it; it has no place there if this is empty."""
    x: tuple[float, ...]
    """Where."""
    y: tuple[float | None, ...]
    """How much; None is a gap."""
    role: Role
    """Its colour."""
    look: Look = "line+points"
    """How it is drawn."""
    symbol: Symbol = "circle"
    """What its points are."""
    low: tuple[float | None, ...] = ()
    """Lower ends of the intervals, one for each place; empty where there are none."""
    high: tuple[float | None, ...] = ()
    """Upper ends of the intervals."""
    notes: tuple[str, ...] = ()
    """What else there is to say of each point; empty where nothing is."""
    size: float = 1.0
    """How large its points are; larger ones show behind others at the same place."""


@dataclass(frozen=True, slots=True)
class Band:
    """A span of the horizontal axis in which something was the case."""

    name: str
    start: float
    end: float


@dataclass(frozen=True, slots=True)
class LineChart:
    """Lines and points over two axes."""

    key: str
    """Names its file and its place in the page; stable."""
    title: str
    """What it shows, in a few words."""
    about: str
    """What it shows and how to read it, in a sentence or two."""
    x: ChartAxis
    """The horizontal axis."""
    y: ChartAxis
    """The vertical axis."""
    lines: tuple[Line, ...]
    """What is drawn."""
    bands: tuple[Band, ...] = ()
    """What is shaded behind the lines."""


@dataclass(frozen=True, slots=True)
class Bars:
    """One bar for each category."""

    name: str
    """What the legend calls them."""
    values: tuple[float | None, ...]
    """Their lengths, in the order of the categories."""
    role: Role
    """Their colour."""
    notes: tuple[str, ...] = ()
    """What else there is to say of each; empty where nothing is."""
    low: tuple[float | None, ...] = ()
    """Lower ends of the intervals, one for each bar; empty where there are none."""
    high: tuple[float | None, ...] = ()
    """Upper ends of the intervals."""


@dataclass(frozen=True, slots=True)
class BarChart:
    """Bars over categories."""

    key: str
    """Names its file and its place in the page; stable."""
    title: str
    """What it shows, in a few words."""
    about: str
    """What it shows and how to read it."""
    x: ChartAxis
    """The axis of the categories."""
    y: ChartAxis
    """The axis of the lengths."""
    categories: tuple[Place, ...]
    """What the bars stand for."""
    bars: tuple[Bars, ...]
    """What is drawn, each with one bar for each category."""
    stacked: bool = False
    """Whether bars of one category stand on each other."""
    lying: bool = False
    """Whether bars go to the right; for categories with long names."""


@dataclass(frozen=True, slots=True)
class HeatMap:
    """A table of numbers as colours."""

    key: str
    """Names its file and its place in the page; stable."""
    title: str
    """What it shows, in a few words."""
    about: str
    """What it shows and how to read it."""
    x: ChartAxis
    """The axis of the columns."""
    y: ChartAxis
    """The axis of the rows, the first one on top."""
    columns: tuple[str, ...]
    """Names of the columns."""
    rows: tuple[str, ...]
    """Names of the rows."""
    values: tuple[tuple[float | None, ...], ...]
    """By row and column; None is a gap."""
    unit: ChartAxis
    """What the colour measures."""
    marks: tuple[tuple[str, ...], ...] = ()
    """What is written on each cell; empty where nothing is."""
    notes: tuple[tuple[str, ...], ...] = ()
    """What else there is to say of each cell; empty where nothing is."""


@dataclass(frozen=True, slots=True)
class GraphNode:
    """A node of a graph."""

    name: str
    """What it is called."""
    x: float
    """Where, from the left; of any scale."""
    y: float
    """Where, from below."""
    kind: str
    """What the legend says that it is; nodes of one kind look alike."""
    role: Role
    """Its colour."""
    symbol: Symbol
    """What it is drawn as."""
    note: str = ""
    """What else there is to say of it."""


@dataclass(frozen=True, slots=True)
class Graph:
    """Nodes, and who points to whom."""

    key: str
    """Names its file and its place in the page; stable."""
    title: str
    """What it shows, in a few words."""
    about: str
    """What it shows and how to read it."""
    points: tuple[GraphNode, ...]
    """The nodes."""
    edges: tuple[tuple[int, int], ...]
    """From which node to which, by their numbers."""


Chart: TypeAlias = LineChart | BarChart | HeatMap | Graph
"""What can be drawn."""
