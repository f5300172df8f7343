"""The one way from the updates of a round to a model: filter, clip, rank, combine, step.

The leader builds its candidate with `build_model`, and so does a run without consensus. Validators
and audits build it again from the same updates, and `find_flaw` compares the two. G is the
validation set that all hospitals share, so each of them can repeat the filter and the ranking.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import Final, TypeAlias

import numpy as np
import torch

from tclearn.config.errors import SimulationError
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.aggregation.mean import fedavg
from tclearn.fl.defences.admission import UpdateStatus
from tclearn.fl.defences.clipping import clip_updates
from tclearn.fl.defences.selection import compute_costs
from tclearn.fl.errors import WeightsError
from tclearn.fl.models.model import flatten, from_bytes, to_bytes, unflatten
from tclearn.fl.update import delta_to_bytes
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.data_blocks import rounded_count
from tclearn.ledger.format.guide import GuidedStep
from tclearn.ledger.format.selection import MILLION, SelectionRule
from tclearn.ledger.membership import RefusedChange
from tclearn.ledger.selection import check_selection, find_outranked, has_enough_authors
from tclearn.ledger.state import ChainState

from ..costs import CostProfile
from .guide import Guide
from .plain_updates import PlainUpdate
from .plan import TrainingPlan


@dataclass(frozen=True, slots=True)
class Total:
    """The sum of proven updates, for a hospital that does not see them one by one."""

    file: bytes = field(repr=False)
    """The opening of the sum of their commitments."""
    count: int
    """The number of updates in it."""


Inputs: TypeAlias = Sequence[PlainUpdate] | Total
"""The updates of a round, sorted by author, or their sum."""


@dataclass(frozen=True, slots=True)
class BuiltModel:
    """The result of a round's updates."""

    file: bytes = field(repr=False)
    """The model; empty if there were too few updates, or none was admitted."""
    kept: tuple[NodeId, ...] = ()
    """The authors of the single updates that are in it."""
    costs: Mapping[NodeId, int] = field(default_factory=dict)
    """With selection, the costs by which the admitted updates were ranked; lower is better."""
    computed_costs: Mapping[NodeId, int] = field(default_factory=dict)
    """The costs as this machine computes them; `costs` may be the leader's, if those are close."""
    is_from_total: bool = False
    """Whether only the sum of the updates was known, so that none was filtered or ranked."""
    guided_step: GuidedStep | None = None
    """With a guide, the length of the step; it may be the leader's, if that is as good."""


_NO_MODEL: Final = BuiltModel(file=b"")


class Flaw(StrEnum):
    """Why a candidate does not follow from its updates; the reason of a verdict that says so."""

    SUM = "sum"
    """It is not its base plus the mean of the proven updates, or the guided step of that mean."""
    NOT_COMBINED = "not-combined"
    """The scenario's filter and rule give another model."""
    SELECTION = "selection"
    """It lists too few updates, misstates a cost, or leaves out others than the costliest."""


def build_model(
    plan: TrainingPlan,
    state: ChainState,
    base_file: bytes,
    inputs: Inputs,
    candidate: ModelCandidate | None = None,
) -> BuiltModel:
    """Build the model that follows a chain from the updates of its next round.

    Args:
        state: The chain before the round.
        base_file: The current model.
        candidate: The leader's candidate. Its costs and step length are used if close to ours.

    Raises:
        ProofError: The total has another size.
        WeightsError: The base holds no model of ours.
    """
    if isinstance(inputs, Total):
        return _build_from_total(plan, state, base_file, inputs, candidate)

    # 1. A leader that shows few updates could have hidden the honest ones from the rules.
    authors = {update.node for update in inputs}
    if not authors:
        return _NO_MODEL
    needs_majority = plan.combination is not None or plan.guide is not None
    if needs_majority and not has_enough_authors(state, authors):
        return _NO_MODEL

    # 2. Filter first, so that a refused update enters neither the ranking nor the aggregate.
    updates = _admit(plan, base_file, inputs)
    if not updates:
        return _NO_MODEL

    # 3. With selection, clip the updates, rank them by cost on G, and leave out the costliest.
    # The cost of an update is the loss of a mean that counts it twice; see `compute_costs`.
    computed_costs: Mapping[NodeId, int] = {}
    costs = computed_costs
    selection = plan.selection
    if selection is not None:
        contributor_count = len(state.contributors)
        if selection.clips:
            updates = _clip(plan, inputs, updates, selection.distrusted_count(contributor_count))
        computed_costs = _find_costs(plan, selection, base_file, updates)
        leader_costs = None if candidate is None else candidate.costs
        costs = _choose_costs(leader_costs, computed_costs, selection)
        outranked_authors = find_outranked(costs, selection, contributor_count)
        updates = [update for update in updates if update.node not in outranked_authors]

    # 4. Combine the others into one update, and take a step with it from the current model.
    aggregate = _combine(plan, state, base_file, updates)
    kept_authors = tuple(update.node for update in updates)
    if plan.guide is not None:
        model = _build_guided(plan.guide, state, base_file, aggregate, len(updates), candidate)
        return replace(model, kept=kept_authors)
    file = plan.advance(base_file, aggregate, retry=_is_retry(state))
    return BuiltModel(file, kept_authors, costs, computed_costs)


def building_us(
    plan: TrainingPlan, costs: CostProfile, update_count: int, global_count: int
) -> int:
    """The simulated time of `build_model`, if G has `global_count` rows.

    The filter and the ranking each score one model per update on G, and one for comparison.
    The rule `trust-root` trains on the root set. So does a guide, which then scores one model for
    each factor. Arithmetic on the updates takes no time.
    """
    if (guide := plan.guide) is not None:
        training_us = costs.train_us(plan.training.sample_count(rounded_count(len(guide.root_set))))
        factor_count = len(guide.rule.factors_ppm)
        return training_us + factor_count * costs.validate_us(rounded_count(global_count))
    if plan.combination is None:
        return 0
    # The ledger shows times, which must not reveal more than its rounded counts of rows.
    scoring_us = (update_count + 1) * costs.validate_us(rounded_count(global_count))
    needed_us = 0
    if plan.combination.admission is not None:
        needed_us += scoring_us
    if plan.selection is not None:
        needed_us += scoring_us
    if (root := plan.combination.root) is not None:
        needed_us += costs.train_us(root.training.sample_count(rounded_count(len(root.samples))))
    return needed_us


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
    return None


def are_close(
    leader_costs: Mapping[NodeId, int], own_costs: Mapping[NodeId, int], rule: SelectionRule
) -> bool:
    """Whether two sets of costs are of the same authors, and equal within the tolerance."""
    if leader_costs.keys() != own_costs.keys():
        return False
    return all(
        abs(leader_costs[author] - own_costs[author]) <= rule.tolerance for author in leader_costs
    )


def _build_from_total(
    plan: TrainingPlan,
    state: ChainState,
    base_file: bytes,
    total: Total,
    candidate: ModelCandidate | None,
) -> BuiltModel:
    """Step with the mean of updates that are known only as a sum."""
    if plan.guide is not None and plan.norm is not None:
        mean = plan.norm.mean_in(total.file, total.count)
        model = _build_guided(plan.guide, state, base_file, mean, total.count, candidate)
        return replace(model, is_from_total=True)
    is_retry = _is_retry(state)
    file = plan.proven_sum(base_file, total.file, total.count, state.bound_step, retry=is_retry)
    if file is None:
        raise SimulationError("expected a sum of proven updates")
    return BuiltModel(file, is_from_total=True)


def _build_guided(
    guide: Guide,
    state: ChainState,
    base_file: bytes,
    mean: torch.Tensor,
    author_count: int,
    candidate: ModelCandidate | None,
) -> BuiltModel:
    """Step along a mean of directions, as far as the round's guide says."""
    base = flatten(from_bytes(guide.spec, base_file))
    round_guide = guide.in_round(base, state.round_count + 1)
    weight, share = guide.weigh(author_count, len(state.contributors))
    leader_step = None if candidate is None else candidate.guide
    model, step = round_guide.take_step(weight * mean, share, leader_step)
    return BuiltModel(to_bytes(unflatten(guide.spec, model)), guided_step=step)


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


def _is_retry(state: ChainState) -> bool:
    """Whether an earlier round began from this model; FedAdam must not repeat its lost step."""
    return not state.is_new


def _admit(
    plan: TrainingPlan, base_file: bytes, updates: Sequence[PlainUpdate]
) -> Sequence[PlainUpdate]:
    """The updates that pass the scenario's filter, `admission`."""
    if plan.combination is None:
        return updates  # the scenario has no filter, and averages all updates
    # Even without `admission`, `admit` refuses an update that is not finite.
    # A hospital with more rows takes more training steps, so its update may be longer.
    steps = torch.tensor([plan.steps_of(update.sample_count) for update in updates])
    base = _flat(plan, base_file)
    statuses = plan.combination.admit(plan.model, base, _stack(updates), plan.global_set, steps)
    pairs = zip(updates, statuses, strict=True)
    return [update for update, status in pairs if status is UpdateStatus.ADMITTED]


def _clip(
    plan: TrainingPlan,
    all_updates: Sequence[PlainUpdate],
    updates: Sequence[PlainUpdate],
    faulty_count: int,
) -> Sequence[PlainUpdate]:
    """Clip `updates` to a radius that is computed from `all_updates`, admitted or not."""
    # The filter may refuse honest updates, and leave the attackers as the majority of the rest.
    finite_updates = [update for update in all_updates if update.delta.isfinite().all()]
    rows = clip_updates(plan.model, _stack(finite_updates), faulty_count)
    deltas = {update.node: delta for update, delta in zip(finite_updates, rows, strict=True)}
    return [replace(update, delta=deltas[update.node], integers=None) for update in updates]


def _find_costs(
    plan: TrainingPlan, rule: SelectionRule, base_file: bytes, updates: Sequence[PlainUpdate]
) -> Mapping[NodeId, int]:
    """The cost of each update. They are the same for all hospitals, so they are computed once."""
    deltas = tuple(delta_to_bytes(update.delta) for update in updates)
    key = (plan.global_set, base_file, deltas)
    if key not in plan.last_costs:
        plan.last_costs.clear()
        plan.last_costs[key] = compute_costs(
            plan.model,
            _flat(plan, base_file),
            _stack(updates),
            plan.global_set,
            rule.decay_ppm / MILLION,
            from_zero=rule.clips,
        )
    authors = [update.node for update in updates]
    return dict(zip(authors, plan.last_costs[key], strict=True))


def _choose_costs(
    leader_costs: Mapping[NodeId, int] | None, own_costs: Mapping[NodeId, int], rule: SelectionRule
) -> Mapping[NodeId, int]:
    """The costs that decide the ranking."""
    # Machines differ in the last digits, which must not split a vote at a near tie.
    if leader_costs is not None and are_close(leader_costs, own_costs, rule):
        return leader_costs
    return own_costs


def _combine(
    plan: TrainingPlan, state: ChainState, base_file: bytes, updates: Sequence[PlainUpdate]
) -> torch.Tensor:
    """The aggregate of some updates, float32[n_params]."""
    if plan.norm is not None and plan.takes_mean:
        # With norm proofs, updates are integers. Their sum is exact, so a hospital that sees only
        # the `Total` gets the same model.
        integers = [update.integers for update in updates if update.integers is not None]
        total = np.sum(integers, axis=0)
        return plan.norm.at(state.bound_step).mean_of(total, len(updates))
    if plan.combination is None:
        return fedavg(updates)  # the only rule that weighs by rows
    return plan.combination.combine(plan.model, _flat(plan, base_file), _stack(updates))


def _flat(plan: TrainingPlan, file: bytes) -> torch.Tensor:
    """The weights in a model file as one vector, float32[n_params]."""
    return flatten(from_bytes(plan.model, file))


def _stack(updates: Sequence[PlainUpdate]) -> torch.Tensor:
    """The updates as rows, float32[n, n_params]."""
    return torch.stack([update.delta for update in updates])
