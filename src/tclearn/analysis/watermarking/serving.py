"""Prepares the model of a run for use without this program."""

from dataclasses import replace
from pathlib import Path
from typing import Any

from tclearn.config.errors import ScenarioError
from tclearn.config.models import LogisticModel, MlpModel, ModuleModel
from tclearn.config.permission import code_is_allowed
from tclearn.config.plugins import load_plugin
from tclearn.config.scenario import Scenario
from tclearn.fl.data import FittedPreprocessing
from tclearn.fl.errors import FlError, SpecError
from tclearn.fl.evaluation.cut_off import choose_cut_off
from tclearn.fl.models.model import ModelSpec, as_module, from_bytes, read_model_spec
from tclearn.fl.models.onnx import to_onnx
from tclearn.fl.models.pipeline import PreprocessingModel
from tclearn.fl.training.numerics import pin
from tclearn.loading.data import fit_scenario_preprocessing, split_cohort
from tclearn.simulation.coalition.learning.architecture import build_architecture
from tclearn.simulation.runs.reading.models import RecordedModel, check_frozen
from tclearn.simulation.runs.stored.recorded import locate_run_data

from .errors import MarkError


def fit_run_preprocessing(scenario: Scenario, run: Path) -> FittedPreprocessing | None:
    """Return the preprocessing of a run; None if its data were not found."""
    with_files = locate_run_data(scenario, run, None)
    return None if with_files is None else fit_scenario_preprocessing(with_files)


def find_cut_off(scenario: Scenario, run: Path, file: bytes) -> dict[str, Any] | None:
    """Return the cut-off of a model of two classes, as its card states it.

    It is None if the model has none, or cannot be run on G: an export needs neither the data nor
    the permission to run a user's model.
    """
    with_files = locate_run_data(scenario, run, None)
    if with_files is None:
        return None
    pin()
    try:
        cohort = split_cohort(with_files)
        spec = build_architecture(scenario, cohort)
        spec = replace(spec, evaluation_batch=scenario.validation.batch_size)
        cut_off = choose_cut_off(spec, from_bytes(spec, file), cohort.global_set)
    except (ScenarioError, FlError):
        return None
    if cut_off is None:
        return None
    return {
        "positive": cohort.class_names[1],
        "probability": cut_off.probability,
        "log_odds": cut_off.log_odds,
    }


def frozen_caveat(scenario: Scenario, run: Path, source: RecordedModel) -> str | None:
    """Check the frozen weights of a run's model; return why that is not possible, if it is not.

    Raises:
        ReportError: They are not the committed ones.
    """
    if source.chain.genesis.frozen is None:
        return None
    if isinstance(scenario.model, ModuleModel) and not code_is_allowed():
        return "not in this file, and not checked without --allow-code"
    if locate_run_data(scenario, run, None) is None:
        return "not in this file, and not checked without the data of the run"
    pin()
    check_frozen(_spec(scenario, run, source.file), source.chain)
    return None


def as_onnx(
    scenario: Scenario, run: Path, file: bytes, fitted: FittedPreprocessing | None
) -> bytes:
    """Return a model of a run as ONNX, beginning with its preprocessing if that is known.

    Raises:
        MarkError: The libraries are not installed, or ONNX cannot express the model.
        MisfitError: The model is user code, and running it was not allowed.
    """
    pin()
    spec = _spec(scenario, run, file)
    module = as_module(spec, from_bytes(spec, file))
    try:
        if fitted is None:
            return to_onnx(module, spec.input_count, {"input": "preprocessed"})
        whole = PreprocessingModel(fitted, module)
        return to_onnx(whole, len(whole.columns), {"input": "measured", **whole.preprocessing})
    except SpecError as error:
        if isinstance(section := scenario.model, ModuleModel) and error.__cause__:
            code = load_plugin(f"{section.file}:{section.name}", repeatable=False)
            raise MarkError(f"{code.place_of(error.__cause__)}: {error}") from None
        raise MarkError(str(error)) from None


def _spec(scenario: Scenario, run: Path, file: bytes) -> ModelSpec:
    """The architecture; that of a module depends on the shape of the data."""
    if isinstance(scenario.model, LogisticModel | MlpModel):
        return read_model_spec(file)
    with_files = locate_run_data(scenario, run, None)
    if with_files is None:
        raise MarkError(f"the data of {run} were not found, and the model depends on their format")
    return build_architecture(scenario, split_cohort(with_files))
