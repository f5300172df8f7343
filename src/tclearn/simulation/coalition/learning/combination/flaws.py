"""Compares a leader's candidate with the model that was built again from its updates."""

from enum import StrEnum

from tclearn.fl.errors import WeightsError
from tclearn.fl.models.model import flatten
from tclearn.fl.models.model_files import from_bytes
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.membership import RefusedChange
from tclearn.ledger.selection import (
    check_selection,
    has_enough_authors,
)
from tclearn.ledger.state import ChainState

from ..guide import Guide
from ..plan import TrainingPlan
from .building import BuiltModel


class Flaw(StrEnum):
    """Why a candidate does not follow from its updates; the reason of a verdict that says so."""

    SUM = "sum"
    """The model is not its base plus the mean of the proven updates, or that mean's guided step."""
    NOT_COMBINED = "not-combined"
    """The scenario's filter and rule give another model."""
    SELECTION = "selection"
    """The candidate lists too few updates, misstates a cost, or leaves out the wrong updates."""


def find_flaw(
    plan: TrainingPlan,
    state: ChainState,
    candidate: ModelCandidate,
    base_file: bytes,
    file: bytes,
    rebuilt_model: BuiltModel,
) -> Flaw | None:
    """Compare a candidate and its `file` with the model that was built again; None if they agree.

    `rebuilt_model` is the result of `build_model` for the candidate and its updates.
    """
    if plan.guide is not None:
        if not has_enough_authors(state, {entry.author for entry in candidate.updates}):
            return Flaw.SELECTION
        # `build_model` has adopted the stated length if it is as good as the computed one.
        has_length = rebuilt_model.guided_step == candidate.guide
        is_guided = has_length and _is_close(plan.guide, base_file, rebuilt_model.file, file)
        return None if is_guided else Flaw.SUM

    # A total shows no single update, so only the files can be compared.
    if rebuilt_model.is_from_total:
        return None if rebuilt_model.file == file else Flaw.SUM

    if plan.selection is not None:
        # The candidate must list enough updates, and leave out the costliest by its own costs.
        try:
            check_selection(state, candidate)
        except RefusedChange:
            return Flaw.SELECTION
        # `build_model` has adopted the stated costs if they are close to the computed ones.
        if rebuilt_model.costs != candidate.costs:
            return Flaw.SELECTION
    listed_authors = tuple(entry.author for entry in candidate.updates)
    if rebuilt_model.kept != listed_authors or rebuilt_model.file != file:
        return Flaw.NOT_COMBINED
    return None if rebuilt_model.invited == candidate.invited else Flaw.NOT_COMBINED


def _is_close(guide: Guide, base_file: bytes, own_file: bytes, leader_file: bytes) -> bool:
    """Whether a file holds the guided model; unlike a sum of integers, training is not exact."""
    if leader_file == own_file:
        return True
    files = base_file, own_file, leader_file
    try:
        base, own_model, leader_model = (flatten(from_bytes(guide.spec, file)) for file in files)
    except WeightsError:
        return False
    return guide.is_close(base, own_model, leader_model)
