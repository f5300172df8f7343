"""The table below the picture of a chain: each hospital's verdict on each block.

A verdict has one mark for the shared validation set G, and one for the local validation set L. The
same cell shows if the hospital's own update was left out of the block's model.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple

from tclearn.consensus.statements import NO_CANDIDATE
from tclearn.crypto.keys.identity import natural_sort_key
from tclearn.formatting.humanize import plural
from tclearn.formatting.markup import Markup, tag
from tclearn.ledger.format.block import Block
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.format.seal import VerdictSeal
from tclearn.ledger.format.verdict_scores import format_scores

from .annotations import UNAUDITED_SIGN, Annotations
from .branches import Branch, ChainTree

ROWS_MAX: Final = 16
"""The most rows of all branches together; beyond it, hospitals that voted alike share a row."""
_UNSCORED: Final = "\N{EN DASH}"
_UNSEATED: Final = "\N{MIDDLE DOT}"
VOTES_LEGEND: Final = (
    "Each voter checks a model on the shared validation set G (left mark) and on its local one, "
    f"L (right mark): ✓ accepts, ✕ rejects, {_UNSCORED} check skipped, ○ no proposal in time. "
    "A verdict that uses no score has one mark. A blank cell means that no verdict was recorded, "
    "and a dot that only other hospitals were drawn to vote."
)
LEFT_OUT: Final = "left out"
NO_UPDATE: Final = "no update"


@dataclass(frozen=True, slots=True)
class _Cell:
    """How a verdict is drawn; cells are equal if they look alike."""

    signs: str = ""
    look: str | None = None
    """The CSS class of the cell."""
    title: str | None = field(default=None, compare=False)
    """The verdict in words, with its scores."""
    badge: str = ""
    """The label below the signs, if the hospital's update was left out or it has none."""


class _Row(NamedTuple):
    """How the row of a hospital is drawn, apart from its name."""

    cells: tuple[_Cell, ...]
    is_attacker: bool


def draw_votes(
    tree: ChainTree, heights: Sequence[int], annotations: Annotations
) -> Iterator[Markup]:
    """Yield a table for each branch, with a column for each of the heights."""
    rows_max = max(1, ROWS_MAX // len(tree.branches))
    open_slot = annotations.open_slot
    states = {} if open_slot is None else open_slot.states
    for number, branch in enumerate(tree.branches, 1):
        branch_heights = range(branch.start, len(branch.blocks))
        blocks = [
            branch.blocks[height].block if height in branch_heights else None for height in heights
        ]
        columns = [_read_cells(tree, block) for block in blocks]
        for column, block in zip(columns, blocks, strict=True):
            for name, badge in label_left_out(block, annotations).items():
                column[name] = replace(column.get(name, _Cell()), badge=badge)
        if not states and not any(columns):
            continue
        voters = {name for column in columns for name in column}
        if len(tree.branches) == 1:  # a blank row then shows who never voted
            voters.update(_list_founders(branch))
        if states:  # the open slot is the last column
            columns[-1] = {name: _Cell(state, f"state {state}") for name, state in states.items()}
        committees = branch.list_voters()
        for column, height in zip(columns, heights, strict=True):
            if column and height in committees:
                for name in voters.difference(committees[height]):
                    badge = column.get(name, _Cell()).badge
                    column[name] = _Cell(_UNSEATED, None, "not in this block's committee", badge)
        for column, block in zip(columns, blocks, strict=True):
            for name in _find_idle(block, voters):
                cell = column.get(name, _Cell())
                column[name] = replace(cell, badge=cell.badge or NO_UPDATE)
        rows = {
            name: _Row(
                tuple(column.get(name, _Cell()) for column in columns),
                name in annotations.attackers,
            )
            for name in sorted(voters, key=natural_sort_key)
        }

        title = "Verdicts" if len(tree.branches) == 1 else f"Branch {number}"
        headings = tag("tr", tag("th", title), *map(_draw_heading, heights, blocks, strict=False))
        body = tag("tbody", *_draw_rows(rows, rows_max))
        yield tag("table", tag("thead", headings), body, class_="votes")


def label_left_out(block: Block | None, annotations: Annotations) -> dict[str, str]:
    """Label each hospital whose update is not in a block; a label may be marked as unaudited."""
    if block is None:
        return {}
    labels = dict.fromkeys(annotations.left_out.get(block.core.slot, ()), LEFT_OUT + UNAUDITED_SIGN)
    if isinstance(block.core.body, ModelCandidate):
        labels |= {entry.author: LEFT_OUT for entry in block.core.body.left_out}
    return labels


def _find_idle(block: Block | None, hospitals: set[str]) -> set[str]:
    """The hospitals without an update in a block; none if only its proposer has trained."""
    if block is None or not isinstance(block.core.body, ModelCandidate):
        return set()
    authors = {entry.author for entry in block.core.body.entries}
    return set() if authors == {block.core.proposer} else hospitals - authors


def _list_founders(branch: Branch) -> Sequence[str]:
    genesis = branch.blocks[0].block.core.body
    return list(genesis.nodes) if isinstance(genesis, Genesis) else ()


def _draw_heading(height: int, block: Block | None) -> Markup:
    has_model = block is not None and isinstance(block.core.body, ModelCandidate)
    return tag("th", "G L" if has_model else "", scope="col", aria_label=f"block {height}")


def _read_cells(tree: ChainTree, block: Block | None) -> dict[str, _Cell]:
    if block is None:
        return {}
    cells: dict[str, _Cell] = {}
    for verdict in block.seal.verdicts:
        signs = _choose_signs(verdict)
        if contradiction := tree.explain_false_verdict(verdict, block.core):
            cells[verdict.node] = _Cell(f"{signs}!", "false", contradiction)
        elif verdict.candidate == NO_CANDIDATE:
            cells[verdict.node] = _Cell("○", "role-undecided", f"no proposal ({verdict.reason})")
        else:
            words = "accepts" if verdict.accept else f"rejects ({verdict.reason})"
            look = "yes" if verdict.accept else "no"
            cells[verdict.node] = _Cell(signs, look, words + format_scores(verdict.scores))
    return cells


def _choose_signs(verdict: VerdictSeal) -> str:
    """The signs for G and L, or a single one if the verdict rests on neither."""
    scores = dict(verdict.scores)
    on_global, on_local = ("✓" if name in scores else _UNSCORED for name in ("global", "local"))
    if verdict.accept:
        return f"{on_global} {on_local}" if "global" in scores else "✓"
    if verdict.reason == "global-score":
        return f"✕ {_UNSCORED}"
    if verdict.reason == "local-score":
        return f"{on_global} ✕"
    return "✕"


def _draw_rows(rows: Mapping[str, _Row], rows_max: int) -> Iterator[Markup]:
    if len(rows) <= rows_max:
        yield from (_draw_row([name], row) for name, row in rows.items())
        return

    names_by_row: dict[_Row, list[str]] = {}
    for name, row in rows.items():
        names_by_row.setdefault(row, []).append(name)

    def rank(row: _Row) -> tuple[bool, bool, int]:
        has_false_verdict = any(cell.look == "false" for cell in row.cells)
        return has_false_verdict, row.is_attacker, len(names_by_row[row])

    patterns = sorted(names_by_row, key=rank, reverse=True)
    yield from (_draw_row(names_by_row[row], row) for row in patterns[:rows_max])
    if omitted := sum(len(names_by_row[row]) for row in patterns[rows_max:]):
        words = f"and {plural(omitted, 'other hospital')}; select a block to see all its verdicts"
        yield tag("tr", tag("td", words, colspan=str(len(patterns[0].cells) + 1)))


def _draw_row(names: Sequence[str], row: _Row) -> Markup:
    is_single = len(names) == 1  # hospitals that share a row differ in their scores
    label = names[0] if is_single else plural(len(names), "hospital")
    role = "attacker" if is_single else "attackers"
    badge = tag("small", role, UNAUDITED_SIGN) if row.is_attacker else None
    heading = tag("th", tag("span", label), badge, scope="row", title=", ".join(names))
    drawn = (
        tag(
            "td",
            cell.signs,
            tag("mark", cell.badge, class_=cell.badge == NO_UPDATE and "idle")
            if cell.badge
            else None,
            class_=cell.look,
            title=cell.title if is_single else None,
        )
        for cell in row.cells
    )
    return tag("tr", heading, *drawn)
