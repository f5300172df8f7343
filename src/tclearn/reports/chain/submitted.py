"""What a block says about the way from its updates to its model."""

from collections.abc import Iterator

from tclearn.ledger.format.candidate import ModelCandidate


def describe_submitted(candidate: ModelCandidate) -> Iterator[tuple[str, str]]:
    """A guided step; or the costs of the updates, cheapest first, and whose were left out."""
    if (step := candidate.guide) is not None:
        length = step.guide_length_ppm / 1e6
        yield "guide", f"length {length:g}; directions get {step.factor_ppm / 1e6:g} times that"
    costs = candidate.costs
    ranking = sorted(costs, key=costs.__getitem__)
    if ranking:
        yield "costs on G", ", ".join(f"{each} {costs[each] / 1e6:.6g}" for each in ranking)
    if candidate.outranked:
        yield "outranked", ", ".join(each for each in ranking if each in candidate.outranked)
    if candidate.refused:
        yield "refused", ", ".join(candidate.refused)
