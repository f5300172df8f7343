"""One hospital's data and settings in one round, as a training loop receives them."""

from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import chain, islice

import numpy as np
import torch
from numpy.typing import NDArray
from torch.nn.functional import cross_entropy
from torch.utils.data import Dataset

from ..data import Samples
from ..errors import SpecError
from ..models.devices import Batch, read_batches
from ..models.logits import read_logits
from ..models.model import ModelSpec
from ..models.net import Net
from .kernel import shuffle_epochs
from .loop_memory import LoopMemory, copy_state
from .spec import ALL_ROWS, TrainingSpec


class LocalRound:
    """The `round` argument of a custom `train(model, round)` function."""

    def __init__(
        self,
        spec: ModelSpec,
        net: Net,
        samples: Samples,
        training: TrainingSpec,
        key: int,
        memory: LoopMemory,
    ) -> None:
        self.number = training.round_number
        """The round, from 1."""
        self.rounds = training.round_count
        """The number of rounds of the scenario."""
        self.learning_rate = training.learning_rate
        self.epochs = training.epochs
        self.batch_size = len(samples) if training.batch_size == ALL_ROWS else training.batch_size
        self.device = torch.device(training.device)
        """The device of the model and of `batches`."""
        self.seed = key % 2**32
        """A seed of this hospital and round, for generators other than the global ones."""
        self.hospital = memory.hospital
        """The name of the hospital."""
        self.state = copy_state(memory.state, self.device)
        """The tensors that the hospital keeps from round to round, on the device."""
        self._spec = spec
        self._net = net
        self._samples = samples
        self._rows = _Rows(samples, net.input_shape, net.rows.dtype)
        self._training = training
        self._key = key
        class_weights = weigh_classes(training, samples, spec.class_count)
        self._class_weights = None if class_weights is None else class_weights.to(self.device)

    @property
    def dataset(self) -> Dataset[Batch]:
        """The training set on the CPU, for a `DataLoader`."""
        return self._rows

    @property
    def global_set(self) -> Batch:
        """Copies of the inputs and targets of the shared validation set G, on the device."""
        samples = self._training.global_set
        if samples is None:
            raise SpecError("this training has no shared validation set")
        inputs, targets = replace(self._rows, samples=samples).take(torch.arange(len(samples)))
        return inputs.to(self.device), targets.to(self.device)

    def batches(self) -> Iterator[Batch]:
        """Yield the shuffled batches of all epochs, or as many as the round has steps."""
        training = self._training
        # The inputs of a full batch are read once and reused. A user's model or loop may change
        # them in place, so it gets a new copy for each step instead.
        is_built_in = self._spec.net is None and training.loop is None
        if is_built_in and training.is_full_batch(len(self._samples)):
            ((inputs, targets),) = self._read(np.arange(len(self._samples)), len(self._samples))
            for _ in range(training.steps or training.epochs):
                yield inputs, targets.clone()
            return
        epochs = (self._read(order, self.batch_size) for order in self._order_epochs())
        yield from islice(chain.from_iterable(epochs), training.steps)

    def loss(self, outputs: torch.Tensor, targets: torch.Tensor) -> torch.Tensor:
        """Return the task's mean loss of a batch, with the class weights if there are any."""
        outputs = read_logits(outputs)
        if self._class_weights is None:
            return self._spec.task.unseeded_loss(outputs, targets)
        # torch's own mean divides by the batch's weights, which cancels them in small batches.
        weights = self._class_weights.to(outputs)
        return cross_entropy(outputs, targets, weights, reduction="none").mean()

    def take(self, rows: torch.Tensor) -> Batch:
        """Return a copy of some rows, int64[n], with inputs in the shape that the model takes."""
        return self._rows.take(rows)

    def _read(self, rows: NDArray[np.int64], batch_size: int) -> Iterator[Batch]:
        """Yield some rows on the device, with inputs in the shape that the model takes."""
        for features, truth in read_batches(self._samples, rows, batch_size, self._training.device):
            yield self._rows.shape_inputs(features), truth

    def _order_epochs(self) -> Iterator[NDArray[np.int64]]:
        """Yield the order of the rows in each epoch; for ever if the round counts steps."""
        size = len(self._samples)
        training = self._training
        net = self._net
        # Some models refuse a batch of one row. The built-in loop then doubles the row, but that
        # would spoil running statistics, and a user's loop does not do it. In those two cases, a
        # last batch of one row is dropped.
        needs_two = not net.takes_one_row and bool(net.statistics or training.loop)
        drops_last = needs_two and size > 1 and size % self.batch_size == 1
        used_count = size - 1 if drops_last else size
        if training.steps is not None:
            used_count = min(used_count, training.steps * self.batch_size)
        epoch_count = self.epochs if training.steps is None else None
        return shuffle_epochs(self._key, size, epoch_count, used_count)


def weigh_classes(training: TrainingSpec, samples: Samples, count: int) -> torch.Tensor | None:
    """Return the loss weight of each of `count` classes; None if training has no class weights.

    The weights average 1 over the rows, so the learning rate keeps its meaning. The rows are those
    of `training.class_counts` if that is given, and otherwise `samples`.
    """
    if training.class_weights is None:
        return None
    if training.class_counts is None:
        labels = samples.labels
    else:
        labels = np.repeat(np.arange(count), training.class_counts)

    if training.class_weights == "balanced":
        counts = np.bincount(labels, minlength=count)
        if training.class_counts is not None:
            # A class without rows may get some later; it weighs as much as the rarest one.
            counts = counts.clip(min=counts[counts > 0].min())
        weights = 1 / counts.clip(min=1)
    else:
        weights = np.array(training.class_weights)
    return torch.tensor(weights / weights[labels].mean(), dtype=torch.float32)


@dataclass(frozen=True, eq=False)
class _Rows(Dataset[Batch]):
    """A training set without its round, because a DataLoader may send it to other processes."""

    samples: Samples
    input_shape: tuple[int, ...]
    input_type: torch.dtype

    def __len__(self) -> int:
        return len(self.samples)

    def __getitem__(self, index: int) -> Batch:
        inputs, targets = self.take(torch.tensor([int(index)]))
        return inputs[0], targets[0]

    def take(self, rows: torch.Tensor) -> Batch:
        numbers = rows.numpy()
        inputs = self.shape_inputs(torch.tensor(self.samples.features[numbers]))
        return inputs, torch.tensor(self.samples.truth[numbers])

    def shape_inputs(self, features: torch.Tensor) -> torch.Tensor:
        return features.reshape(-1, *self.input_shape).to(self.input_type)
