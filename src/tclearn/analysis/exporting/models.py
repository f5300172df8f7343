"""Exports the model of a run with its signed card."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from tclearn.config.scenario import Scenario
from tclearn.crypto.digest import sha256
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.tensors import tensor_digest
from tclearn.ledger.format.genesis import KEYS_FROM_SEED
from tclearn.ledger.state import ChainState
from tclearn.osutil.files import check_new, write_new
from tclearn.simulation.runs.reading.chain import open_chain
from tclearn.simulation.runs.reading.models import RecordedModel, read_end, recorded_model
from tclearn.simulation.runs.reading.scenario_check import check_committed
from tclearn.simulation.runs.stored.recorded import read_run_scenario

from .cards import card_path, sign_model_card
from .errors import ExportError
from .serving import as_onnx, complete_model, find_cut_off, find_exported_inputs
from .signers import Signer, choose_signer

_KNOWN_NOISE: Final = "this model has no privacy guarantee, because its noise follows from the seed"


@dataclass(frozen=True, slots=True)
class ExportPlan:
    """What to export, and to which file, after all checks have passed."""

    run: Path
    scenario: Scenario
    end: ChainState
    """The state after the run's last block."""
    source: RecordedModel
    signer: Signer
    path: Path
    """The file for the weights."""
    onnx: bool
    """Whether to write an ONNX file next to it."""


@dataclass(frozen=True, slots=True)
class Export:
    """An exported model: the contents of its files, and what to tell the user about it."""

    files: dict[Path, bytes]
    """The weights, the same model in other formats, and their card."""
    height: int
    """The height of the block that accepted the model."""
    signer: str
    """The member that signed the model's card."""
    sha256: str
    """The digest of the file."""
    preprocessing: Mapping[str, Any] | None
    """The model's columns, classes and scaling; None if the run lacks both these and its data."""
    frozen_caveat: str | None = None
    """A caveat about what a newly constructed module needs besides this file; None if nothing."""
    cut_off: Mapping[str, Any] | None = None
    """The cut-off between two classes, chosen on the shared validation set G; None if there is none
    or it is unknown."""
    warnings: tuple[str, ...] = ()
    """Warnings for the model's user, such as that it was rolled back."""


def plan_export(
    run: Path, path: Path, *, height: int | None, onnx: bool, force: bool
) -> ExportPlan:
    """Find the model of a run and the member that signs it, and check that it may be exported."""
    scenario, reference = read_run_scenario(run), open_chain(run)
    source = recorded_model(reference, height)
    check_committed(reference, scenario)
    check_new(path)
    if onnx and path.suffix == ".onnx":
        raise ExportError(
            f"--out names the weights; {path.with_suffix('.safetensors')} writes both"
        )
    end, signer = read_end(reference), choose_signer(reference, scenario)
    if _has_known_noise(scenario, end) and not force:
        raise ExportError(
            f"{run}: {_KNOWN_NOISE}; run the scenario again with "
            "--set secrets=random, or give --force if the data are public"
        )
    return ExportPlan(run, scenario, end, source, signer, path, onnx)


def export_model(plan: ExportPlan) -> Export:
    """Write the recorded model and its signed card."""
    export = build_export(plan, plan.source.file, None)
    write_new(export.files)
    return export


def build_export(plan: ExportPlan, file: bytes, member: NodeId | None) -> Export:
    """Return the export of these weights: the recorded ones, or the copy for a member."""
    run, scenario, end, source = plan.run, plan.scenario, plan.end, plan.source
    inputs = find_exported_inputs(scenario, run, end)
    exported, caveat = complete_model(scenario, run, source, file, inputs)
    files = {plan.path: exported}
    if plan.onnx:
        files[plan.path.with_suffix(".onnx")] = as_onnx(scenario, run, file, inputs)
    described = inputs.description if inputs else None
    cut_off = find_cut_off(scenario, run, end, file, inputs)
    return Export(
        files=add_card(files, source, member, plan.signer, described, cut_off),
        height=source.height,
        signer=plan.signer.node,
        sha256=sha256(exported).hex(),
        preprocessing=described,
        frozen_caveat=caveat,
        cut_off=cut_off,
        warnings=tuple(warn_of_model(source, scenario, end)),
    )


def add_card(
    files: Mapping[Path, bytes],
    source: RecordedModel,
    member: NodeId | None,
    signer: Signer,
    described: Mapping[str, Any] | None,
    cut_off: Mapping[str, Any] | None,
) -> dict[Path, bytes]:
    """Return the files of a model, the weights first, together with their card."""
    named = {path.name: file for path, file in files.items()}
    is_exact = tensor_digest(next(iter(files.values()))) == tensor_digest(source.file)
    signed_card = sign_model_card(
        named, source, member, signer, described, cut_off, is_exact=is_exact
    )
    return {**files, card_path(next(iter(files))): signed_card}


def _has_known_noise(scenario: Scenario, end: ChainState) -> bool:
    """Whether the privacy noise on a user's data can be recomputed from the public seed.

    Built-in data are public, so this is False for them.
    """
    is_private = scenario.privacy is not None and bool(scenario.data.files)
    return is_private and end.genesis.keys == KEYS_FROM_SEED


def warn_of_model(source: RecordedModel, scenario: Scenario, end: ChainState) -> Iterator[str]:
    """Yield warnings against distributing a model: predictable privacy noise, or a rollback."""
    if _has_known_noise(scenario, end):
        yield _KNOWN_NOISE
    if source.withdrawn_at is not None:
        yield (
            f"the coalition withdrew the model of height {source.height} at height "
            f"{source.withdrawn_at}; see tclearn ledger recalls"
        )
