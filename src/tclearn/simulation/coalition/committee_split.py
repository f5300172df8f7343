"""Carries out a `split` against the first voting committee that its hospitals can fork.

Elections and convictions change the committees, so the attack follows the chain. Until it strikes,
the attackers obey the protocol, and their twins are dormant: they copy blocks, and sign no
statement. It strikes once, with a partition that never heals.
"""

from collections.abc import Sequence
from math import ceil
from typing import Final

from tclearn.config.faults import Partition, hospital_of, twin_of
from tclearn.config.faults.windows import Span
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.state import ChainState

from ..adversaries import FaultTimeline, lying_hospitals
from ..adversaries.capture import choose_victims
from ..engine.clock import Scheduler
from ..engine.host import Host
from ..engine.payload import SyncRequest
from .governance.agenda import is_training_over
from .hospital.hospital import Hospital
from .wire.messages import MissedAnswer

_TWIN_LAG_US: Final = 1_000
"""The twins' delay in starting, so that a leader and its twin propose different blocks."""


class CommitteeSplit:
    """The attacker of a `split`, which controls the network and sees every new block."""

    def __init__(
        self, hosts: Sequence[tuple[Host, Hospital]], clock: Scheduler, timeline: FaultTimeline
    ) -> None:
        """Make the twins dormant. The observers learn of the partition through `timeline`."""
        self._clock = clock
        self._timeline = timeline
        self._hosts = {host.instance: host for host, _ in hosts}
        self._hospitals = {host.instance: hospital for host, hospital in hosts}
        self.dormant = {name for name in self._hosts if name != hospital_of(name)}
        """The twins that have not been started."""
        self._attackers = {NodeId(hospital_of(twin)) for twin in self.dormant}
        self._honest = {host.node for host, _ in hosts} - lying_hospitals(timeline.faults)
        self._height = -1
        """The height of the last block whose next committee has been considered."""
        self._slot: int | None = None
        """The slot in which the attack has struck."""
        for twin in self.dormant:
            self._hosts[twin].processor.crash()

    def follow(self, instance: str) -> None:
        """Copy an instance's new blocks to its dormant twin, and attack if the next slot can fork.

        Call this before the instance opens that slot.
        """
        if (twin := twin_of(instance)) in self.dormant and (answer := self._read(instance, twin)):
            self._hospitals[twin].handle(instance, answer)  # its effects are not carried out
        state = self._hospitals[instance].replica.state
        if self._slot is not None or state.height <= self._height or instance in self.dormant:
            return
        self._height = state.height
        if is_training_over(state):
            return
        now_us = self._clock.now_us
        absent = self._timeline.find_absent(Span(state.round_count + 1, now_us, now_us))
        if victims := choose_victims(state, self._attackers, self._honest, absent):
            seated = self._attackers.intersection(state.members.committee) - absent
            self._strike(instance, state, victims, sorted(map(twin_of, seated)))

    def _read(self, holder: str, receiver: str) -> MissedAnswer | None:
        """Return the blocks that `holder` has and `receiver` lacks; None if there are none."""
        hospital = self._hospitals[receiver]
        slot = hospital.replica.state.height + 1
        request = SyncRequest(hospital.node, slot, everything=True, wants_statements=False)
        _, answer = self._hospitals[holder].serve(request, {})
        return answer if answer is not None and answer.blocks else None

    def _strike(
        self, holder: str, state: ChainState, victims: Sequence[str], twins: Sequence[str]
    ) -> None:
        self._slot = state.height + 1
        isolated = (*victims, *twins)
        others = tuple(name for name in self._hosts if name not in {*isolated, *self.dormant})
        for side, other_side in (isolated, others), (others, isolated):
            for name in side:
                self._hosts[name].unheard = frozenset(other_side)
        groups = {"groups": (others, isolated), "start": f"{ceil(self._clock.now_us / 1000)} ms"}
        self._timeline.faults += (Partition.model_validate({"kind": "partition", **groups}),)

        # The partition also stops the votes of the previous slot, so hand its block to everybody.
        for name in (*others, *victims):
            if answer := self._read(holder, name):
                self._clock.call(0, self._hosts[name].deliver, holder, answer)
        for twin in twins:
            self._clock.call(_TWIN_LAG_US, self._wake, twin)

    def _wake(self, twin: str) -> None:
        self.dormant.remove(twin)
        self._hosts[twin].processor.recover()
        self._hosts[twin].join()

    def explain_failure(self) -> str:
        """Return the warning of a run in which the attack has not forked the ledger."""
        if self._slot is None:
            return "the 'split' fault found no committee that it could fork, so it never attacked"
        return f"the 'split' fault divided the voters of block {self._slot}, but did not fork it"
