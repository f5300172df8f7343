"""The researcher's side of a vault: encrypt the model of a run for one owner.

A *vault* holds one person's encrypted visits in a cloud; that person is its owner.
"""

from pathlib import Path

from tclearn.config.schema.models import LogisticModel
from tclearn.config.schema.units import PPM
from tclearn.fl.data.rare_categories import describe_disclosure
from tclearn.osutil.signals import write_stderr
from tclearn.simulation.runs.reading.models import recorded_cut_off
from tclearn.simulation.runs.reading.results import load_run

from .errors import VaultError
from .files import ModelFile, PublicKeyFile
from .scoring import encrypt_weights, fold_weights, model_columns


def encrypt_run_model(directory: Path, public: PublicKeyFile) -> ModelFile:
    """Return the last accepted model of a run, with its preprocessing in the weights."""
    run = load_run(directory)
    if not isinstance(run.scenario.model, LogisticModel):
        raise VaultError(f"{directory}: a vault needs a run with model: {{kind: logistic}}")
    prepared = run.model()
    if len(prepared.classes) != 2:
        raise VaultError(f"{directory}: expected 2 classes, found {len(prepared.classes)}")
    if "normalise" in prepared.preprocessing:
        raise VaultError(f"{directory}: a vault holds measurements, and this run learned images")
    for warning in describe_disclosure(prepared.disclosed):
        write_stderr(warning)
    weights, bias = (
        (parameter[1] - parameter[0]).detach() for parameter in prepared.model.parameters()
    )
    offset = prepared.risk_offset
    folded = fold_weights(weights.tolist(), float(bias) + offset, prepared.preprocessing)
    cut_off = recorded_cut_off(run.reference)
    return ModelFile(
        public.owner,
        prepared.classes[1],
        encrypt_weights(folded, public.encryption),
        model_columns(prepared.preprocessing),
        None if cut_off is None else round((cut_off.log_odds + offset) * PPM),
    )
