"""Prepares the model of a run for use without this program."""

from pathlib import Path
from typing import Any, Final

import torch

from tclearn.config.errors import ScenarioError
from tclearn.config.scenario import Scenario
from tclearn.config.schema.models import LogisticModel, MlpModel, ModuleModel
from tclearn.config.user_code.permission import code_is_allowed
from tclearn.config.user_code.plugins import load_plugin
from tclearn.datasets.prediction.pipeline import PreprocessingModel
from tclearn.fl.data.model_inputs import ModelInputs
from tclearn.fl.data.rare_categories import describe_disclosure
from tclearn.fl.errors import SpecError
from tclearn.fl.models.model import ModelSpec, as_module
from tclearn.fl.models.model_files import from_bytes, read_model_spec, to_bytes
from tclearn.fl.models.onnx import to_onnx, try_graph
from tclearn.fl.models.state_dict import read_state
from tclearn.fl.models.trial_rows import as_measured, draw_features, make_up_features
from tclearn.fl.tasks.regression import Regression
from tclearn.fl.training.numerics import pin
from tclearn.ledger.state import ChainState
from tclearn.osutil.signals import write_stderr
from tclearn.simulation.runs.reading.models import (
    RecordedModel,
    check_frozen,
    find_inputs,
    read_or_choose_cut_off,
    rebuild_net,
)

from .errors import ExportError

OWN_UNIT: Final = "each target in its own unit"
"""What the ONNX graph of a regression returns."""
_INCOMPLETE: Final = (
    "frozen weights are not in this file, and not checked without {}; "
    "a new module may give other outputs"
)


def find_exported_inputs(scenario: Scenario, run: Path, chain: ChainState) -> ModelInputs | None:
    """Return the preprocessing of a run; None if it has stored none, and its data were not found.

    It is about to be exported, so each column that discloses rare values gets a warning.
    """
    inputs = find_inputs(scenario, run, chain)
    for warning in describe_disclosure({} if inputs is None else inputs.disclosed):
        write_stderr(warning)
    return inputs


def find_cut_off(
    scenario: Scenario, run: Path, chain: ChainState, file: bytes, inputs: ModelInputs | None
) -> dict[str, Any] | None:
    """Return the cut-off of a model of two classes, as its card states it.

    The run has stored the cut-off of its final model. For other weights, the cut-off is chosen on
    the shared validation set G, and is None if they cannot be run there: an export needs neither
    the data nor the permission to run code.
    """
    if inputs is None or len(classes := inputs.description["classes"]) != 2:
        return None
    cut_off = read_or_choose_cut_off(scenario, run, chain, file)
    if cut_off is None:
        return None
    return {
        "positive": classes[1],
        "probability": cut_off.probability,
        "log_odds": cut_off.log_odds,
        **({"risk_offset": cut_off.risk_offset} if cut_off.risk_offset else {}),
    }


def complete_model(
    scenario: Scenario, run: Path, source: RecordedModel, file: bytes, inputs: ModelInputs | None
) -> tuple[bytes, str | None]:
    """Return the file to export for some weights, and a caveat if a new module needs more.

    For a custom module, the file has its whole `state_dict`, if the module can be constructed.

    Raises:
        ReportError: The frozen weights are not the committed ones.
    """
    is_custom = isinstance(scenario.model, ModuleModel)
    has_frozen = source.chain.genesis.frozen is not None
    if not is_custom and not has_frozen:
        return file, None
    lacks_permission = is_custom and not code_is_allowed()
    if lacks_permission or inputs is None:
        missing = "--allow-code" if lacks_permission else "the data of the run"
        if has_frozen:
            return file, _INCOMPLETE.format(missing)
        write_stderr(f"the weights were not tested in a new module: that needs {missing}")
        return file, None
    pin()
    try:
        spec, rows = rebuild_net(scenario, run, inputs)
    except ScenarioError as error:
        if has_frozen:
            raise
        write_stderr(f"the weights were not tested in a new module: {error}")
        return file, None  # it has every tensor, so the constructor's checkpoint may be gone
    check_frozen(spec, source.chain)
    if not is_custom or spec.net is None:
        return file, None
    state, caveat = read_state(spec.net, from_bytes(spec, file), rows)
    return to_bytes(state), caveat


def as_onnx(scenario: Scenario, run: Path, file: bytes, inputs: ModelInputs | None) -> bytes:
    """Return a model of a run as ONNX, beginning with its preprocessing if that is known.

    Raises:
        ExportError: The libraries are not installed, or the graph would not be the model.
        DataMismatchError: The model is user code, and running it was not allowed.
    """
    pin()
    spec, rows = _rebuild(scenario, run, file, inputs)
    module = as_module(spec, from_bytes(spec, file))
    metadata: dict[str, Any] = {"input": "preprocessed"}
    if inputs is not None:
        module = PreprocessingModel(inputs, module)
        metadata = {"input": "measured", **inputs.description}
        if isinstance(task := inputs.task, Regression):
            # A hook, unlike a wrapper, keeps the names of the weights.
            module.register_forward_hook(lambda _module, _inputs, outputs: task.predict(outputs))
            metadata["outputs"] = {**metadata["outputs"], "meaning": OWN_UNIT}
        # Made-up ids have padding, which the few real rows may lack.
        rows = as_measured(inputs, torch.cat([rows, make_up_features(inputs)]))
    try:
        graph = to_onnx(module, rows.shape[1], metadata)
        obstacle = try_graph(graph, module, rows)
    except SpecError as error:
        if isinstance(section := scenario.model, ModuleModel) and error.__cause__:
            code = load_plugin(f"{section.file}:{section.name}", repeatable=False)
            raise ExportError(f"{code.place_of(error.__cause__)}: {error}") from None
        raise ExportError(str(error)) from None
    if obstacle is not None:
        write_stderr(f"the ONNX graph was not tested: {obstacle}")
    return graph


def _rebuild(
    scenario: Scenario, run: Path, file: bytes, inputs: ModelInputs | None
) -> tuple[ModelSpec, torch.Tensor]:
    """Return the model's architecture, and sample features on which to test its export."""
    if isinstance(scenario.model, LogisticModel | MlpModel):
        spec = read_model_spec(file)
        return spec, draw_features(spec.input_count)
    if inputs is not None:
        return rebuild_net(scenario, run, inputs)
    raise ExportError(f"the data of {run} are missing or changed, and the model needs their format")
