"""A sequence diagram as SVG.

Horizontal positions are percentages, so a page fits the lanes to its width while the text keeps its
size. Colours and fonts are attributes, so the same elements serve a file without a stylesheet.
"""

from collections.abc import Iterator, Sequence
from itertools import pairwise
from string import ascii_uppercase
from textwrap import wrap
from typing import Final

from tclearn.analysis.history.reasons import NAMES_MAX
from tclearn.analysis.history.steps import Step, StepKind
from tclearn.consensus.statements import REASON_DEADLINE
from tclearn.crypto.keys.identity import natural_sort_key
from tclearn.formatting.humanize import abbreviate_names, printable
from tclearn.formatting.markup import Markup, tag
from tclearn.formatting.parts import Role

from ..charts.palette import FONT, PALETTE, VALUE_ROLES
from ..charts.text import wrap as wrap_to_width
from .diagram import Diagram
from .layout import BOX_PX, LINE_PX, NARROW_GAP_PX, Box, place_steps

LANE_PX: Final = 128
"""The width of a lane in a file, and its least width on a large screen."""
LABEL_MAX: Final = 18
"""The most characters of a label."""
_BOX_SHARE: Final = 0.94
"""The part of a lane's width that a box takes."""
_ROLES: Final[dict[StepKind, Role]] = {
    StepKind.ACCEPT: "accepted",
    StepKind.REJECT: "rejected",
    StepKind.OBJECT: "rejected",
    StepKind.TIMEOUT: "undecided",
    StepKind.CRASH: "text",
    StepKind.NETWORK: "rejected",
}
_NAME_PX: Final = 0.85 * LANE_PX
"""The width to which the name of a lane is wrapped; it is bold, and so a little wider."""
_FILLED: Final = frozenset({StepKind.DECIDE, StepKind.CRASH})
_DASHED: Final = frozenset({StepKind.TIMEOUT, StepKind.NOTE, StepKind.FOLD})


def value_role(letter: str) -> Role:
    """The colour of the consensus value that a letter stands for."""
    return VALUE_ROLES[ascii_uppercase.find(letter) % len(VALUE_ROLES)]


def draw_lanes(diagram: Diagram) -> Markup:
    """Draw the lanes of a diagram as SVG for a page, which adds their names itself."""
    return _Lanes(diagram, interactive=True).draw(role="img", aria_label=diagram.summary)


def draw_figure(diagram: Diagram) -> str:
    """Draw a diagram as an SVG file, with the lanes' names above and their last states below."""
    history = diagram.history
    lanes = _Lanes(diagram, interactive=False)

    texts = []
    depth = 1
    names = [wrap_to_width(printable(lane), _NAME_PX) for lane in history.lanes]
    top = LINE_PX * (max(map(len, names)) + bool(history.faulty)) + 6
    for lane, name in zip(history.lanes, names, strict=True):
        x = lanes.x(lane)
        lies = lane in history.faulty
        state = wrap(printable(history.states.get(lane, "")), 23, max_lines=8, placeholder=" …")
        fill = _colour("rejected" if lies else "text")
        depth = max(depth, len(state))
        lines = [*name, f"({history.faulty[lane]})"] if lies else name
        heading = _write_lines(lines, x, LINE_PX + 2)
        texts.append(tag("g", *heading, fill=fill, font_size="12", font_weight="bold"))
        texts += _write_lines(state, x, top + lanes.height + LINE_PX)

    width = LANE_PX * len(history.lanes)
    height = top + lanes.height + LINE_PX * depth + 8
    return tag(
        "svg",
        tag("title", printable(f"{diagram.title}. {diagram.summary}")),
        tag("rect", width="100%", height="100%", fill="white"),
        *texts,
        lanes.draw(y=str(top)),
        xmlns="http://www.w3.org/2000/svg",
        width=str(width),
        height=str(height),
        viewBox=f"0 0 {width} {height}",
        font_family=FONT,
        font_size="10",
        text_anchor="middle",
        fill=_colour("text"),
    )


def narrate_step(step: Step) -> str:
    """Describe a step: a line for its action and reason, and one for each statement before it."""
    senders: dict[tuple[str, tuple[str, ...]], list[str]] = {}
    for message in step.received:
        senders.setdefault((message.words, message.forwarded), []).append(message.sender)
    action = f"{step.lane} {step.words}".strip()
    lines = [f"{action}. {step.reason}" if step.reason else action]
    for (words, forwarded), names in senders.items():
        carried = f", with {'; '.join(forwarded)}" if forwarded else ""
        who = abbreviate_names(sorted(names, key=natural_sort_key), NAMES_MAX)
        lines.append(f"'{words}' from {who}{carried}")
    return "\n".join(map(printable, lines))


class _Lanes:
    """Draws the steps of one diagram."""

    def __init__(self, diagram: Diagram, *, interactive: bool) -> None:
        self._key = diagram.key
        self._boxes = place_steps(diagram.history.steps)
        self._interactive = interactive
        self._share = 100 / len(diagram.history.lanes)
        self._columns = {lane: number for number, lane in enumerate(diagram.history.lanes)}
        self.height = max((box.bottom for box in self._boxes), default=0) + NARROW_GAP_PX

    def x(self, lane: str, offset: float = 0) -> str:
        """The horizontal position that is `offset` lane widths to the right of a lane's middle."""
        return _percent((self._columns[lane] + 0.5 + offset) * self._share)

    def draw(self, **attributes: str) -> Markup:
        return tag(
            "svg",
            *self._draw_partitions(),
            tag("g", *self._draw_lifelines(), stroke=_colour("faint"), stroke_width="2"),
            *self._draw_messages(),
            tag("g", *self._write_times(), fill=_colour("neutral"), text_anchor="start"),
            *map(self._draw_step, self._boxes),
            width="100%",
            height=str(self.height),
            font_family=FONT,
            font_size="10",
            text_anchor="middle",
            **attributes,
        )

    def _draw_partitions(self) -> Iterator[Markup]:
        """Shade every second side of each partition, and draw a wall between the sides."""
        changes = [box for box in self._boxes if box.step.kind is StepKind.NETWORK]
        ends = (*(box.top + BOX_PX // 2 for box in changes[1:]), self.height)
        for box, end in zip(changes, ends, strict=False):
            y = str(box.bottom - BOX_PX // 2)
            yield tag("line", x1="0", x2="100%", y1=y, y2=y, stroke=_colour("rejected"))
            side_of = {lane: n for n, side in enumerate(box.step.sides) for lane in side}
            for lane in self._columns:
                if side_of.get(lane, 0) % 2:
                    yield tag(
                        "rect",
                        x=self.x(lane, -0.5),
                        y=y,
                        width=_percent(self._share),
                        height=str(end - int(y)),
                        fill=_colour("rejected"),
                        opacity=".07",
                    )
            for left, right in pairwise(self._columns):
                if left in side_of and side_of.get(right, side_of[left]) != side_of[left]:
                    wall = _draw_vertical(self.x(left, 0.5), int(y), end, "7 4")
                    yield tag("g", wall, stroke=_colour("rejected"), stroke_width="2")

    def _draw_lifelines(self) -> Iterator[Markup]:
        """Draw the vertical line of each lane, dotted while its hospital is down."""
        for lane in self._columns:
            top = 0
            dashes = None
            for box in self._boxes:
                if box.step.lane == lane and box.step.kind in (StepKind.CRASH, StepKind.RECOVER):
                    yield _draw_vertical(self.x(lane), top, box.top, dashes)
                    top = box.top
                    dashes = "2 6" if box.step.kind is StepKind.CRASH else None
            yield _draw_vertical(self.x(lane), top, self.height, dashes)

    def _draw_messages(self) -> Iterator[Markup]:
        sources: dict[int | None, tuple[int, Box]] = {
            box.step.number: (index, box) for index, box in enumerate(self._boxes, 1)
        }
        arrows: dict[Role, list[Markup]] = {}
        for index, box in enumerate(self._boxes, 1):
            for origin in dict.fromkeys(message.origin for message in box.step.received):
                sent, source = sources.get(origin, (index, box))
                if source.bottom < box.top:
                    link = f"{sent} {index}" if self._interactive else None
                    arrow = self._draw_arrow(source, box, link)
                    arrows.setdefault(_role(source.step), []).append(arrow)
        for role, lines in arrows.items():
            name = f"{self._key}-{role}"
            head = tag("path", d="M0,0L6,2.5L0,5Z", fill=_colour(role))
            size = {"markerWidth": "6", "markerHeight": "5", "refX": "6", "refY": "2.5"}
            yield tag("marker", head, id=name, orient="auto", **size)
            marker = f"url(#{name})"
            yield tag("g", *lines, stroke=_colour(role), stroke_opacity=".55", marker_end=marker)

    def _draw_arrow(self, source: Box, target: Box, link: str | None) -> Markup:
        """Draw a message's arrow, with its head shifted towards the sender to keep heads apart."""
        distance = self._columns[source.step.lane] - self._columns[target.step.lane]
        return tag(
            "line",
            x1=self.x(source.step.lane),
            y1=str(source.bottom),
            x2=self.x(target.step.lane, 0.5 * distance / (abs(distance) + 2.5)),
            y2=str(target.top - 1),
            data_link=link,
        )

    def _write_times(self) -> Iterator[Markup]:
        last = ""
        for box in self._boxes:
            if box.opens_row and box.step.lane and (time := _format_time(box.step)) != last:
                yield tag("text", time, x="2", y=str(box.top - 4), font_size="9")
                last = time

    def _draw_step(self, box: Box) -> Markup:
        step = box.step
        colour = _colour(_role(step))
        filled = step.kind in _FILLED
        middle = self.x(step.lane) if step.lane else "50%"
        frame = tag(
            "rect",
            x=self.x(step.lane, -_BOX_SHARE / 2) if step.lane else "35%",
            y=str(box.top),
            width=_percent(_BOX_SHARE * self._share if step.lane else 30),
            height=str(box.bottom - box.top),
            rx="5",
            fill=colour if filled else "white",
            stroke=colour,
            stroke_dasharray="4 2" if step.kind in _DASHED else None,
        )

        label = printable(step.label)
        label = label if len(label) <= LABEL_MAX or not step.lane else f"{label[: LABEL_MAX - 1]}…"
        detail = _write_lines(tuple(map(printable, box.detail)), middle, box.top + BOX_PX + 5)
        return tag(
            "g",
            tag("title", narrate_step(step)),
            frame,
            tag("text", label, x=middle, y=str(box.top + 15), font_size="12", font_weight="bold"),
            *detail,
            fill="white" if filled else colour,
            data_step=step.kind.value if self._interactive else None,
            data_lane=str(self._columns[step.lane]) if self._interactive and step.lane else None,
            data_time=_format_time(step) or None if self._interactive else None,
        )


def _role(step: Step) -> Role:
    if step.detail == REASON_DEADLINE:  # a verdict without a proposal rejects no model
        return _ROLES[StepKind.TIMEOUT]
    return value_role(step.value) if step.value else _ROLES.get(step.kind, "series-7")


def _colour(role: Role) -> str:
    return PALETTE[role][0]


def _percent(number: float) -> str:
    return f"{number:.4g}%"


def _format_time(step: Step) -> str:
    return "" if step.time_us is None else f"{max(0, step.time_us) / 1_000_000:.3f} s"


def _draw_vertical(x: str, top: int, bottom: int, dashes: str | None) -> Markup:
    return tag("line", x1=x, x2=x, y1=str(top), y2=str(bottom), stroke_dasharray=dashes)


def _write_lines(lines: Sequence[str], x: str, first_y: int) -> list[Markup]:
    return [tag("text", line, x=x, y=str(first_y + LINE_PX * n)) for n, line in enumerate(lines)]
