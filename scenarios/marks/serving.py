"""A recorded model in ONNX, for whoever serves it without this program."""

from pathlib import Path

from tclearn.fl.errors import SpecError
from tclearn.fl.model import ModelSpec, from_bytes, spec_of
from tclearn.fl.onnx import to_onnx
from tclearn.fl.training.numerics import pin

from ..coalition.learning.architecture import architecture
from ..runs.recorded import with_data
from ..scenario.data import divided
from ..scenario.models import CnnModel, ModuleModel
from ..scenario.scenario import Scenario
from ..scenario.streams import stream_seed
from .errors import MarkError


def served(scenario: Scenario, run: Path, file: bytes) -> bytes:
    """Return a model of a run as an ONNX file.

    Raises:
        MarkError: The libraries are not installed, or the data of the run are not here.
        MisfitError: The model is code that nobody has allowed to run.
    """
    pin()
    spec = _spec(scenario, run, file)
    try:
        return to_onnx(spec, from_bytes(spec, file))
    except SpecError as error:
        raise MarkError(str(error)) from None


def _spec(scenario: Scenario, run: Path, file: bytes) -> ModelSpec:
    """The architecture; that of a module depends on the form of the data."""
    if not isinstance(scenario.model, CnnModel | ModuleModel):
        return spec_of(file)
    there = with_data(scenario, run, None)
    if there is None:
        raise MarkError(f"the data of {run} were not found, and the model depends on their form")
    return architecture(scenario.model, divided(there, stream_seed(scenario.seed, "cohort")))
