"""Lists the hospitals whose updates are in an audited ledger's last model, with their rounds."""

from collections.abc import Iterator, Sequence

from tclearn.formatting.humanize import abbreviate_names, list_ranges, plural
from tclearn.formatting.parts import Table
from tclearn.ledger.audit.finding import AuditReport, Judgement, ModelOrigin

_ITEMS_MAX = 6
"""The most groups, names or ranges of rounds that a sentence lists; the table has all."""
_EVERY = "all rounds"


def find_model(report: AuditReport) -> ModelOrigin | None:
    """Return the origin of the ledger's last model; None if unknown, or the ledger is invalid."""
    return None if report.judgement is Judgement.INVALID else report.model


def describe_model(report: AuditReport) -> Iterator[str]:
    """Say on which rounds the last model builds, and who contributed to them."""
    if (model := find_model(report)) is None:
        return
    if not (rounds := tuple(sorted(set().union(*model.rounds.values())))):
        yield f"The {name_model(model)} is the initial one, without any update."
        return
    count = plural(len(rounds), "round")
    yield f"The {name_model(model)} builds on {count}: {_abbreviate(rounds)}."
    groups: dict[tuple[int, ...], list[str]] = {}
    for node in filter(model.rounds.get, model.rounds):
        groups.setdefault(model.rounds[node], []).append(node)
    listed = "; ".join(
        f"{abbreviate_names(nodes, _ITEMS_MAX)} ({_EVERY if own == rounds else _abbreviate(own)})"
        for own, nodes in groups.items()
    )
    too_many = f"{len(model.authors)} hospitals contributed; the full report has their rounds."
    yield too_many if len(groups) > _ITEMS_MAX else f"Contributors, with rounds: {listed}."
    if dropped := [node for node, own in model.weights.items() if not own and model.rounds[node]]:
        names = abbreviate_names(dropped, _ITEMS_MAX)
        yield f"The aggregation rules report that they dropped every update of {names}."


def name_model(model: ModelOrigin) -> str:
    """Name the last model of a ledger, with its block."""
    return f"{'final' if model.is_final else 'newest'} model (block {model.height})"


def contributor_table(model: ModelOrigin) -> Table:
    """One row for each current or former member, with the rounds of its updates in the model."""
    header = ["hospital", "updates", "rounds"]
    rows = [
        [node, str(len(rounds)), ", ".join(list_ranges(rounds)) or "none"]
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


def _abbreviate(rounds: Sequence[int]) -> str:
    ranges = list(list_ranges(rounds))
    return ", ".join(ranges if len(ranges) <= _ITEMS_MAX else (*ranges[:2], "…", ranges[-1]))
