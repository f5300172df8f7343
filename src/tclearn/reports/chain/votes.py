"""The table below the picture of a chain: who voted how on each block, on G and on L."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from tclearn.crypto.keys.identity import natural_sort_key
from tclearn.formatting.humanize import plural
from tclearn.formatting.markup import Markup, tag
from tclearn.ledger.format.block import Block
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.format.seal import VerdictSeal
from tclearn.ledger.format.verdict_scores import format_scores

from .branches import Branch, ChainTree

ROWS_MAX: Final = 16
"""The most rows of all branches together; beyond it, hospitals that voted alike share a row."""
_UNSCORED: Final = "\N{EN DASH}"
VOTES_LEGEND: Final = (
    "Each hospital's signed verdict on G and on its own patients (L): ✓ accepts, ✕ rejects, "
    f"{_UNSCORED} not scored. A single sign is a verdict on other grounds, and a blank means that "
    "the block holds none."
)


@dataclass(frozen=True, slots=True)
class _Cell:
    """How a verdict is drawn; cells are equal if they look alike."""

    signs: str = ""
    look: str | None = None
    """The class of its style."""
    title: str | None = field(default=None, compare=False)
    """The verdict in words, with its scores."""


def draw_votes(tree: ChainTree, heights: Sequence[int]) -> Iterator[Markup]:
    """Yield a table for each branch, with a column for each of the heights."""
    rows_max = max(1, ROWS_MAX // len(tree.branches))
    for number, branch in enumerate(tree.branches, 1):
        own = range(branch.start, len(branch.blocks))
        blocks = [branch.blocks[height].block if height in own else None for height in heights]
        if not any(block and block.seal.verdicts for block in blocks):
            continue
        columns = [_read_cells(tree, block) for block in blocks]
        voters = {name for column in columns for name in column}
        if len(tree.branches) == 1:  # a blank row then shows who never voted
            voters.update(_list_founders(branch))
        rows = {
            name: tuple(column.get(name, _Cell()) for column in columns)
            for name in sorted(voters, key=natural_sort_key)
        }

        title = "Votes" if len(tree.branches) == 1 else f"Branch {number}"
        headings = tag("tr", tag("th", title), *map(_draw_heading, heights, blocks))
        body = tag("tbody", *_draw_rows(rows, rows_max))
        yield tag("table", tag("thead", headings), body, class_="votes")


def _list_founders(branch: Branch) -> Sequence[str]:
    genesis = branch.blocks[0].block.core.body
    return list(genesis.nodes) if isinstance(genesis, Genesis) else ()


def _draw_heading(height: int, block: Block | None) -> Markup:
    has_model = block is not None and isinstance(block.core.body, ModelCandidate)
    return tag("th", "G L" if has_model else "", scope="col", aria_label=f"height {height}")


def _read_cells(tree: ChainTree, block: Block | None) -> dict[str, _Cell]:
    if block is None:
        return {}
    cells: dict[str, _Cell] = {}
    for verdict in block.seal.verdicts:
        signs = _choose_signs(verdict)
        if contradiction := tree.explain_false_verdict(verdict, block.core):
            cells[verdict.node] = _Cell(f"{signs}!", "false", contradiction)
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


def _draw_rows(rows: Mapping[str, tuple[_Cell, ...]], rows_max: int) -> Iterator[Markup]:
    if len(rows) <= rows_max:
        yield from (_draw_row([name], cells) for name, cells in rows.items())
        return

    alike: dict[tuple[_Cell, ...], list[str]] = {}
    for name, cells in rows.items():
        alike.setdefault(cells, []).append(name)

    def rank(cells: tuple[_Cell, ...]) -> tuple[bool, int]:
        return any(cell.look == "false" for cell in cells), len(alike[cells])

    patterns = sorted(alike, key=rank, reverse=True)
    yield from (_draw_row(alike[cells], cells) for cells in patterns[:rows_max])
    if omitted := sum(len(alike[cells]) for cells in patterns[rows_max:]):
        words = f"and {plural(omitted, 'other hospital')}; select a block to see all its verdicts"
        yield tag("tr", tag("td", words, colspan=str(len(patterns[0]) + 1)))


def _draw_row(names: Sequence[str], cells: Sequence[_Cell]) -> Markup:
    is_single = len(names) == 1  # hospitals that share a row differ in their scores
    label = names[0] if is_single else plural(len(names), "hospital")
    drawn = (
        tag("td", cell.signs, class_=cell.look, title=cell.title if is_single else None)
        for cell in cells
    )
    return tag("tr", tag("th", label, scope="row", title=", ".join(names)), *drawn)
