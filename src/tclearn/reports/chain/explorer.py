"""The ledger explorer: a list of blocks, and the content of the selected one."""

from collections.abc import Iterator, Sequence
from typing import Final

from tclearn.analysis.ending.tables import list_poisoners
from tclearn.consensus.statements import NO_CANDIDATE
from tclearn.crypto.keys.identity import natural_sort_key
from tclearn.formatting.humanize import percent, plural, seconds, size
from tclearn.formatting.markup import Markup, html, join, tag
from tclearn.formatting.parts import Span, Table, Text
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.format.notice import EvidenceNotice, Notice, summary
from tclearn.ledger.format.seal import VerdictSeal
from tclearn.simulation.runs.summary_parts.norm_proofs import rule_words

from ..offences import OFFENCES
from .blocks import StoredBlock, block_anchor, block_look
from .branches import ChainTree
from .picture import COLUMNS_MAX
from .submitted import describe_submitted, find_dropped

HEIGHTS_MAX: Final = 200
"""The most heights that the explorer lists, in addition to those in the picture of the chain."""
SIGNERS_MAX: Final = 3000
"""The approximate limit on the signers of all listed blocks, for large coalitions."""


def _count_signers(stored: StoredBlock) -> int:
    """Estimate the size of a block's HTML as its number of signers, plus one per ten scores."""
    body = stored.block.core.body
    score_count = len(body.sheets) * len(body.entries) if isinstance(body, ModelCandidate) else 0
    return len(stored.block.seal.votes) + score_count // 10


def _list_heights(tree: ChainTree) -> list[int]:
    """The heights that the explorer lists, including all that have a sequence diagram."""
    signers = max(map(_count_signers, tree.branches[0].blocks))
    most = min(HEIGHTS_MAX, SIGNERS_MAX // max(1, signers))
    drawn = (height for height, _, _ in tree.iter_distinct_blocks(list(tree.drawn_slots or ())))
    return sorted({*tree.choose_heights(most), *tree.choose_heights(COLUMNS_MAX), *drawn})


def draw_explorer(tree: ChainTree) -> Markup:
    """Draw the ledger explorer with all its blocks; `explorer.js` shows only the selected one."""
    heights = _list_heights(tree)
    blocks = list(tree.iter_distinct_blocks(heights))
    anchors = {block_anchor(stored) for _, _, stored in blocks}

    # The explorer opens at the most telling block: a fork, accepted poison, or a rejection.
    rejected = (height for height, _, stored in blocks if block_look(stored).role == "rejected")
    poisoned = (height for height in heights if height in tree.poisoned)
    opening = next(iter((*tree.split_heights, *poisoned, *rejected)), min(1, heights[-1]))

    rounds = [branch.name_rounds() for branch in tree.branches]
    voters = [branch.list_voters() for branch in tree.branches]
    items = []
    articles = []
    for height, index, stored in blocks:
        look = tree.look_of(stored)
        anchor = block_anchor(stored)
        split = len(tree.branches) > 1 and height >= tree.split_heights[0]
        name = f"{height}, branch {index + 1}" if split else str(height)
        if height in rounds[index]:
            name += f" ({rounds[index][height]})"
        sign = tag("span", look.sign, class_=f"role-{look.role}", aria_hidden="true")
        items.append(tag("li", tag("a", sign, f" {name}: {look.words}", href=f"#{anchor}")))
        facts = _list_facts(tree, index, height, anchors, voters[index].get(height, ()))
        articles.append(
            tag(
                "article",
                tag("h3", f"Block {name}: {look.words}"),
                tag("dl", *(tag("div", tag("dt", key), tag("dd", value)) for key, value in facts)),
                _tabulate_verdicts(tree, stored),
                id=anchor,
                data_opening=height == opening,
            )
        )

    omitted = heights[-1] + 1 - len(heights)
    note = f"{plural(omitted, 'block')} omitted; tclearn ledger log lists all."
    return tag(
        "div",
        tag("ol", *items, aria_label="Blocks"),
        tag("div", *articles, aria_live="polite"),
        tag("p", note, class_="quiet") if omitted else None,
        id="explorer",
    )


def _list_facts(
    tree: ChainTree, index: int, height: int, anchors: set[str], voters: Sequence[str]
) -> Iterator[tuple[str, str]]:
    branch = tree.branches[index]
    stored = branch.blocks[height]
    core = stored.block.core
    seal = stored.block.seal

    yield "hash", tag("code", stored.core_hash.hex())
    if height:
        parent = branch.blocks[height - 1]
        digest = tag("code", core.prev.hex())
        linked = parent.core_hash == core.prev and block_anchor(parent) in anchors
        yield "parent", tag("a", digest, href=f"#{block_anchor(parent)}") if linked else digest
        yield "proposer", core.proposer or "nobody"
        # The terminal shows the later time of the decision, which is not in the ledger.
        event = "proposed at" if core.proposer else "nominal deadline"
        yield event, f"{seconds(core.time_us)} of simulated time"
    if height and tree.drawn_slots is not None:
        link = tag("a", f"sequence diagram of slot {core.slot}", href=f"#slot-{core.slot}")
        command = tag("code", f"tclearn report --slot {core.slot}")
        yield "messages", link if core.slot in tree.drawn_slots else join(command, " draws them")

    yield from _describe_body(tree, stored)
    if voters:
        yield "voters", ", ".join(voters)
    if signers := sorted((vote.node for vote in seal.votes), key=natural_sort_key):
        yield "certificate signed by", ", ".join(signers)
    if seal.exhibit is not None:
        yield "evidence file", tag("code", seal.exhibit.hex())
    for fault in tree.faults:
        if height in (fault.conviction.slot, *fault.heights):
            yield (
                "convicted",
                f"{fault.node}, {fault.code}: {fault.conviction.explanation}",
            )
    yield "read from", f"the replica of {branch.replica}, {size(stored.size_bytes)}"


def _describe_body(tree: ChainTree, stored: StoredBlock) -> Iterator[tuple[str, str]]:
    body = stored.block.core.body
    if isinstance(body, ModelCandidate | CollectionCandidate):
        yield "updates by", ", ".join(update.author for update in body.updates)
        if poisoners := list_poisoners(stored.block.core, tree.poisoned):
            yield "poisoned inputs (not audited)", ", ".join(poisoners)
        proven = sum(update.proof is not None for update in body.updates)
        if proven and tree.norm is not None:
            count = f"{proven} of {plural(len(body.updates), 'update')}"
            yield "norm proofs", f"{rule_words(tree.norm)} for {count}"
        else:
            yield "norm proofs", "none"
    if isinstance(body, ModelCandidate):
        yield "claimed score on G", percent(body.global_score)
        dropped = None if tree.folder is None else find_dropped(body, tree.folder)
        yield from describe_submitted(body, dropped)
    elif isinstance(body, EvidenceNotice):
        culprits = ", ".join(body.culprits) or "nobody"
        yield "the block alleges", f"{culprits} signed {OFFENCES[body.misconduct]}"
    elif isinstance(body, Notice):
        yield "about", summary(body)


def _tabulate_verdicts(tree: ChainTree, stored: StoredBlock) -> Markup | None:
    rows: list[tuple[Text, ...]] = [
        (
            verdict.node,
            _name_verdict(verdict),
            *(
                Span(percent(dict(verdict.scores).get(on)), number=True)
                for on in ("global", "local")
            ),
            _describe_reason(tree, verdict, stored),
        )
        for verdict in sorted(
            stored.block.seal.verdicts, key=lambda verdict: natural_sort_key(verdict.node)
        )
    ]
    return html(Table(("hospital", "verdict", "on G", "on L", "reason"), rows)) if rows else None


def _name_verdict(verdict: VerdictSeal) -> Span:
    if verdict.candidate == NO_CANDIDATE:
        return Span("○ no proposal", "undecided")
    return Span("✓ accepts", "accepted") if verdict.accept else Span("✕ rejects", "rejected")


def _describe_reason(tree: ChainTree, verdict: VerdictSeal, stored: StoredBlock) -> Text:
    if tree.explain_false_verdict(verdict, stored.block.core):
        return Span(f"{verdict.reason}; contradicts its own scores", "rejected")
    return verdict.reason
