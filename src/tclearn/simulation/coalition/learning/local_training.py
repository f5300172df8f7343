"""From the section `training` of a scenario to the hospitals' training, tried before the run."""

from dataclasses import replace
from typing import Literal

import numpy as np
import torch

from tclearn.config.errors import MisfitError, sanitise_input
from tclearn.config.learning_sections import TrainingSection
from tclearn.config.plugins import Plugin, load_plugin
from tclearn.fl.data import Cohort, Samples
from tclearn.fl.model import ModelSpec, flatten, initial_weights
from tclearn.fl.text import format_names
from tclearn.fl.training.by_autograd import train_module
from tclearn.fl.training.spec import TrainingSpec

_TRIAL_BATCHES = 2


def make_training_spec(section: TrainingSection, model: ModelSpec, cohort: Cohort) -> TrainingSpec:
    """Return the settings of local training; a user's loop is tried on some rows.

    Raises:
        MisfitError: The batches are too small for the model, or a weighted class does not exist.
        PluginError: The loop fails, does not repeat, or does not train.
    """
    net = model.net
    if section.batch_size == 1 and net is not None and net.statistics and not net.takes_one_row:
        why = "the batch normalisation of this model needs at least 2 rows"
        raise MisfitError(("training", "batch_size"), f"{why}, found 1")
    loop = None if section.loop is None else load_plugin(section.loop, "train", repeatable=False)
    training = TrainingSpec(
        section.epochs,
        section.batch_size,
        section.learning_rate,
        section.momentum,
        section.prox,
        section.optimizer,
        section.weight_decay,
        section.steps,
        loop,
        section.device,
        class_weights=_list_class_weights(section, cohort.class_names),
    )
    if loop is not None:
        rows = cohort.shares[0].train
        _try_loop(loop, model, replace(training, epochs=1, steps=None, device="cpu"), rows)
    return training


def _list_class_weights(
    section: TrainingSection, classes: tuple[str, ...]
) -> Literal["balanced"] | tuple[float, ...] | None:
    """The class weights in the order of the model's outputs."""
    weights = section.class_weights
    if not isinstance(weights, dict):
        return weights
    if unknown := weights.keys() - set(classes):
        expected = f"expected the classes {format_names(classes)}"
        what = f"{expected}, found '{sanitise_input(min(unknown))}'"
        raise MisfitError(("training", "class_weights"), what)
    return tuple(weights.get(name, 1.0) for name in classes)


def check_device(section: TrainingSection) -> None:
    """Check that this machine has the device; an auditor, who does not train, needs none.

    Raises:
        MisfitError: It does not.
    """
    device = torch.device(section.device)
    if (device.index or 0) >= torch.get_device_module(device).device_count():
        what = f"torch {torch.__version__} finds no '{device}' on this machine; use 'cpu'"
        raise MisfitError(("training", "device"), what)


def _try_loop(loop: Plugin, model: ModelSpec, training: TrainingSpec, rows: Samples) -> None:
    """Train twice from the same seed, as a hospital and its auditor will."""
    base = flatten(initial_weights(model, 0))
    few = rows.take(np.arange(min(len(rows), _TRIAL_BATCHES * training.batch_size)))
    for samples in (few, rows):  # few rows may have no gradient: censored patients, say
        first, second = (train_module(model, base, samples, training, 0) for _ in range(2))
        if first.numpy().tobytes() != second.numpy().tobytes():
            loop.fail(
                f"{loop.name} gave two results for the same model, rows and seed, so nobody could "
                f"repeat it; keep no state between calls, and draw only from the global "
                f"generators of torch, numpy and random"
            )
        if not first.equal(base):
            return
    loop.fail(f"{loop.name} did not change the model; train the one that it is given, in place")
