"""The hospitals whose silence has lost masked rounds, as one hospital has seen it.

Silence cannot be proven, so a suspicion is private and convicts nobody. It only guides this
hospital when it leads. It is kept on disk, or every crash would give a saboteur a fresh start.

Source: docs/spec/secure-aggregation.md, progress.
"""

from collections.abc import Iterable, Iterator, Set
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.codec import codec
from tclearn.ledger.state import ChainState, build_roster
from tclearn.ledger.storage.sign_state import Guard
from tclearn.ledger.storage.stores import MemoryJournal

_FORMAT: Final = "tclearn/suspicions/v1"
_FIRST_PERIOD: Final = 4
"""The rounds for which an author is left out the first time; it may only have crashed.

With fewer, one of several saboteurs would return as soon as the last is found."""
_GROWTH: Final = 4
"""The factor by which an author's exclusion grows with each further obstruction."""


@dataclass(frozen=True, slots=True)
class _Suspicion:
    """The rounds that were lost because one hospital was silent."""

    node: NodeId
    absence_count: int = 0
    """The number of sums that were too small without the hospital's update."""
    obstruction_count: int = 0
    """The number of sums that could not be recovered without the hospital's messages."""
    obstructed_round: int = 0
    """The last round whose sum could not be recovered without the hospital's messages."""

    @property
    def until_round(self) -> int:
        """The last round in which the hospital's update is left out."""
        if not self.obstruction_count:
            return 0
        period: int = _FIRST_PERIOD * _GROWTH ** (self.obstruction_count - 1)
        return self.obstructed_round + period


_SUSPICION = codec(_Suspicion)


class Suspicions(Guard):
    """One hospital's file of the peers that it suspects of blocking masked sums."""

    def __init__(self, path: Path | MemoryJournal, owner: NodeId) -> None:
        """Open the file and read it.

        Raises:
            StoreError: Another guard has locked it, or it is damaged.
        """
        super().__init__(path, _FORMAT, durable=False)
        suspicions: list[_Suspicion] = []
        with self._journal.changing():
            self._journal.replay(lambda value: suspicions.append(_SUSPICION.read(value)))
        self._owner = owner
        self._by_node = {suspicion.node: suspicion for suspicion in suspicions}
        """The contents of the file, which every change rewrites. The owner is never in it."""

    def note_absence(self, nodes: Set[NodeId], state: ChainState) -> None:
        """Note the key holders without whose updates a sum was too small."""
        for suspicion in self._find_blamed(nodes, state):
            self._store(replace(suspicion, absence_count=suspicion.absence_count + 1))

    def note_obstruction(self, nodes: Set[NodeId], state: ChainState) -> None:
        """Note the authors that blocked the sum of the round that `state` has just ended."""
        for suspicion in self._find_blamed(nodes, state):
            count = suspicion.obstruction_count + 1
            self._store(
                replace(suspicion, obstruction_count=count, obstructed_round=state.round_count)
            )

    def list_suspects(self, round_number: int) -> list[NodeId]:
        """Return the authors to leave out of a round, those whose exclusion ends last first."""
        ends = {node: suspicion.until_round for node, suspicion in self._by_node.items()}
        suspects = (node for node in ends if ends[node] >= round_number)
        return sorted(suspects, key=lambda node: (-ends[node], node))

    def count_losses(self, nodes: Iterable[NodeId]) -> int:
        """The number of lost rounds for which these hospitals are blamed, summed over them."""
        suspicions = (self._by_node[node] for node in nodes if node in self._by_node)
        return sum(
            suspicion.absence_count + suspicion.obstruction_count for suspicion in suspicions
        )

    def _find_blamed(self, nodes: Set[NodeId], state: ChainState) -> Iterator[_Suspicion]:
        if len(nodes) > build_roster(state).colluders:
            return  # more than may be faulty, so the network is to blame
        for node in sorted(nodes - {self._owner}):
            yield self._by_node.get(node, _Suspicion(node))

    def _store(self, suspicion: _Suspicion) -> None:
        self._by_node[suspicion.node] = suspicion
        with self._journal.changing():
            self._journal.rewrite([*map(_SUSPICION.write, self._by_node.values())])
