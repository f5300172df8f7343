"""An encrypted screening as text and JSON."""

from collections.abc import Iterator, Mapping
from typing import Any

from tclearn.formatting.humanize import percent_of_one, size
from tclearn.formatting.parts import Facts, Output, Part, Table
from tclearn.simulation.runs.summary_parts.screening import describe_threshold
from tclearn.simulation.screening.result import Screening


def screening_output(title: str, screening: Screening, more: Mapping[str, Any]) -> Output:
    """Show the accuracy and costs of an encrypted screening, and what each party can read."""
    costs = screening.costs
    sizes = (costs.record_bytes, costs.model_bytes, costs.score_bytes)
    facts = [
        ("cut-off", describe_threshold(screening.cut_off)),
        *(screening.diagnoses.rows() if screening.diagnoses else ()),
        ("same class as in plaintext", percent_of_one(screening.same_class)),
        ("same as the trained model", percent_of_one(screening.same_as_learned)),
        (
            "AUC trained, encrypted",
            f"{_area(screening.auc_learned)}, {_area(screening.auc_encrypted)}",
        ),
        ("largest error of a score", f"{screening.worst_error:.1e}"),
        *(screening.arithmetic.rows() if screening.arithmetic else ()),
        ("patient, researcher, cloud", _ms(costs.patient_ms, costs.researcher_ms, costs.cloud_ms)),
        ("keys, once per patient", f"{_ms(costs.keys_ms)}, {size(costs.key_bytes)}"),
        ("record, model, score", ", ".join(map(size, sizes))),
    ]

    secrets = ("record", "model", "score")
    rows = [
        (role, *("yes" if name in readable else "-" for name in secrets))
        for role, readable in screening.sees.items()
    ]

    parts: list[Part] = [f"{title}: {screening.patients} patients, each with their own key", ""]
    parts += [Facts(facts), "", Table(("who can read", *secrets), rows)]
    if "vaults" in more:
        parts += ["", *_vaults(more["vaults"])]
    if "joined" in more:
        parts += ["", f"{more['joined']} plaintext records of people who agreed to join a study"]
    return Output(parts, {"cohort": title, **screening.as_json(), **more})


def _vaults(years: Mapping[str, Any]) -> Iterator[str]:
    yield (
        f"vaults: {years['persons']} people, {years['models']} models, each run on all visits so"
        f" far: {years['results']} scores"
    )
    yield (
        f"same class as in plaintext {percent_of_one(years['same_class'])}, largest error"
        f" {years['worst_error']:.1e}; {_ms(years['screening_ms'])} for all visits of one person;"
        f" {size(years['visit_bytes'])} per visit, {size(years['model_bytes'])} per model"
    )
    yield (
        f"the cloud can read {', '.join(years['cloud_reads']) or 'nothing'}; the backup of a key "
        f"{'decrypts' if years['backup_opens'] else 'does not decrypt'} the scores, another key "
        f"{'does' if years['opens_without_key'] else 'does not'}"
    )


def _area(auc: float | None) -> str:
    return "-" if auc is None else f"{auc:.4f}"


def _ms(*values: float) -> str:
    return ", ".join(f"{value:.0f}" for value in values) + " ms"
