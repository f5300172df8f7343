"""The membership attack on withdrawn patients, as text and JSON."""

from dataclasses import asdict

from tclearn.formatting.humanize import percent, percent_of_one
from tclearn.formatting.parts import Facts, Output, Table

from .measuring import (
    CONFIDENCE,
    POWER,
    RETRAINED,
    AttackedModel,
    AttackExcess,
    UnlearningResult,
)

_LIMIT = (
    "An attack that finds nothing does not show that the patients are gone from a model: a "
    "stronger one may succeed. Earlier models stay in the ledger's files."
)


def unlearning_output(result: UnlearningResult) -> Output:
    """Show how well membership inference does on each model, and the least it could detect."""
    heading = (
        f"Membership inference by loss: {result.patients} withdrawn patients over {result.seeds} "
        "seeds, against test patients. An AUC of 0.5 is chance."
    )
    columns = (
        "model",
        "test score",
        "AUC",
        "above retrained",
        f"{percent_of_one(CONFIDENCE, 0)} interval",
    )
    table = Table(columns, [_row(*item) for item in result.models.items()])
    verdicts = [
        (name, _verdict(model.excess)) for name, model in result.models.items() if name != RETRAINED
    ]
    return Output([heading, "", table, "", Facts(verdicts), "", _LIMIT], asdict(result))


def _row(name: str, model: AttackedModel) -> tuple[str, ...]:
    measured = (name, percent(model.test_score), f"{model.auc:.3f}")
    excess = model.excess
    if excess is None:
        return (*measured, "-", "-")
    return (*measured, f"{excess.mean:+.4f}", f"{excess.low:+.4f} to {excess.high:+.4f}")


def _verdict(excess: AttackExcess | None) -> str:
    """Say whether the attack does significantly better than on the retrained model."""
    if excess is None:
        return "no interval: all seeds gave the same difference; raise --seeds"
    outcome = "the attack finds withdrawn patients" if excess.is_shown else "nothing found"
    return (
        f"{outcome}; smallest detectable effect {excess.detectable:.4f} (power "
        f"{percent_of_one(POWER, 0)})"
    )
