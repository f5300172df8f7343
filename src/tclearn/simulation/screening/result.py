"""The result of a screening: agreement with plaintext, costs, and each role's view."""

from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from typing import Any

from tclearn.formatting.humanize import percent_of_one, plural


@dataclass(slots=True)
class Costs:
    """Milliseconds of processor time and bytes of one patient, on average."""

    keys_ms: float = 0.0
    """The time in which the patient generates keys and the cloud loads them; needed only once."""
    patient_ms: float = 0.0
    """The time in which the patient encrypts a record and decrypts a score."""
    researcher_ms: float = 0.0
    """The time in which the researcher encrypts the model."""
    cloud_ms: float = 0.0
    """The time in which the cloud computes the encrypted score."""
    key_bytes: float = 0.0
    """The size of the public and evaluation keys, which are handed out only once."""
    record_bytes: float = 0.0
    """The size of the encrypted record."""
    model_bytes: float = 0.0
    """The size of the encrypted model."""
    score_bytes: float = 0.0
    """The size of the encrypted score."""


@dataclass(frozen=True, slots=True)
class Arithmetic:
    """The cloud's operations on ciphertexts for one patient, and the precision that remains."""

    additions: int
    """The number of additions, including subtractions and the addition of the mask."""
    multiplications: int
    rotations: int
    levels_left: int
    """The multiplications that the result could still undergo."""
    precision_bits: int
    """The number of correct binary places in the decrypted score that has the largest error."""

    def rows(self) -> tuple[tuple[str, str], ...]:
        """The counts and the precision in words, each under its name."""
        counts = (
            plural(self.additions, "addition"),
            plural(self.multiplications, "multiplication"),
            plural(self.rotations, "rotation"),
        )
        left = f"{plural(self.precision_bits, 'bit')} after the point"
        return (
            ("encrypted, per patient", ", ".join(counts)),
            ("precision left", f"{left}; {plural(self.levels_left, 'more multiplication')}"),
        )


@dataclass(frozen=True, slots=True)
class Diagnoses:
    """The decrypted results against the truth; the second class of the data counts as ill."""

    ill: int
    """Screened patients who are ill."""
    missed: int
    """Ill patients who were classified as healthy."""
    healthy: int
    """Screened patients who are healthy."""
    false_alarms: int
    """Healthy patients who were classified as ill."""
    classes: tuple[str, str] | None = None
    """The names of the healthy and the ill class; None if the stored run did not record them."""

    def rows(self) -> tuple[tuple[str, str], ...]:
        """Sensitivity and specificity in words, each under its name."""
        healthy, ill = (
            ("healthy patients", "ill patients")
            if self.classes is None
            else [f"patients of class {name}" for name in self.classes]
        )
        return (
            ("sensitivity", _rate(self.missed, self.ill, f"{ill} missed")),
            ("specificity", _rate(self.false_alarms, self.healthy, f"{healthy} flagged")),
        )


def _rate(wrong: int, count: int, what: str) -> str:
    return f"{percent_of_one(1 - wrong / count)}: {wrong} of {count} {what}" if count else "-"


@dataclass(frozen=True, slots=True)
class Screening:
    """The result of a screening."""

    patients: int
    """The number of screened patients."""
    auc_learned: float | None
    """Area under the ROC curve of the model as it was learned; None if one class is missing."""
    auc_encrypted: float | None
    """Area under the ROC curve of the decrypted scores; None if one class is missing."""
    same_class: float
    """The share of patients who get the same class as by the same arithmetic in plaintext."""
    same_as_learned: float
    """The share who get the class of the trained model, whose ReLUs are not approximated."""
    worst_error: float
    """The largest difference between a score and the same arithmetic in plaintext."""
    costs: Costs
    """The mean costs of one patient."""
    sees: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """By role, the values of the first patient that it can read, found by trying to read them."""
    diagnoses: Diagnoses | None = None
    """How often the result was wrong; None if the stored run did not record it."""
    arithmetic: Arithmetic | None = None
    """The cloud's operations on ciphertexts; None if the stored run did not record them."""
    cut_off: float | None = None
    """The model's cut-off as a probability; None if patients were classified at one half."""

    def as_json(self) -> dict[str, Any]:
        """Return the result as JSON values."""
        return asdict(self) | {"sees": {role: list(what) for role, what in self.sees.items()}}
