"""Saves disk space for resuming, by replacing a decided round's updates with summaries.

This applies only if the updates are used for nothing but their mean.

A resumed run plays every round again. In a plain run, that needs only the digest and the norms of
each update, because `build_model` keeps the mean, and the ledger stores that model anyway. The
space for resuming then does not grow with the rounds.

A summary is written only after its slot is decided, and so after the mean. A round that was still
open is therefore resumed from whole updates, or trained again, like that of any other run.
"""

import math
from collections.abc import Callable, Sequence
from dataclasses import asdict, dataclass
from functools import cached_property
from typing import Final

import numpy as np
from numpy.typing import NDArray

from tclearn.crypto.digest import Digest
from tclearn.fl.kept_work import JSON, TENSORS, Entry, Form, Inputs, current_store
from tclearn.fl.models.model import ModelSpec, parameter_count
from tclearn.fl.training.loop_memory import LoopState
from tclearn.fl.update import Delta
from tclearn.ledger.errors import StoreError

from ...workers import Pending
from ..combination.step_limit import Shortening
from .training_result import TrainingResult


@dataclass(frozen=True, slots=True)
class Summary:
    """A `TrainingResult` without the values of its update."""

    digest: Digest
    """The SHA-256 of the update's file."""
    norm: float
    statistics_norm: float | None
    diverged: bool
    shortening: Shortening
    state: LoopState


def _write_summary(summary: Summary) -> list[bytes]:
    facts = summary.norm, summary.statistics_norm, summary.diverged, asdict(summary.shortening)
    return [summary.digest, *JSON.write(facts), *TENSORS.write([summary.state])]


def _read_summary(parts: Sequence[bytes]) -> Summary:
    norm, statistics_norm, diverged, shortening = JSON.read(parts[1:2])
    (state,) = TENSORS.read(parts[2:])
    return Summary(
        Digest(parts[0]), norm, statistics_norm, diverged, Shortening(**shortening), state
    )


_SUMMARY: Final = Form(_write_summary, _read_summary)


def find_summary(inputs: Inputs) -> Entry[Summary]:
    """Return the cache entry for the summary of the training with these inputs."""
    return Entry(_SUMMARY, lambda: ["summary", inputs()])


class SummarisedDelta(Delta):
    """An update of a resumed run, known by its summary and retrained only if values are read.

    That happens only after a damaged file, or if a second leader of the decided slot had not yet
    averaged.
    """

    def __init__(self, summary: Summary, length: int, retrain: Callable[[], Delta]) -> None:
        self._summary = summary
        self._length = length
        self._retrain = retrain
        self.norm = summary.norm

    def __len__(self) -> int:
        return self._length

    @property
    def digest(self) -> Digest:
        """The SHA-256 of the file."""
        return self._summary.digest

    @property
    def is_finite(self) -> bool:
        """Whether all values are finite."""
        return math.isfinite(self.norm)

    def measure_statistics(self, spec: ModelSpec) -> float | None:
        """The norm of the running statistics; None for a model without them."""
        return self._summary.statistics_norm

    @property
    def values(self) -> NDArray[np.float32]:
        """The update's values; raises `StoreError` if retraining gives different ones."""
        return self._whole.values

    @property
    def file(self) -> bytes:
        """The update's file; raises `StoreError` if retraining gives a different one."""
        return self._whole.file

    @cached_property
    def _whole(self) -> Delta:
        delta = self._retrain()
        if delta.digest != self.digest:
            raise StoreError(
                "it now trains a different update than before it was interrupted; restore the "
                "packages and files that changed, or start a new run"
            )
        return delta


@dataclass(frozen=True, slots=True)
class _WholeUpdate:
    """An update that is still stored in full, with the summary that will replace it."""

    slot: int
    name: Digest
    """The digest of that file, which holds the update as it was trained."""
    entry: Entry[Summary]
    summary: Summary

    def replace(self) -> None:
        """Store the summary, and delete the update's file."""
        self.entry.recall_or(lambda: self.summary)
        if (store := current_store()) is not None:
            store.discard(self.name)


class Summaries:
    """Tracks a run's stored updates, and replaces them by summaries once they are decided."""

    def __init__(self, spec: ModelSpec) -> None:
        self._spec = spec
        self._whole_updates: list[_WholeUpdate] = []

    def recall(
        self, entry: Entry[Summary], retrain: Callable[[], TrainingResult]
    ) -> TrainingResult:
        """Load a training from its summary; `retrain` runs only if the update's values are read."""
        summary = entry.recall_or(lambda: self._summarise(retrain()))
        delta = SummarisedDelta(summary, parameter_count(self._spec), lambda: retrain().delta)
        return TrainingResult(delta, summary.state, summary.diverged, summary.shortening)

    def note(
        self,
        slot: int,
        entry: Entry[Summary],
        training: Pending[TrainingResult],
        finished: TrainingResult,
    ) -> TrainingResult:
        """Register a stored `training` for replacement by a summary, and return `finished`."""
        name = training.result().delta.digest
        self._whole_updates.append(_WholeUpdate(slot, name, entry, self._summarise(finished)))
        return finished

    def replace_decided(self, height: int) -> None:
        """Write the summaries of the slots up to a height, and free their updates."""
        for update in self._whole_updates:
            if update.slot <= height:
                update.replace()
        self._whole_updates = [update for update in self._whole_updates if update.slot > height]

    def _summarise(self, finished: TrainingResult) -> Summary:
        delta = finished.delta
        return Summary(
            digest=delta.digest,
            norm=delta.norm,
            statistics_norm=delta.measure_statistics(self._spec),
            diverged=finished.diverged,
            shortening=finished.shortening,
            state=finished.state,
        )
