"""The result of a calibration and its file: probabilities, intervals and their origin."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from io import StringIO
from pathlib import Path
from typing import Any, Final

from ruamel.yaml import YAML

from tclearn.config.errors import ScenarioError, sanitise_input
from tclearn.config.inputs.pinning import file_input
from tclearn.config.parsing.document import read_document
from tclearn.config.parsing.yaml_loader import read_yaml_text
from tclearn.config.schema.units import PPM
from tclearn.simulation.consensus_only.trial import Verdicts

from ..errors import StudyError
from ..statistics import clustered_interval

_HEADER: Final = "What `tclearn calibrate` measured. A study reads it by its key `calibration`."
_REMEDY: Final = "write it with `tclearn calibrate SCENARIO --out FILE`"


@dataclass(frozen=True, slots=True)
class AcceptanceRate:
    """The probability that an honest hospital accepts a kind of candidate."""

    accepted: int
    """The number of verdicts that accepted this kind of candidate."""
    count: int
    """The number of all verdicts on this kind of candidate."""
    runs: int
    """The number of runs that contributed a verdict."""
    rate_ppm: int
    """The share of accepting verdicts, in millionths."""
    low_ppm: int
    """The lower end of the rate's interval, which allows for dependent verdicts within a run."""
    high_ppm: int
    """The upper end of the rate's interval, in millionths."""


@dataclass(frozen=True, slots=True)
class Calibration:
    """The measured acceptance rates of a scenario."""

    scenario: str
    """The name of the calibrated scenario."""
    scenario_digest: str
    """The digest of the scenario's fields and files, in hexadecimal."""
    confidence: float
    """The confidence level of the acceptance rates' intervals."""
    seeds: tuple[int, ...]
    """The seed of each run."""
    environment: Mapping[str, str]
    """The versions of the software that can change a verdict."""
    good: AcceptanceRate
    """The acceptance rate of candidates that are not poisoned."""
    poisoned: AcceptanceRate | None
    """The acceptance rate of all poisoned candidates together; None without a poisoner."""
    attacks: Mapping[str, AcceptanceRate]
    """The acceptance rate of poisoned candidates, by attack."""

    @property
    def verdicts(self) -> Verdicts:
        """The rates for a consensus-only run; unmeasured poisoned candidates count as rejected."""
        poisoned_ppm = 0 if self.poisoned is None else self.poisoned.rate_ppm
        return Verdicts(self.good.rate_ppm, poisoned_ppm)

    def as_data(self) -> dict[str, Any]:
        """Return the calibration as plain data, for its file and for ``--json``."""
        verdicts = {"good": _rate_to_data(self.good)}
        if self.poisoned is not None:
            verdicts["poisoned"] = _rate_to_data(self.poisoned)
        return {
            "calibration": self.scenario,
            "scenario_digest": self.scenario_digest,
            "runs": len(self.seeds),
            "confidence": self.confidence,
            "verdicts": verdicts,
            "attacks": {name: _rate_to_data(rate) for name, rate in self.attacks.items()},
            "environment": dict(self.environment),
            "seeds": list(self.seeds),
        }


def estimate_acceptance(
    accepted: Sequence[int], counts: Sequence[int], confidence: float
) -> AcceptanceRate:
    """Estimate an acceptance rate from the accepting and total verdicts of each run."""
    total = sum(counts)
    accepted_total = sum(accepted)
    interval = clustered_interval(accepted, counts, confidence)
    return AcceptanceRate(
        accepted=accepted_total,
        count=total,
        runs=sum(count > 0 for count in counts),
        rate_ppm=(2 * accepted_total * PPM + total) // (2 * total),
        low_ppm=round(interval.low * PPM),
        high_ppm=round(interval.high * PPM),
    )


def to_yaml(calibration: Calibration) -> str:
    """Return the text of a calibration file."""
    writer = YAML()
    writer.width = 100
    data = calibration.as_data()
    out = StringIO()
    writer.dump(data, out)
    return f"# {_HEADER}\n{out.getvalue()}"


def load_calibration(path: Path) -> Verdicts:
    """Read the acceptance rates from a file that `tclearn calibrate` wrote.

    Raises:
        StudyError: The file cannot be read, or holds no valid rates.
    """
    verdicts = _read_mapping(_read(path), "verdicts", path)
    unknown = sorted(set(map(str, verdicts)) - {"good", "poisoned"})
    if unknown:
        raise StudyError(
            f"{path}: verdicts: expected good and poisoned, found {sanitise_input(unknown[0])}"
        )
    good_ppm = _read_rate(verdicts, "good", path)
    return Verdicts(
        good_ppm, _read_rate(verdicts, "poisoned", path) if "poisoned" in verdicts else 0
    )


def _rate_to_data(acceptance: AcceptanceRate) -> dict[str, int]:
    return {
        "rate_ppm": acceptance.rate_ppm,
        "low_ppm": acceptance.low_ppm,
        "high_ppm": acceptance.high_ppm,
        "accepted": acceptance.accepted,
        "count": acceptance.count,
        "runs": acceptance.runs,
    }


def _read(path: Path) -> object:
    try:
        with file_input(path).unchanged():
            return read_document(read_yaml_text(path, str(path)), str(path), "calibration").tree
    except ScenarioError as error:
        raise StudyError(f"{error}; {_REMEDY}") from None


def _read_mapping(value: object, key: str, path: Path, within: str = "") -> Mapping[str, object]:
    entry = value.get(key) if isinstance(value, Mapping) else None
    if not isinstance(entry, Mapping):
        raise StudyError(f"{path}: expected a mapping {within}{key}; {_REMEDY}")
    return entry


def _read_rate(verdicts: Mapping[str, object], name: str, path: Path) -> int:
    rate_ppm = _read_mapping(verdicts, name, path, "verdicts.").get("rate_ppm")
    if type(rate_ppm) is not int or not 0 <= rate_ppm <= PPM:
        raise StudyError(
            f"{path}: expected verdicts.{name}.rate_ppm from 0 to {PPM}, found "
            f"{sanitise_input(repr(rate_ppm))}; {_REMEDY}"
        )
    return rate_ppm
