"""The network section of a scenario file: topology and link properties."""

from collections.abc import Mapping, Sequence
from itertools import combinations, pairwise
from pathlib import Path
from typing import Annotated, Final, Literal, NamedTuple, Self, TypeAlias

from pydantic import (
    BeforeValidator,
    Discriminator,
    Field,
    Tag,
    TypeAdapter,
    WithJsonSchema,
    model_validator,
)

from tclearn.datasets.files.suffixes import TABLE_SUFFIXES

from ..schema.fields import (
    PATH_MAX,
    UNLIMITED,
    AutoBandwidth,
    AutoSwitch,
    Bandwidth,
    BandwidthBitsPerS,
    DurationUs,
    FractionPpm,
    HealUs,
    HospitalRef,
    Line,
    Listed,
    Section,
    refusal,
    yaml_default,
)
from ..schema.short_forms import OrName, expand_latency
from ..schema.units import format_duration

EDGES_MAX: Final = 100_000
"""The most links in a list of edges or a file."""

DELAYS_MAX: Final = 100_000
"""The most measured delays of an empirical latency."""

GRAPH_SUFFIXES: Final = (".graphml", ".gml")
"""The suffixes of graph files."""

DELAYS_SUFFIXES: Final = TABLE_SUFFIXES
"""The suffixes of files of measured delays."""

DEGREE_MAX: Final = 64
"""The largest degree of a random regular graph."""

DEFAULT_UPLINK_BITS_PER_S: Final = 100_000_000
"""The rate at which a hospital sends if a scenario states neither that nor a bandwidth."""

IDEAL_NETWORK: Final[Mapping[str, object]] = {
    "tcp": False,
    "uplink": UNLIMITED,
    "downlink": UNLIMITED,
    "order": "free",
}
"""The keys of a network without connections and queues, where messages may overtake each other."""


class Constant(Section):
    """Always the same delay."""

    distribution: Literal["constant"]
    """Always the same delay."""

    value_us: DurationUs = Field(alias="value")
    """The delay."""


class Uniform(Section):
    """A delay drawn uniformly between two bounds."""

    distribution: Literal["uniform"]
    """A uniformly distributed delay."""

    low_us: DurationUs = Field(alias="low")
    """The shortest delay."""

    high_us: DurationUs = Field(alias="high")
    """The longest delay."""


class Normal(Section):
    """A normal delay, drawn again while it is negative."""

    distribution: Literal["normal"]
    """A normal delay, drawn again while it is negative."""

    mean_us: DurationUs = Field(alias="mean")
    """The mean before negative delays are drawn again."""

    deviation_us: DurationUs = Field(alias="deviation")
    """The standard deviation before negative delays are drawn again."""


class Lognormal(Section):
    """A lognormal delay."""

    distribution: Literal["lognormal"]
    """A lognormal delay: never negative, with a long tail."""

    mean_us: DurationUs = Field(alias="mean")
    """The mean of the delay itself, not of its logarithm."""

    deviation_us: DurationUs = Field(alias="deviation")
    """The standard deviation of the delay itself, not of its logarithm."""


class Gamma(Section):
    """A gamma delay."""

    distribution: Literal["gamma"]
    """A gamma delay: never negative, with a shorter tail than the lognormal."""

    mean_us: DurationUs = Field(alias="mean")
    """The mean of the delay."""

    deviation_us: DurationUs = Field(alias="deviation")
    """The standard deviation of the delay."""


class Empirical(Section):
    """Measured delays, of which each message draws one."""

    distribution: Literal["empirical"]
    """A delay drawn uniformly from measured values."""

    delays_us: (
        Annotated[tuple[DurationUs, ...], Listed, Field(min_length=1, max_length=DELAYS_MAX)] | None
    ) = Field(default=None, alias="delays")
    """The measured delays. Give either this or `file`."""

    file: Annotated[Line, Field(min_length=1, max_length=PATH_MAX)] | None = None
    """The path of a file with a delay in each line, relative to the scenario file."""


def _read_latency(value: object) -> object:
    """Read a bare number as a duration too, so that the error asks for its unit."""
    if isinstance(value, (int, float)):
        value = format_duration(TypeAdapter(DurationUs).validate_python(value))
    return expand_latency(value)


Latency: TypeAlias = Annotated[
    Constant | Uniform | Normal | Lognormal | Gamma | Empirical,
    Field(discriminator="distribution"),
    BeforeValidator(_read_latency),
    OrName(DurationUs),
]


class LinkSection(Section):
    """Properties of one link; an absent key has the value of the network."""

    latency: Latency | None = None
    """The delay of one message."""

    loss_ppm: FractionPpm | None = Field(default=None, alias="loss")
    """The fraction of packets that get lost; without `tcp`, of whole messages."""

    bandwidth_bits_per_s: BandwidthBitsPerS | None = Field(default=None, alias="bandwidth")
    """The bandwidth of the link."""


def _form_of_link(value: object) -> str:
    """Distinguish a link from a latency; the tags cannot collide with a key."""
    if isinstance(value, Mapping) and "distribution" not in value:
        return "(link)" if value.keys() & {"latency", "loss", "bandwidth"} else "(latency)"
    return "(link)" if isinstance(value, LinkSection) else "(latency)"


class Edge(NamedTuple):
    """A link of two hospitals: ``[a, b]``, or ``[a, b, …]`` with its own latency or properties."""

    first: HospitalRef
    second: HospitalRef
    own: (
        Annotated[
            Annotated[Latency, Tag("(latency)")] | Annotated[LinkSection, Tag("(link)")],
            Discriminator(_form_of_link),
        ]
        | None
    ) = None

    @property
    def link(self) -> LinkSection:
        """The link's own properties."""
        if isinstance(self.own, LinkSection):
            return self.own
        return LinkSection.model_construct(
            latency=self.own, loss_ppm=None, bandwidth_bits_per_s=None
        )


def _as_list(value: object) -> object:
    # pydantic would read a mapping of the three names as well.
    if not isinstance(value, (list, tuple)):
        raise refusal(
            "expected an edge [hospital, hospital]; an optional third entry is a latency, or a "
            "mapping of latency, loss and bandwidth"
        )
    return value


def _form_of_graph(value: object) -> str:
    if isinstance(value, str) and value.lower().endswith(GRAPH_SUFFIXES):
        return "file"
    return "edges" if isinstance(value, (list, tuple)) else "name"


Edges: TypeAlias = Annotated[
    tuple[Annotated[Edge, BeforeValidator(_as_list)], ...], Listed, Field(max_length=EDGES_MAX)
]
GraphName: TypeAlias = Literal["complete", "ring", "star", "path", "random-regular"]
Graph: TypeAlias = Annotated[
    Annotated[GraphName, Tag("name")]
    | Annotated[
        Annotated[Line, Field(max_length=PATH_MAX)],
        WithJsonSchema({"type": "string", "pattern": r"\.(graphml|gml)$"}),
        Tag("file"),
    ]
    | Annotated[Edges, Tag("edges")],
    Discriminator(_form_of_graph),
]


def list_shape_links(shape: str, hospitals: Sequence[str]) -> list[tuple[str, str]]:
    """Return the links of a ring, a star, a path or else a complete graph."""
    first, last = hospitals[0], hospitals[-1]
    path = list(pairwise(hospitals))
    match shape:
        case "ring":
            return [*path, (last, first)] if len(hospitals) > 2 else path
        case "star":
            return [(first, other) for other in hospitals[1:]]
        case "path":
            return path
        case _:
            return list(combinations(hospitals, 2))


class BeforeGst(Section):
    """How links behave before the global stabilisation time."""

    latency: Latency | None = None
    """The delay on each link; by default the link's own."""

    loss_ppm: FractionPpm | None = Field(default=None, alias="loss")
    """The loss on each link; by default the link's own."""


class RegionsSection(Section):
    """The locations of the hospitals, which determine the latencies."""

    preset: Literal["europe", "world"]
    """The regions and the published delays between them."""

    places: Mapping[str, str] = Field(default={})
    """The region of each hospital; the others are assigned to the regions in turn."""

    jitter_ppm: FractionPpm = Field(default=yaml_default("10 %"), alias="jitter")
    """The standard deviation of a delay as a fraction of its mean; above zero it is lognormal."""

    def __hash__(self) -> int:
        # A dict is unhashable, and graphs are cached by their network section.
        return hash((self.preset, frozenset(self.places.items()), self.jitter_ppm))


class NetworkSection(Section):
    """The network between the hospitals."""

    graph: Graph = "complete"
    """The topology: a shape, a list of edges, or a GraphML or GML file. Shapes follow the order of
    `hospitals`."""

    links: Edges = ()
    """Links of the graph that differ from the others, such as `[[1, 2, {loss: 30 %}]]`. Each can
    have its own `latency`, `loss` and `bandwidth`, which hold in both directions."""

    degree: Annotated[int, Field(ge=3, le=DEGREE_MAX)] | None = None
    """The number of links of each hospital; only for the `random-regular` graph."""

    latency: Latency = Field(
        default=yaml_default({"distribution": "lognormal", "mean": "40 ms", "deviation": "10 ms"})
    )
    """The delay of one message on one link; not used with `latencies` or `regions`."""

    latencies: Annotated[Line, Field(min_length=1, max_length=PATH_MAX)] | None = None
    """The path of a table with the measured latency of each pair of hospitals: a matrix, or the
    columns `from`, `to` and a time."""

    regions: RegionsSection | None = None
    """Locations of the hospitals, which determine the latencies."""

    bandwidth_bits_per_s: Bandwidth = Field(default=yaml_default("unlimited"), alias="bandwidth")
    """The bandwidth of each link. Messages do not share it: each gets the full rate."""

    uplink_bits_per_s: AutoBandwidth = Field(default="auto", alias="uplink")
    """The rate at which each hospital sends. Its messages share it, and queue for it. `auto` is
    100 Mbit/s, or unlimited if every link has a `bandwidth`."""

    uplinks_bits_per_s: Mapping[str, Bandwidth] = Field(default={}, alias="uplinks")
    """The uplinks of individual hospitals, which override `uplink`."""

    downlink_bits_per_s: AutoBandwidth = Field(default="auto", alias="downlink")
    """The rate at which each hospital receives. Its messages share it, and queue for it. `auto` is
    the rate of that hospital's uplink."""

    downlinks_bits_per_s: Mapping[str, Bandwidth] = Field(default={}, alias="downlinks")
    """The downlinks of individual hospitals, which override `downlink`."""

    tcp_choice: AutoSwitch = Field(default="auto", alias="tcp")
    """Whether messages travel over TCP connections: in order, with packet headers and slow start.
    `auto` is true. `reordering`, `order: free` and `retransmit: never` need `false`."""

    relays_when_crashed: bool = True
    """Whether routes still lead through a crashed hospital, as if its router stayed up."""

    loss_ppm: FractionPpm = Field(default=yaml_default("0 %"), alias="loss")
    """The fraction of packets that each link loses; without `tcp`, of whole messages."""

    retransmit_us: HealUs = Field(default=yaml_default("200 ms"), alias="retransmit")
    """The interval before a lost message is sent again; it doubles with each attempt."""

    duplication_ppm: FractionPpm = Field(default=yaml_default("0 %"), alias="duplication")
    """The fraction of messages that arrive twice."""

    order: Literal["auto", "free", "fifo"] = "auto"
    """Whether messages from one instance to another may overtake each other, or arrive in order.
    With `tcp`, they always arrive in order; without it, `auto` is `free`."""

    reordering_ppm: FractionPpm = Field(default=yaml_default("0 %"), alias="reordering")
    """The fraction of messages that are delayed twice, so that others overtake them."""

    gst_us: DurationUs | None = Field(default=None, alias="gst")
    """The global stabilisation time, before which links behave as `before_gst` says."""

    before_gst: BeforeGst | None = None
    """How links behave before `gst`."""

    def __hash__(self) -> int:
        # A dict is unhashable, and graphs are cached by their network section.
        return hash(tuple(value for value in vars(self).values() if not isinstance(value, dict)))

    @model_validator(mode="after")
    def _adapt_to_listed_edges(self) -> Self:
        return self.adapt_uplink(self.listed_edges["graph"])

    def adapt_uplink(self, edges: Sequence[Edge]) -> Self:
        """Return the network without its default uplink if all edges have their own bandwidth."""
        if self.uplink_bits_per_s != "auto" or not edges:
            return self
        limited = (edge for edge in (*edges, *self.links) if edge.link.bandwidth_bits_per_s)
        if {frozenset(edge[:2]) for edge in edges} <= {frozenset(edge[:2]) for edge in limited}:
            return self.model_copy(update={"uplink_bits_per_s": None})
        return self

    @property
    def tcp(self) -> bool:
        """Whether messages travel over TCP."""
        if self.tcp_choice != "auto":
            return self.tcp_choice
        return self.key_against_tcp is None  # only stored files have both

    @property
    def key_against_tcp(self) -> str | None:
        """The first key with a value that TCP rules out, if there is one."""
        conflicts = {
            "reordering": self.reordering_ppm > 0,
            "order": self.order == "free",
            "retransmit": self.retransmit_us is None,
        }
        return next((key for key, is_set in conflicts.items() if is_set), None)

    @property
    def _common_uplink(self) -> int | None:
        if self.uplink_bits_per_s != "auto":
            return self.uplink_bits_per_s
        return DEFAULT_UPLINK_BITS_PER_S if self.bandwidth_bits_per_s is None else None

    @property
    def _common_downlink(self) -> int | None:
        rate = self.downlink_bits_per_s
        return self._common_uplink if rate == "auto" else rate

    @property
    def _own_downlinks(self) -> Mapping[str, int | None]:
        if self.downlink_bits_per_s != "auto":
            return self.downlinks_bits_per_s
        return {**self.uplinks_bits_per_s, **self.downlinks_bits_per_s}

    def uplink_of(self, hospital: str) -> int | None:
        """The bits per second that a hospital can send; None for no limit."""
        return self.uplinks_bits_per_s.get(hospital, self._common_uplink)

    def downlink_of(self, hospital: str) -> int | None:
        """The bits per second that a hospital can receive; None for no limit."""
        return self._own_downlinks.get(hospital, self._common_downlink)

    def settle(self) -> Self:
        """Return the same network, with the value that each `auto` stands for."""
        values = {
            "tcp_choice": self.tcp,
            "uplink_bits_per_s": self._common_uplink,
            "downlink_bits_per_s": self._common_downlink,
            "downlinks_bits_per_s": self._own_downlinks,
            "order": "free" if self.order == "auto" else self.order,
        }
        return self.model_copy(update=values)

    def idealise(self) -> Self:
        """Return the network with each `auto` as in `IDEAL_NETWORK`, for a search for failures.

        Messages may then overtake each other, which is the harder test of a protocol.
        """
        ideal = NetworkSection.model_validate(IDEAL_NETWORK)
        unchosen = (name for name in ideal.model_fields_set if getattr(self, name) == "auto")
        return self.model_copy(update={name: getattr(ideal, name) for name in unchosen})

    @property
    def has_uplinks(self) -> bool:
        """Whether a hospital sends at a limited rate."""
        return self._common_uplink is not None or any(self.uplinks_bits_per_s.values())

    @property
    def has_downlinks(self) -> bool:
        """Whether a hospital receives at a limited rate."""
        return self._common_downlink is not None or any(self._own_downlinks.values())

    @property
    def has_queues(self) -> bool:
        """Whether a message may have to wait for earlier ones."""
        return self.has_uplinks or self.has_downlinks or self.tcp

    @property
    def graph_file(self) -> Path | None:
        """The file of the graph, if it has one."""
        is_file = isinstance(self.graph, str) and _form_of_graph(self.graph) == "file"
        return Path(str(self.graph)) if is_file else None

    @property
    def listed_edges(self) -> dict[str, tuple[Edge, ...]]:
        """The edges that the section itself lists, by their key."""
        return {"graph": () if isinstance(self.graph, str) else self.graph, "links": self.links}

    @property
    def loses(self) -> bool:
        """Whether a link can lose a message for good, apart from the links of a graph file."""
        before = self.before_gst
        lossy = self.loss_ppm or (before is not None and before.loss_ppm)
        links = any(edge.link.loss_ppm for edges in self.listed_edges.values() for edge in edges)
        return self.retransmit_us is None and bool(lossy or links)
