"""Saves client momentum, or the state of a user's loop, in private folders, for resuming.

These states exist only in memory during a run, so they are written at each *barrier* (resume
point). Hospitals may then be at different blocks. Three kinds of file cover that: the states at the
run's last block, those of hospitals that lag behind, and those from which the updates of a masked
sum were trained, if that sum is not unmasked yet.
"""

from collections.abc import Iterable, Iterator, Mapping

from safetensors import SafetensorError
from safetensors.torch import load

from tclearn.crypto.digest import Digest
from tclearn.fl.models.model import to_bytes
from tclearn.fl.training.loop_memory import LoopState
from tclearn.ledger.errors import StoreError
from tclearn.ledger.state import ChainState

from ..engine.directory import BARRIER_STATE_FILE, BEHIND_STATE_FILE, COLLECTED_STATE_FILE, RunStore
from .learning.training.loop_states import LoopStates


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


def save_at_barrier(
    directory: RunStore,
    height: int,
    states: LoopStates,
    chains: Mapping[str, ChainState],
    head: Digest,
) -> None:
    """Write the states at the run's `head`, and that of each instance which stands elsewhere."""
    behind = _find_behind(chains, head)
    at_barrier = {instance: states.at(head).current.get(instance, {}) for instance in chains}
    save_states(directory, BARRIER_STATE_FILE.format(height), at_barrier)
    lagging_states = {
        instance: states.seen_by(instance).current.get(instance, {}) for instance in behind
    }
    save_states(directory, BEHIND_STATE_FILE.format(height), lagging_states)
    collected = {}
    for instance in _find_unmasking(chains):
        earlier = states.seen_by(instance).collected
        collected[instance] = {} if earlier is None else earlier.current.get(instance, {})
    save_states(directory, COLLECTED_STATE_FILE.format(height), collected)


def restore_at_barrier(
    directory: RunStore,
    height: int,
    states: LoopStates,
    chains: Mapping[str, ChainState],
    head: Digest,
) -> None:
    """Restore what `save_at_barrier` wrote; a lagging hospital repeats the update that it signed.

    Raises:
        StoreError: A file is missing or damaged.
    """
    behind = _find_behind(chains, head)
    at_barrier = dict(load_states(directory, BARRIER_STATE_FILE.format(height), chains))
    lagging_states = dict(load_states(directory, BEHIND_STATE_FILE.format(height), behind))
    unmasking = _find_unmasking(chains)
    collected = dict(load_states(directory, COLLECTED_STATE_FILE.format(height), unmasking))
    for instance, chain in chains.items():
        states_at_same_head = {
            name: state for name, state in lagging_states.items() if chains[name].head == chain.head
        }
        earlier = collected if instance in unmasking else None
        states.restore(instance, chain.head, at_barrier | states_at_same_head, earlier)


def _find_unmasking(chains: Mapping[str, ChainState]) -> list[str]:
    """The instances whose chain has an open masked sum."""
    return [instance for instance, chain in chains.items() if chain.collection is not None]


def _find_behind(chains: Mapping[str, ChainState], head: Digest) -> list[str]:
    """The instances that lag behind a head, or are on another branch."""
    return [instance for instance, chain in chains.items() if chain.head != head]
