"""Lists the hospitals whose updates are in an audited ledger's last model, with their rounds."""

from collections.abc import Iterator, Sequence
from itertools import groupby

from tclearn.formatting.parts import Table
from tclearn.ledger.audit.finding import ModelOrigin


def name_model(model: ModelOrigin) -> str:
    """Name the last model of a ledger, with its block."""
    return f"{'final' if model.is_final else 'newest'} model (block {model.height})"


def contributor_table(model: ModelOrigin) -> Table:
    """One row for each current or former member, with the rounds of its updates in the model."""
    header = ["hospital", "updates", "rounds"]
    rows = [
        [node, str(len(rounds)), ", ".join(_list_ranges(rounds)) or "none"]
        for node, rounds in model.rounds.items()
    ]
    on_weights = "The ledger does not say how much weight the aggregation gave to an update."
    if model.weights:
        header.append("weight")
        for row, weight in zip(rows, model.weights.values(), strict=True):
            row.append(f"{100 * weight:.1f} %" if weight else "none")
        on_weights = "A weight is the mean over all rounds, as the aggregation rules report it."
    return Table(
        tuple(header),
        [tuple(row) for row in rows],
        key="contributors",
        title=f"Contributors to the {name_model(model)}",
        about=f"Rejected and withdrawn updates do not count. {on_weights}",
    )


def _list_ranges(numbers: Sequence[int]) -> Iterator[str]:
    """Yield ascending numbers, with three or more consecutive ones as a range."""
    for _, group in groupby(enumerate(numbers), lambda pair: pair[1] - pair[0]):
        consecutive = [str(number) for _, number in group]
        if len(consecutive) > 2:
            yield f"{consecutive[0]} to {consecutive[-1]}"
        else:
            yield from consecutive
