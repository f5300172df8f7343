"""Describes how a block's model was built from the submitted updates."""

from collections.abc import Iterator, Sequence
from pathlib import Path

from tclearn.crypto.keys.identity import natural_sort_key
from tclearn.ledger.audit.target import BLOBS_FOLDER
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.rule_notes import find_update_weights
from tclearn.ledger.storage.blobs import BlobStore


def find_dropped(candidate: ModelCandidate, run: Path) -> list[str] | None:
    """The authors whose updates got no weight; None unless a readable model file has weights."""
    weights = find_update_weights(BlobStore(run / BLOBS_FOLDER).get, candidate)
    dropped = (author for author, weight in weights.items() if not weight)
    return sorted(dropped, key=natural_sort_key) if weights else None


def describe_submitted(
    candidate: ModelCandidate, dropped: Sequence[str] | None
) -> Iterator[tuple[str, str]]:
    """Yield labelled facts on the reference update, the ranking, the scores and the invitation."""
    if dropped:
        yield "dropped", f"{', '.join(dropped)} (no weight in the aggregation)"
    if (step := candidate.guide) is not None:
        norm = step.guide_length_ppm / 1e6
        factor = step.factor_ppm / 1e6
        yield "guide", f"reference update of L2 norm {norm:g}; updates get {factor:g} times that"
    costs = candidate.costs
    ranking = sorted(costs, key=costs.__getitem__)
    if ranking:
        ranked = ", ".join(f"{hospital} {costs[hospital] / 1e6:.6g}" for hospital in ranking)
        yield "ranking", f"by the effect on the loss on G, best first: {ranked}"
    if candidate.outranked:
        yield (
            "left out",
            ", ".join(hospital for hospital in ranking if hospital in candidate.outranked),
        )
    if candidate.refused:
        yield "refused", ", ".join(candidate.refused)
    if candidate.sheets:
        yield "scored by", ", ".join(sheet.scorer for sheet in candidate.sheets)
    authors = [entry.author for entry in candidate.entries]
    for sheet in candidate.sheets:
        scores = sorted(zip(authors, sheet.scores, strict=False), key=lambda pair: -pair[1])
        listed = ", ".join(f"{author} ({score:.6g})" for author, score in scores)
        yield "scores", f"as claimed by {sheet.scorer}, best first: {listed}"
    invited = candidate.invited
    for task, nodes in (("train", invited.trainers), ("score", invited.scorers)):
        if nodes:
            yield "invites", f"to {task}: {', '.join(sorted(nodes, key=natural_sort_key))}"
    if stakes := sorted(invited.voters, key=lambda stake: natural_sort_key(stake.node)):
        total = sum(stake.weight for stake in stakes)
        is_weighted = len({stake.weight for stake in stakes}) > 1
        names = (
            f"{stake.node} ({100 * stake.weight / total:.3g} %)" if is_weighted else stake.node
            for stake in stakes
        )
        how = ", by stake" if is_weighted else ""
        yield "invites", f"to vote on the blocks that follow this model{how}: {', '.join(names)}"
