"""Decides whether another machine's rounding explains a difference in a run's stated results.

Rounding reaches a score only through a model, so its effect is measured: each model is disturbed
far more than rounding does, and scored again. A baseline is also trained from a disturbed start,
because training can amplify an error. Counts, times and invariants follow from the blocks and the
trace, and are never rounded. Source: docs/spec/recomputation.md, results beside the ledger.
"""

import math
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property, partial
from typing import Final

import numpy as np
import torch

from tclearn.config.schema.units import PPM
from tclearn.fl.evaluation.performance import list_metrics
from tclearn.fl.models.model import Weights
from tclearn.fl.models.model_files import from_bytes
from tclearn.ledger.audit.summary import SUMMARY_FILE
from tclearn.simulation.coalition.baselines import score_run_baselines, train_run_baselines
from tclearn.simulation.coalition.held_out import HeldOutModel, score_held_out
from tclearn.simulation.coalition.workers import NO_WORKERS, Workers
from tclearn.simulation.runs.measurements.performance_files import group_by_site
from tclearn.simulation.runs.reading.inputs import RunInputs
from tclearn.simulation.runs.summary import Summary
from tclearn.simulation.runs.summary_parts.dependence import DependsOn, find_mark
from tclearn.simulation.runs.summary_parts.performance import (
    PREDICTIONS_FILE,
    SCORE_COLUMN_MARKS,
    SCORES_FILE,
)

from .rounding import DISTURBANCE, LAST_DIGITS_PPM, ROUNDING_MAX_PPM
from .stated_values import Mismatch

_DERIVED_FACTOR: Final = 4
"""How many times further than a score rounding may move a value derived from scores.

The end of a gain's confidence interval combines two scores and about two standard errors.
"""


def find_dependence(file: str, mismatch: Mismatch) -> DependsOn:
    """Return what a result depends on; for other tables and unknown keys, that is the blocks."""
    if file == SUMMARY_FILE:
        return find_mark(Summary, mismatch.path) or DependsOn.BLOCKS
    if file == SCORES_FILE:
        return SCORE_COLUMN_MARKS.get(mismatch.column, DependsOn.INPUTS)
    return DependsOn.BLOCKS


def depends_on_baselines(file: str, mismatch: Mismatch) -> bool:
    """Whether a result depends on the baseline models, which the ledger does not record."""
    return DependsOn.BASELINES in find_dependence(file, mismatch)


def measure_size_ppm(file: str, mismatch: Mismatch) -> float:
    """Return the size of a mismatch in millionths.

    It is absolute for scores, relative for other floats, and infinite for any other value.
    """
    ours = mismatch.ours
    theirs = mismatch.theirs
    if type(ours) is int and type(theirs) is int and _is_score(file, mismatch):
        return abs(ours - theirs)
    if not (isinstance(ours, float) and isinstance(theirs, float) and math.isfinite(ours - theirs)):
        return math.inf
    scale = 1 if _is_score(file, mismatch) else max(abs(ours), abs(theirs))
    return PPM * abs(ours - theirs) / scale


def _is_score(file: str, mismatch: Mismatch) -> bool:
    return bool(find_dependence(file, mismatch) & (DependsOn.FINAL_MODEL | DependsOn.BASELINES))


@dataclass(frozen=True)
class ResultRounding:
    """Measures how far rounding can move a run's results, lazily, when a score differs."""

    inputs: RunInputs
    final_model: bytes
    """The file of the model that is scored on the test set T."""
    workers: Workers = NO_WORKERS
    has_other_solver: bool = False
    """Whether other kernels or libraries have fitted the run's linear baselines."""

    def explains(self, file: str, mismatch: Mismatch) -> bool:
        """Whether rounding may have caused a difference."""
        size_ppm = measure_size_ppm(file, mismatch)
        if size_ppm <= LAST_DIGITS_PPM or self._is_unbounded(file, mismatch):
            return True
        if find_dependence(file, mismatch) is DependsOn.INPUTS:
            return False
        if not _is_score(file, mismatch):
            # In float32, a small difference of weights, such as a quantisation error, loses digits.
            return not self.inputs.coalition.plan.model.is_portable and size_ppm <= ROUNDING_MAX_PPM
        move_ppm = self._final_move_ppm
        if depends_on_baselines(file, mismatch):
            move_ppm = max(move_ppm, self._baseline_move_ppm)
        if size_ppm == math.inf:  # a warning or an answer changes only if some score jumps
            return move_ppm > LAST_DIGITS_PPM
        return size_ppm <= _DERIVED_FACTOR * move_ppm

    def _is_unbounded(self, file: str, mismatch: Mismatch) -> bool:
        """Whether rounding can move a value by an amount that `_disturb` cannot estimate."""
        is_float32 = not self.inputs.coalition.plan.model.is_portable
        if file == PREDICTIONS_FILE:  # large weights magnify the error of a single output
            return is_float32 or mismatch.is_within(LAST_DIGITS_PPM / PPM)
        if DependsOn.FURTHER_TRAINING in find_dependence(file, mismatch):
            return True
        if self.inputs.scenario.training.device != "cpu":  # a GPU may keep fewer digits
            return _is_score(file, mismatch)
        # L-BFGS ignores the start, and stops before the optimum.
        return is_float32 and self.has_other_solver and depends_on_baselines(file, mismatch)

    @cached_property
    def _final_move_ppm(self) -> float:
        coalition = self.inputs.coalition
        if not len(coalition.cohort.test_set):
            return 0
        weights = from_bytes(coalition.plan.model, self.final_model)
        measure = partial(self._measure_move, score_held_out(coalition, weights), weights)
        # The same disturbance in both directions turns every near tie at least once.
        return max(measure(DISTURBANCE), measure(-DISTURBANCE))

    @cached_property
    def _baseline_move_ppm(self) -> float:
        scenario = self.inputs.scenario
        coalition = self.inputs.coalition
        if scenario.training.baselines == "none" or not len(coalition.cohort.test_set):
            return 0
        exact = score_run_baselines(scenario, coalition, self.workers)
        start = from_bytes(coalition.plan.model, coalition.first_model.file)
        moves = [0.0]
        for error in (DISTURBANCE, -DISTURBANCE):
            trained, _ = train_run_baselines(
                scenario, coalition, self.workers, _disturb(start, error)
            )
            if exact.keys() - trained.keys():
                return math.inf
            for name, models in exact.items():
                pairs = zip(models, trained[name], strict=True)
                moves += (self._measure_move(*pair, error, is_baseline=True) for pair in pairs)
        return max(moves)

    def _measure_move(
        self, exact: HeldOutModel, weights: Weights, error: float, *, is_baseline: bool = False
    ) -> float:
        """Return the largest change of any test score when `weights` are perturbed by `error`."""
        weights = _disturb(weights, error)
        disturbed = score_held_out(self.inputs.coalition, weights, is_baseline=is_baseline)
        pairs = zip(self._list_scores(exact), self._list_scores(disturbed), strict=False)
        return max(abs((before or 0) - (after or 0)) for before, after in pairs)

    def _list_scores(self, model: HeldOutModel) -> Iterator[float | None]:
        yield model.score_ppm
        for scores in (model.recalls, model.triggers, model.triggers_at_cut_off):
            yield from scores.values()
        if model.rows is None:
            return
        coalition = self.inputs.coalition
        for metric in list_metrics(coalition.plan.model, coalition.plan.reported_score):
            for _, rows in group_by_site(coalition.cohort):
                yield model.rows.score(metric, rows)
        if model.rows.cut_off is not None:
            yield PPM * model.rows.cut_off.probability
        yield PPM * model.rows.risk_offset


def _disturb(weights: Weights, error: float) -> Weights:
    rng = np.random.default_rng(0)
    return {
        name: tensor * (1 + error * torch.tensor(rng.standard_normal(tensor.shape, np.float32)))
        for name, tensor in weights.items()
    }
