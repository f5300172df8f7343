"""Saves the states of a user's training loop in the hospitals' private folders, for resuming."""

from collections.abc import Iterable, Iterator, Mapping

from safetensors import SafetensorError
from safetensors.torch import load

from tclearn.fl.models.model import to_bytes
from tclearn.fl.training.loop_memory import LoopState
from tclearn.ledger.errors import StoreError

from ..engine.directory import RunStore


def save_states(directory: RunStore, name: str, states: Mapping[str, LoopState]) -> None:
    """Write the state of each instance to its file of this name."""
    for instance, state in states.items():
        directory.keep_private(instance, name, to_bytes(state))


def load_states(
    directory: RunStore, name: str, instances: Iterable[str]
) -> Iterator[tuple[str, LoopState]]:
    """Yield what `save_states` wrote.

    Raises:
        StoreError: A file is missing or damaged.
    """
    for instance in instances:
        try:
            yield instance, load(directory.read_private(instance, name))
        except SafetensorError:
            raise StoreError(
                f"the run cannot be resumed: {name} of {instance} is damaged"
            ) from None
