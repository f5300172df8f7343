"""The verdicts of a block as text: who accepted, who rejected and why, and who is absent."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from tclearn.consensus.statements import NO_CANDIDATE
from tclearn.crypto.keys.identity import NodeId, natural_sort_key
from tclearn.formatting.humanize import percent
from tclearn.formatting.parts import Part, Table, Text, bad, good, unsure
from tclearn.ledger.evidence.verdicts import find_contradiction
from tclearn.ledger.format.block import Block
from tclearn.ledger.format.seal import VerdictSeal
from tclearn.ledger.format.verdict_scores import THRESHOLDS, format_score, format_scores

REASONS: Final[Mapping[str, str]] = {
    "global-score": "the shared validation score is too low",
    "local-score": "the local validation score is too low",
    "global-claim": "the claimed validation score is not the measured one",
    "too-far": "the update's norm is too large",
    "own-check": "a custom check failed",
    "not-finite": "the model has NaN or infinite weights",
    "shape": "the model has the wrong shape",
    "malformed": "the model file is malformed",
    "file-digest": "the model file is not the proposed one",
    "tensor-digest": "the weights are not the proposed ones",
}
"""Explanations of the reasons in signed verdicts whose names are not self-explanatory."""
_IN_COLUMNS: Final = frozenset({*THRESHOLDS, *THRESHOLDS.values()})
_LEGEND: Final = "G and L are the scores on the shared and on the local validation set"
_ABSENT: Final = (
    "absent: that member's verdict had not reached this replica when the block was decided"
)
_UNKNOWN: Final = "absent members are not listed, because the chain is broken; see tclearn audit"


def count_verdicts(verdicts: Sequence[VerdictSeal], absent: Sequence[NodeId] | None) -> str:
    """Count the members that accepted, that rejected for each reason, and that are absent."""
    on_candidate = [verdict for verdict in verdicts if verdict.candidate != NO_CANDIDATE]
    reasons = Counter(verdict.reason for verdict in on_candidate if not verdict.accept)
    counts = [f"{len(on_candidate) - reasons.total()} accepted"]
    counts += [
        f"{count} rejected ({REASONS.get(why, why)})" for why, count in reasons.most_common()
    ]
    if waiting_count := len(verdicts) - len(on_candidate):
        counts.append(f"{waiting_count} had no proposal in time")
    if absent:
        counts.append(f"{len(absent)} absent")
    return ", ".join(counts)


def tabulate_verdicts(block: Block, absent: Sequence[NodeId] | None) -> Iterator[Part]:
    """Yield a table with a row for each member; `absent` is None if the members are unknown."""
    verdicts = sorted(block.seal.verdicts, key=lambda verdict: natural_sort_key(verdict.node))
    contradictions = {
        seal.node: why for seal in verdicts if (why := find_contradiction(seal, block.core))
    }
    cells = {
        seal.node: _list_cells(seal, is_false=seal.node in contradictions) for seal in verdicts
    }
    cells |= {node: (unsure("absent"), *"-----") for node in absent or ()}
    rows = [(node, *cells[node]) for node in sorted(cells, key=natural_sort_key)]
    yield Table(("verdict of", "accepts", "reason", "G", "G needed", "L", "L needed"), rows)

    for node, why in contradictions.items():
        yield bad(f"! the verdict of {node} contradicts its own scores"), f": it {why}"
    yield _LEGEND
    if any(verdict.reason == "global-score" for verdict in verdicts):
        yield "a model that fails on G is not scored on L"
    for verdict in verdicts:
        if others := [score for score in verdict.scores if score[0] not in _IN_COLUMNS]:
            yield f"{verdict.node} also states {format_scores(others).removeprefix(', ')}"
    if absent is None:
        yield _UNKNOWN
    elif absent:
        yield _ABSENT


def _list_cells(verdict: VerdictSeal, *, is_false: bool) -> Sequence[Text]:
    scores = dict(verdict.scores)
    reason = verdict.reason
    if verdict.candidate == NO_CANDIDATE:
        reason += " (no candidate)"
    answer = good("yes") if verdict.accept else bad("no")
    cells: list[Text] = [(answer, bad(" !")) if is_false else answer, reason]
    for name, threshold in THRESHOLDS.items():
        cells += _format_pair(scores.get(name), scores.get(threshold))
    return cells


def _format_pair(score: int | None, needed: int | None) -> tuple[str, str]:
    """A score and its minimum, with all digits if rounding would hide that it falls short."""
    rounded = percent(score), percent(needed)
    if score is not None and needed is not None and score < needed and rounded[0] == rounded[1]:
        return format_score(score), format_score(needed)
    return rounded
