"""Quorum sets as nested boxes: a row for each set, after the nodes that declare it."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final

from tclearn.consensus.quorums.sets import QuorumSet, nodes_of
from tclearn.crypto.keys.identity import NodeId
from tclearn.formatting.markup import Markup, join, tag

from ..chart import ChartNode, NodeKind, QuorumChart
from ..palette import SYMBOLS, colour_of
from ..text import text_width, widest, wrap
from .shapes import LINE_PX, canvas, flow, label, label_lines, legend, measure_height, moved, number

NAMES_MAX: Final = 60
"""The most nodes that one list names; the others are counted."""
DRAWN_MAX: Final = 250
"""The number of names after which the picture begins no further row."""
_SIDE_BY_SIDE_PX: Final = 600
"""The least width at which a quorum set is drawn beside its nodes rather than below them."""
_NAME_PX, _GAP_PX, _ARROW_PX, _MARGIN_PX = 220, 8, 64, 10
_BOLD: Final = 1.1
"""The width of bold text, relative to plain text."""


@dataclass(frozen=True, slots=True)
class _Block:
    """A drawing with its top left corner at the origin."""

    markup: Markup
    width: float
    height: float


def draw_quorums(chart: QuorumChart, width_px: int, background: str | None) -> str:
    """Draw a quorum chart as SVG: a legend, and then a row for each distinct quorum set."""
    owners: dict[QuorumSet, list[NodeId]] = {}
    for node in chart.nodes:
        if (quorum_set := chart.quorum_sets.get(node)) is not None:
            owners.setdefault(quorum_set, []).append(node)
    width = width_px - 2 * _MARGIN_PX
    kinds = dict.fromkeys(chart_node.kind for chart_node in chart.nodes.values())
    key, y = legend([(_symbol(kind), kind.name) for kind in kinds], width)
    parts = [key]
    name_count = 0
    for shown, (quorum_set, nodes) in enumerate(owners.items()):
        if name_count > DRAWN_MAX:
            parts.append(label(0, y + 18, f"and {len(owners) - shown} more quorum sets", "neutral"))
            y += 28
            break
        row = _draw_row(chart, nodes, quorum_set, width, is_alone=len(owners) == 1)
        parts.append(moved(0, y + 12, row.markup))
        y += row.height + 12
        name_count += min(len(nodes), NAMES_MAX) + len(list(nodes_of(quorum_set)))
    drawing = moved(_MARGIN_PX, _MARGIN_PX, *parts)
    return canvas(chart.title, width_px, y + 2 * _MARGIN_PX, background, drawing)


def _draw_row(
    chart: QuorumChart,
    owners: Sequence[NodeId],
    quorum_set: QuorumSet,
    width: float,
    *,
    is_alone: bool,
) -> _Block:
    is_wide = width >= _SIDE_BY_SIDE_PX
    if is_alone and set(owners) == set(nodes_of(quorum_set)) and len(owners) > 1:
        names = [_draw_words(f"all {len(owners)}")]
        is_several = True
        room = names[0].width
    else:
        names = _draw_nodes(chart, owners)
        is_several = len(owners) > 1
        room = max(width * 0.28, *(name.width for name in names))
    left = _arrange(names, room if is_wide else width, 2)
    verb = "need" if is_several else "needs"

    # On a narrow page, the quorum set stands below its owners instead of beside them.
    if not is_wide:
        box = _draw_set(chart, quorum_set, width)
        top = left.height + 28
        arrow = moved(8, left.height + 2, _draw_arrow(24, 90), label(10, 11, verb, "neutral"))
        return _Block(join(left.markup, arrow, moved(0, top, box.markup)), width, top + box.height)

    box = _draw_set(chart, quorum_set, width - room - _ARROW_PX)
    height = max(left.height, box.height)
    words = label(_ARROW_PX / 2 - 10, -10, verb, "neutral", text_anchor="middle")
    parts = (
        moved(room - left.width, (height - left.height) / 2, left.markup),
        moved(room + 6, height / 2, _draw_arrow(_ARROW_PX - 10, 0), words),
        moved(room + _ARROW_PX, (height - box.height) / 2, box.markup),
    )
    return _Block(join(*parts), width, height)


def _draw_set(chart: QuorumChart, quorum_set: QuorumSet, width: float) -> _Block:
    room = width - 2 * _GAP_PX
    entries = [
        *_draw_nodes(chart, quorum_set.validators),
        *(_draw_set(chart, inner_set, room) for inner_set in quorum_set.inner_sets),
    ]
    content = _arrange(entries, room, _GAP_PX if quorum_set.inner_sets else 2)

    groups = {chart.nodes[n].group if n in chart.nodes else "" for n in nodes_of(quorum_set)}
    title = f"{quorum_set.threshold} of {quorum_set.entry_count}"
    if len(groups) == 1 and (group := groups.pop()):
        title += f" in {group}"
    heading = wrap(title, _NAME_PX)
    head_px = measure_height(heading) + 2

    wide = max(content.width, _BOLD * widest(heading)) + 2 * _GAP_PX
    high = head_px + content.height + _GAP_PX
    colour = colour_of("neutral")
    parts = (
        tag(
            "rect",
            width=number(wide),
            height=number(high),
            rx="7",
            fill=colour,
            fill_opacity="0.07",
            stroke=colour,
        ),
        label_lines(_GAP_PX, LINE_PX / 2 + 2, heading, font_weight="bold"),
        moved(_GAP_PX, head_px, content.markup),
    )
    return _Block(tag("g", *parts, class_="quorum-set"), wide, high)


def _draw_nodes(chart: QuorumChart, nodes: Sequence[NodeId]) -> list[_Block]:
    """Draw a list of nodes; if they are too many, name the rarest kinds and count the rest."""
    kinds = {node: chart.nodes[node].kind for node in nodes if node in chart.nodes}
    frequency = Counter(kinds.values())
    named = set(sorted(kinds, key=lambda node: frequency[kinds[node]])[:NAMES_MAX])
    blocks = [_draw_node(chart_node) for node, chart_node in chart.nodes.items() if node in named]
    counts = {"more": len(kinds) - len(named), "unknown": len(nodes) - len(kinds)}
    return blocks + [_draw_words(f"+ {count} {what}") for what, count in counts.items() if count]


def _draw_node(node: ChartNode) -> _Block:
    name = wrap(node.name, _NAME_PX)
    markup = moved(
        7,
        LINE_PX / 2,
        tag("title", "\n".join(filter(None, (node.name, node.note or node.kind.name)))),
        _symbol(node.kind),
        label_lines(10, 0, name),
    )
    return _Block(markup, widest(name) + 26, measure_height(name))


def _draw_words(words: str) -> _Block:
    return _Block(label(0, LINE_PX / 2, words), text_width(words) + 6, LINE_PX)


def _symbol(kind: NodeKind) -> Markup:
    return tag("path", d=SYMBOLS[kind.symbol], transform="scale(5.5)", fill=colour_of(kind.role))


def _draw_arrow(length: int, degrees: int) -> Markup:
    path_data = f"M0,0H{length}m-6,-4l6,4l-6,4"
    rotation = f"rotate({degrees})"
    return tag("path", d=path_data, transform=rotation, fill="none", stroke=colour_of("neutral"))


def _arrange(blocks: Sequence[_Block], width: float, gap: float) -> _Block:
    corners, wide, high = flow(((block.width, block.height) for block in blocks), width, gap)
    placed = (moved(*corner, item.markup) for corner, item in zip(corners, blocks, strict=True))
    return _Block(join(*placed), wide, high)
