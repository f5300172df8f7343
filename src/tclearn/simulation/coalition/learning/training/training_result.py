"""The result of one hospital's training, and its serialiser for resuming a run."""

from collections.abc import Sequence
from dataclasses import dataclass

from tclearn.fl.kept_work import TENSORS, Form
from tclearn.fl.models.model import ModelSpec
from tclearn.fl.training.loop_memory import LoopState
from tclearn.fl.update import Delta

from ..combination.step_limit import NOT_SHORTENED, Shortening


@dataclass(frozen=True, slots=True)
class TrainingResult:
    """The result of one instance's training."""

    delta: Delta
    """The update: the change of the weights."""
    state: LoopState
    """What client momentum or a user's loop keeps for the next round."""
    diverged: bool = False
    """Whether training gave values that are not finite, before privacy or an attack hid that."""
    shortening: Shortening = NOT_SHORTENED
    """What the step limit did to the trained update, before any attack on it."""


def make_training_form(spec: ModelSpec) -> Form[TrainingResult]:
    """Return the serialiser that caches a training's update file and state for resuming."""

    def write(trained: TrainingResult) -> list[bytes]:
        return [trained.delta.file, *TENSORS.write([trained.state])]

    def read(parts: Sequence[bytes]) -> TrainingResult:
        return TrainingResult(Delta.from_file(spec, parts[0]), TENSORS.read(parts[1:])[0])

    return Form(write, read)
