"""What a block says about the updates that are not in its model."""

from collections.abc import Iterator

from tclearn.ledger.format.candidate import ModelCandidate


def describe_submitted(candidate: ModelCandidate) -> Iterator[tuple[str, str]]:
    """The costs of a candidate's updates, cheapest first, and whose were left out."""
    costs = candidate.costs
    ranking = sorted(costs, key=costs.__getitem__)
    if ranking:
        yield "costs on G", ", ".join(f"{each} {costs[each] / 1e6:.6g}" for each in ranking)
    if candidate.outranked:
        yield "outranked", ", ".join(each for each in ranking if each in candidate.outranked)
    if candidate.refused:
        yield "refused", ", ".join(candidate.refused)
