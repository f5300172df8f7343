"""Reads a model of unknown origin, to search it for watermarks."""

from dataclasses import dataclass
from pathlib import Path

from tclearn.analysis.exporting.cards import read_model_file
from tclearn.fl.errors import WeightsError
from tclearn.fl.models.model import ModelSpec, Weights
from tclearn.fl.models.model_files import read_model_spec, to_bytes

from .errors import MarkError
from .weight_import import import_weights


@dataclass(frozen=True, slots=True)
class SuspectModel:
    """A model read from a file of unknown origin, such as a leaked copy."""

    spec: ModelSpec
    weights: Weights
    """The model's parameters."""


def load(path: Path) -> SuspectModel:
    """Read a model in any form that `weight_import` knows, without checking its origin.

    Raises:
        MarkError: The file cannot be read, or contains no model.
    """
    try:
        weights = import_weights(read_model_file(path))
        return SuspectModel(read_model_spec(to_bytes(weights)), weights)
    except WeightsError as error:
        raise MarkError(f"{path} contains no model: {error}") from None
