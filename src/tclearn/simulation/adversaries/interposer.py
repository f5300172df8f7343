"""Applies a hospital's faults between its node and the network.

The node follows the protocol. Its host consults the interposer before a validation result reaches
the node, before a statement is sent, when quorum sets are announced, and when the hospital
aggregates updates as the leader. An interposer keeps no state.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from tclearn.config.faults import (
    Bias,
    Collude,
    Delivery,
    Fault,
    Frame,
    Hide,
    LongRandomness,
    Miscount,
    Poison,
    Sabotage,
    Silence,
    Slices,
    hospital_of,
)
from tclearn.config.faults.equivocation import false_reason
from tclearn.consensus.messages import Validated
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.consensus.statements import (
    Confirm,
    Externalized,
    Nominate,
    Prepare,
    Statement,
)
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId


@dataclass(frozen=True, slots=True, kw_only=True)
class Interposer:
    """The ways in which a Byzantine instance deviates from what its honest node does."""

    seed: int
    """The seed of the run."""
    far_peers: frozenset[str]
    """The second half of its peers, sorted by name."""
    rewriters: tuple[Fault, ...] = ()
    """The faults that change its statements, in the order of their stages."""
    silent_from: int | None = None
    """The first round in which it sends nothing."""
    slices: Slices | None = None
    """The false quorum set that it announces."""
    bias: bool | None = None
    """The verdict that it gives on every candidate."""
    allies: frozenset[NodeId] = frozenset()
    """The hospitals whose candidates it accepts, and that it backs in disputes."""
    hides_updates: bool = False
    """Whether it hides updates in some rounds that it leads."""
    frames: tuple[Frame, ...] = ()
    miscounts: tuple[Miscount, ...] = ()
    sabotage: Sabotage | None = None
    widenings: tuple[LongRandomness, ...] = ()
    round_of: Callable[[int], int] = int
    """The round of a slot; by default each slot is one."""
    acted: Callable[[Fault], None] | None = None
    """Tells an observer that a fault has changed a message."""

    def is_silent(self, slot: int) -> bool:
        """Whether the instance sends nothing in a slot."""
        return self.silent_from is not None and self.round_of(slot) >= self.silent_from

    def distort_verdict(self, validated: Validated, leader: NodeId) -> Validated:
        """Return the validation result that the node receives instead of the honest one."""
        accept = self.bias
        if accept is None and leader in self.allies:
            accept = True
        if accept is None or accept == validated.accept:
            return validated
        return replace(validated, accept=accept, reason=false_reason(accept=accept))

    def outgoing(
        self, receiver: str, statement: Statement, values: Sequence[Digest] = ()
    ) -> Statement | None:
        """Return the statement that a receiver gets instead; None for no message."""
        if self.is_silent(statement.slot):
            return None
        if not self.rewriters:
            return statement
        is_far = receiver in self.far_peers
        delivery = Delivery(statement, receiver, is_far, tuple(values), self.seed)
        version: Statement | None = statement
        for fault in self.rewriters:
            if version is not None and fault.active(self.round_of(version.slot)):
                original = version
                version = fault.rewrite(original, delivery)
                if self.acted is None:
                    continue
                if version != original or self._claims_in(fault, original):
                    self.acted(fault)
        return version

    def _claims_in(self, fault: Fault, statement: Statement) -> bool:
        """Whether the node itself has already put a fault's false quorum set into a statement."""
        names_set = isinstance(statement, Nominate | Prepare | Confirm | Externalized)
        return names_set and fault is self.slices and self.trusts is not None

    def outgoing_to(
        self, receivers: Sequence[str], statement: Statement, values: Sequence[Digest]
    ) -> list[Statement | None]:
        """Return `outgoing` for each receiver, computed once per half where that suffices."""
        if not all(fault.by_halves for fault in self.rewriters):
            return [self.outgoing(receiver, statement, values) for receiver in receivers]
        halves = [receiver in self.far_peers for receiver in receivers]
        representatives = dict(zip(halves, receivers, strict=True))
        versions = {
            half: self.outgoing(receiver, statement, values)
            for half, receiver in representatives.items()
        }
        return [versions[half] for half in halves]

    def claims(self, receiver: str) -> QuorumSet | None:
        """Return the false quorum set announced to a receiver before the first slot, if any."""
        return None if self.slices is None else self.slices.claimed(receiver)

    @property
    def trusts(self) -> QuorumSet | None:
        """The false quorum set that its own node uses: only one that is announced to all peers."""
        return None if self.slices is None or self.slices.to else self.claims("")

    def victim(self, slot: int) -> NodeId | None:
        """Return the hospital that it frames if it leads this slot."""
        victims = (fault.victim for fault in self.frames if fault.active(self.round_of(slot)))
        return next(victims, None)

    def adds_wrongly(self, slot: int) -> bool:
        """Whether it signs a false masked sum or decryption share in this slot."""
        active_faults = (fault for fault in self.miscounts if fault.active(self.round_of(slot)))
        fault = next(active_faults, None)
        if fault is not None and self.acted is not None:
            self.acted(fault)
        return fault is not None

    def widens_randomness(self, slot: int) -> bool:
        """Whether it commits to its update of this slot with too long randomness."""
        return any(fault.active(self.round_of(slot)) for fault in self.widenings)


def _bias(faults: Sequence[Fault]) -> bool | None:
    """The verdict that a hospital gives on every candidate; None if it validates honestly."""
    if any(isinstance(fault, Poison) and fault.accepts for fault in faults):
        return True
    return next((fault.verdict == "accept" for fault in faults if isinstance(fault, Bias)), None)


def build_interposer(
    faults: Sequence[Fault], instance: str, instances: Sequence[str], seed: int
) -> Interposer | None:
    """Return the interposer of an instance, if it needs one. A twin has its hospital's faults."""
    hospital = hospital_of(instance)
    own_faults = [fault for fault in faults if hospital in fault.subjects]
    if not own_faults:
        return None

    # An equivocator tells the two halves of its peers different things.
    peers = sorted(peer for peer in instances if hospital_of(peer) != hospital)
    honest_interposer = Interposer(seed=seed, far_peers=frozenset(peers[(len(peers) + 1) // 2 :]))

    # A split may add a second false quorum set; only the first is announced.
    slices = next((fault for fault in own_faults if isinstance(fault, Slices)), None)
    rewriters = [
        fault
        for fault in own_faults
        if fault.stage is not None and (fault is slices or fault.kind != "slices")
    ]
    silences = [fault for fault in own_faults if isinstance(fault, Silence)]
    collusions = [fault for fault in own_faults if isinstance(fault, Collude)]
    interposer = replace(
        honest_interposer,
        rewriters=tuple(sorted(rewriters, key=lambda fault: fault.stage or 0)),
        silent_from=min((fault.from_round for fault in silences), default=None),
        slices=slices,
        bias=_bias(own_faults),
        allies=frozenset(ally for fault in collusions for ally in fault.hospitals),
        hides_updates=any(isinstance(fault, Hide) for fault in own_faults),
        frames=tuple(fault for fault in own_faults if isinstance(fault, Frame)),
        miscounts=tuple(fault for fault in own_faults if isinstance(fault, Miscount)),
        sabotage=next((fault for fault in own_faults if isinstance(fault, Sabotage)), None),
        widenings=tuple(fault for fault in own_faults if isinstance(fault, LongRandomness)),
    )

    # Some faults, such as a crash, need no interposer.
    return None if interposer == honest_interposer else interposer
