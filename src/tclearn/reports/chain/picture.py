"""The picture at the top of a run's report: the blocks in order, their scores and verdicts.

G is the shared validation set.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import pairwise
from typing import Final

from tclearn.formatting.humanize import abbreviate_names, percent, plural
from tclearn.formatting.markup import Markup, join, tag
from tclearn.ledger.format.block import RecordType
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.notice import RollBackNotice

from ..charts.chart import Band
from .annotations import NO_ANNOTATIONS, UNAUDITED_SIGN, Annotations, OpenSlot
from .blocks import POISONED, BlockLook, block_anchor
from .branches import Branch, ChainTree
from .votes import LEFT_OUT, NO_UPDATE, VOTES_LEGEND, draw_votes, label_left_out

COLUMNS_MAX: Final = 24
"""The most heights in the picture."""
_LABELS_MAX: Final = 12
"""The most columns that have room for the kind of their block in words."""
NAMES_MAX: Final = 8
"""The most hospitals that the label of a branch names."""
_SCORE_TOP, _SCORE_SPAN = 22, 56
"""The band of the score plot that has points, in percent of its height."""


def draw_chain(tree: ChainTree, annotations: Annotations = NO_ANNOTATIONS) -> Markup:
    """A grid with a column for each height, and a row for each branch."""
    heights = tree.choose_heights(COLUMNS_MAX)
    open_slot = annotations.open_slot
    if open_slot is not None:
        heights.append(open_slot.height)
    columns = {height: column for column, height in enumerate(heights, 1)}
    shaded = {
        outage: span for outage in annotations.outages if (span := _find_columns(outage, columns))
    }
    scores = _draw_scores(tree, heights, annotations.score_name)
    grid = tag(
        "div",
        *(_draw_outage(tree, outage, span) for outage, span in shaded.items()),
        *_draw_branches(tree, columns),
        *_draw_blocks(tree, columns),
        None if open_slot is None else _draw_open_slot(open_slot, len(heights)),
        scores,
        class_="chain-grid",
    )
    votes = list(draw_votes(tree, heights, annotations))

    legend = {"Blocks": _explain_blocks(tree, heights) + _describe_outages(list(shaded))}
    if scores:
        legend["Line"] = _explain_scores(tree, heights, annotations.score_name)
    blocks = [stored.block for _, _, stored in tree.iter_distinct_blocks(heights)]
    if any(block.seal.verdicts for block in blocks):
        legend["Verdicts"] = _explain_verdicts(tree)
    if any(label_left_out(block, annotations) for block in blocks):
        legend[LEFT_OUT.capitalize()] = (
            "The hospital's own update is not in the model, for example because it was filtered "
            "out, refused or late. This also happens to honest hospitals."
        )
    if any(f">{NO_UPDATE}</mark>" in table for table in votes):
        legend[NO_UPDATE.capitalize()] = (
            "The block has no update by this hospital, which may not have been asked to train."
        )
    if open_slot is not None and open_slot.states:
        legend[f"Last column{UNAUDITED_SIGN}"] = (
            "It shows who was down, silent, or waiting for a quorum when the run stopped."
        )
    lines = (tag("div", tag("strong", f"{part}: "), words) for part, words in legend.items())
    return tag(
        "figure",
        tag("div", grid, *votes, class_="chain-scroll", style=f"--columns:{len(heights)}"),
        tag("figcaption", *lines),
        id="chain",
    )


def _row(index: int) -> int:
    """The grid row of a branch, with room for a label above the first and below the others."""
    return 2 if index == 0 else 2 * index + 1


def _find_columns(outage: Band, columns: Mapping[int, int]) -> list[int]:
    """The columns of the blocks whose slots were open during an outage."""
    return [column for height, column in columns.items() if outage.start < height < outage.end + 1]


def _draw_outage(tree: ChainTree, outage: Band, span: Sequence[int]) -> Markup:
    place = f"1/{span[0]}/{2 * len(tree.branches) + 2}/{span[-1] + 1}"
    return tag("div", class_="outage", title=outage.name, style=f"grid-area:{place}")


def _describe_outages(outages: Sequence[Band]) -> str:
    names = ", ".join(dict.fromkeys(outage.name for outage in outages))
    return f" Grey shading marks an outage: {names}.{UNAUDITED_SIGN}" if names else ""


def _draw_blocks(tree: ChainTree, columns: Mapping[int, int]) -> Iterator[Markup]:
    rounds = tree.branches[0].name_rounds()
    for height, index, stored in tree.iter_distinct_blocks(list(columns)):
        look = tree.look_of(stored)
        link = tag(
            "a",
            tag("span", look.sign),
            tag("small", str(height)),
            href=f"#{block_anchor(stored)}",
            class_=f"role-{look.role}",
            title=f"block {height}: {look.words}",
            aria_label=f"block {height}: {look.words}",
        )
        joint = "first" if height == 0 else "next" if height - 1 in columns else "after-gap"
        place = f"grid-area:{_row(index)}/{columns[height]}"
        yield tag("div", link, class_=f"link {joint}", style=place)
        if len(tree.branches) == 1 and len(columns) <= _LABELS_MAX:
            kind = ", ".join(filter(None, (_name_look(look), rounds.get(height))))
            yield tag("div", kind, class_="kind", style=f"grid-area:1/{columns[height]}")


def _name_look(look: BlockLook) -> str:
    """Name a kind of block, with the "not audited" mark if it is called poisoned."""
    return look.words + (UNAUDITED_SIGN if look is POISONED else "")


def _draw_open_slot(slot: OpenSlot, column: int) -> Markup:
    box = tag(
        "a",
        tag("span", "?"),
        tag("small", str(slot.height)),
        href=f"#slot-{slot.height}" if slot.states else None,
        class_="role-rejected",
        title=f"block {slot.height}: {slot.outcome}",
    )
    return join(
        tag("div", slot.outcome, UNAUDITED_SIGN, class_="kind open", style=f"grid-area:1/{column}"),
        tag("div", box, class_="link open", style=f"grid-area:{_row(0)}/{column}"),
    )


def _draw_branches(tree: ChainTree, columns: Mapping[int, int]) -> Iterator[Markup]:
    """The label of each branch, and the line from the block that it follows."""
    if len(tree.branches) == 1:
        return
    for index, branch in enumerate(tree.branches):
        row = _row(index) + (1 if index else -1)
        label = tag("span", tag("strong", f"Branch {index + 1}: "), *_name_side(tree, branch))
        yield tag("div", label, class_="side", style=f"grid-row:{row}")
        if index and branch.start - 1 in columns:
            place = f"{_row(branch.parent)}/{columns[branch.start - 1]}/{_row(index) + 1}"
            yield tag("div", class_="elbow", style=f"grid-area:{place}")


def _name_side(tree: ChainTree, branch: Branch) -> Iterator[str]:
    convicted = tree.double_signers
    if holders := [name for name in branch.holders if name not in convicted]:
        yield f"held by {abbreviate_names(holders, NAMES_MAX)}."
    splits = (branch.blocks[height] for height in tree.split_heights if height < len(branch.blocks))
    signers = {vote.node for stored in splits for vote in stored.block.seal.votes}
    if marked := [name for name in convicted if name in signers or name in branch.holders]:
        what = "signed both" if len(tree.branches) == 2 else "signed two branches"
        yield " "
        yield tag("mark", f"{abbreviate_names(marked, NAMES_MAX)} {what}")


def _read_scores(branch: Branch, initial_score: int | None) -> dict[int, int]:
    """By height, the score on G of each candidate, and of each model that a rollback restores."""
    scores: dict[int, int] = {}
    for height, stored in enumerate(branch.blocks):
        match stored.block.core.type, stored.block.core.body:
            case _, ModelCandidate(global_score=score):
                scores[height] = score
            case RecordType.ROLL_BACK, RollBackNotice(height=restored) if restored in scores:
                scores[height] = scores[restored]
            case RecordType.ROLL_BACK, RollBackNotice(height=0) if initial_score is not None:
                scores[height] = initial_score
            case _:
                pass
    return scores


def _restores_genesis(tree: ChainTree, heights: Sequence[int]) -> bool:
    cores = (stored.block.core for _, _, stored in tree.iter_distinct_blocks(heights))
    notices = (core.body for core in cores if core.type is RecordType.ROLL_BACK)
    return any(isinstance(notice, RollBackNotice) and notice.height == 0 for notice in notices)


def _draw_scores(tree: ChainTree, heights: Sequence[int], score_name: str) -> Markup | None:
    scores = [_read_scores(branch, tree.initial_score) for branch in tree.branches]
    shown = [by_height[height] for by_height in scores for height in heights if height in by_height]
    if not shown:
        return None

    high = max(shown)
    span = max(1, max(shown) - min(shown))
    marks: list[Markup] = []
    for index, branch in enumerate(tree.branches):
        colour = "role-local" if index else None
        dashes = "5 4" if index else None
        current: list[tuple[str, str]] = []
        for column, height in enumerate(heights):
            if (score := scores[index].get(height)) is None:
                continue
            x = f"{100 * (column + 0.5) / len(heights):.2f}%"
            y = f"{_SCORE_TOP + _SCORE_SPAN * (high - score) / span:.2f}%"
            rejected = branch.blocks[height].block.core.type is RecordType.REJECTED
            if not rejected:
                current.append((x, y))
            if height >= branch.start:
                number = percent(score).removesuffix(" %")
                point = tag("text", "✕", x=x, y=y, dy="4") if rejected else _dot(x, y)
                label = tag("text", number, x=x, y=y, dy="16" if index or rejected else "-8")
                marks.append(tag("g", point, label, class_="role-rejected" if rejected else colour))
        marks += (
            tag("line", x1=x1, y1=y1, x2=x2, y2=y2, stroke_dasharray=dashes, class_=colour)
            for (x1, y1), (x2, y2) in pairwise(current)
        )

    name = f"{score_name} on\N{NO-BREAK SPACE}G, in\N{NO-BREAK SPACE}%"
    return tag(
        "div",
        tag("span", name),
        tag("svg", *marks, role="img", aria_label="Validation scores"),
        class_="scores",
        style=f"grid-row:{2 * len(tree.branches) + 1}",
    )


def _dot(x: str, y: str) -> Markup:
    return tag("circle", cx=x, cy=y, r="3.5")


def _explain_blocks(tree: ChainTree, heights: Sequence[int]) -> str:
    looks = dict.fromkeys(
        tree.look_of(stored) for _, _, stored in tree.iter_distinct_blocks(heights)
    )
    legend = ", ".join(f"{look.sign}\N{NO-BREAK SPACE}{_name_look(look)}" for look in looks)
    omitted = heights[-1] + 1 - len(heights)
    gaps = f" Dots stand for {plural(omitted, 'omitted block')}." if omitted else ""
    return f"{legend}.{gaps}"


def _explain_verdicts(tree: ChainTree) -> str:
    words = VOTES_LEGEND
    if tree.false_voters:
        words += " A verdict with ! contradicts its own scores."
    return words


def _explain_scores(tree: ChainTree, heights: Sequence[int], score_name: str) -> str:
    words = f"Each model's {score_name} on the shared validation set G, as its proposer signed it."
    if len(tree.branches) > 1:
        words += " Branch 1 is solid and blue; any other is dashed and purple."
    if tree.initial_score is not None and _restores_genesis(tree, heights):
        words += f" A rollback restores the initial model, with its score.{UNAUDITED_SIGN}"
    return words
