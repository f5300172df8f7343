"""Sequence diagrams in a page. All are in the HTML; `page/sequence.js` steps through one."""

from collections.abc import Iterator
from typing import Final

from tclearn.analysis.history.steps import History, StepKind
from tclearn.formatting.humanize import abbreviate_names, plural, printable
from tclearn.formatting.markup import Markup, html, tag
from tclearn.formatting.parts import Table

from .diagram import Diagram, Diagrams
from .picture import LABEL_MAX, LANE_PX, draw_lanes, value_role

STATE_NAMES_MAX: Final = 20
"""The most hospitals that a row of last states names."""
_CHARACTER_PX: Final = 5
"""The width of a label's character on a phone."""
_OBJECTIONS: Final = (StepKind.REJECT, StepKind.OBJECT)
_READING: Final = (
    "Time runs down. Each box is a step of a hospital, and the arrows into it are the messages "
    "that it has received since its previous step. Messages that are lost, or arrive after a "
    "hospital has decided and stopped signing, are not drawn."
)


def draw_diagrams(part: Diagrams) -> Markup:
    """Return sequence diagrams as HTML, with a selector and the controls of each."""
    ordered = sorted(part.diagrams, key=lambda diagram: diagram.slot or 0)
    options = (
        tag("option", diagram.title, value=diagram.key, selected=diagram is part.diagrams[0])
        for diagram in ordered
    )
    choice = tag("label", "Diagram ", tag("select", *options))
    omitted = (
        f"This report omits {plural(len(part.left_out), 'slot')}. To draw one, give tclearn report "
        "the run and --slot N."
    )
    return tag(
        "div",
        tag("div", choice, class_="controls", hidden=len(ordered) == 1),
        *map(_draw_diagram, part.diagrams),
        tag("p", omitted, class_="quiet") if part.left_out else None,
        class_="sequences",
    )


def _draw_diagram(diagram: Diagram) -> Markup:
    history = diagram.history
    longest = max((len(step.label) for step in history.steps if step.lane), default=0)
    narrow_px = _CHARACTER_PX * max(10, min(longest, LABEL_MAX)) + 4
    sheet = tag(
        "div",
        tag("div", *(_name_lane(history, lane) for lane in history.lanes), class_="lane-names"),
        draw_lanes(diagram),
        class_="lanes",
        style=f"--lanes:{len(history.lanes)};--wide:{LANE_PX}px;--narrow:{narrow_px:.0f}px",
    )

    values = list(_explain_values(diagram))
    return tag(
        "figure",
        tag(
            "figcaption",
            tag("h3", diagram.title),
            tag("p", diagram.summary, class_="outcome"),
            tag("ul", *values, class_="values") if values else None,
        ),
        _draw_controls(history),
        tag("div", class_="narration", aria_live="polite"),
        tag("div", sheet, class_="chart lanes-scroll", tabindex="0"),
        _tabulate_states(history),
        tag("p", " ".join((_READING, *history.notes)), class_="quiet reading"),
        tag("pre", tag("code", diagram.command)) if diagram.command else None,
        id=diagram.key,
        class_="sequence",
    )


def _name_lane(history: History, lane: str) -> Markup:
    mark = tag("small", history.faulty.get(lane), class_="role-rejected")
    return tag("div", mark, tag("strong", printable(lane)), tag("span"))


def _draw_controls(history: History) -> Markup:
    turn = _find_turning_point(history)
    return tag(
        "div",
        tag("button", "← Back", type="button", data_by="-1"),
        tag("button", "Next →", type="button", data_by="1"),
        None if turn is None else tag("button", turn[1], type="button", data_to=str(turn[0])),
        tag("button", "Overview", type="button", data_to="0"),
        tag("input", type="range", max=str(len(history.steps)), value="0", aria_label="Step"),
        class_="controls",
    )


def _find_turning_point(history: History) -> tuple[int, str] | None:
    """The position of the step that matters most, from 1, and the text of its button."""
    honest = [entry for entry in enumerate(history.steps, 1) if entry[1].lane not in history.faulty]
    decisions = [(index, step.value) for index, step in honest if step.kind is StepKind.DECIDE]
    candidates = (
        *((index, "The conflict") for index, value in decisions if value != decisions[0][1]),
        *((index, "First objection") for index, step in honest if step.kind in _OBJECTIONS),
        *((index, "First decision") for index, _ in decisions),
    )
    return next(iter(candidates), None)


def _explain_values(diagram: Diagram) -> Iterator[Markup]:
    for letter, (words, anchor) in diagram.blocks.items():
        chip = tag("strong", letter, style=f"--role:var(--{value_role(letter)})")
        yield tag("li", chip, " ", words if anchor is None else tag("a", words, href=f"#{anchor}"))


def _tabulate_states(history: History) -> Markup:
    lanes: dict[str, list[str]] = {}
    for lane, state in history.states.items():
        lanes.setdefault(state, []).append(lane)
    rows = [(abbreviate_names(names, STATE_NAMES_MAX), state) for state, names in lanes.items()]
    return html(Table(("hospital", "state at the end"), rows))
