"""Derives the digests that the slots of a trial decide, and which hospital is offered which.

Everything follows from hashes of the slot number, so no shared random stream is needed. A slot has
two values if its leader equivocates or cannot reach all hospitals: one for the receivers of the
first proposal, and one for the rest. These two versions are the leader's *faces*, 0 and 1.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import lru_cache

from tclearn.config.faults import Equivocate, Frame, Partition, PluginLie, Poison, Twin, hospital_of
from tclearn.config.faults.windows import Span
from tclearn.config.rng import stream_seed
from tclearn.config.schema.units import PPM
from tclearn.consensus.leaders import leader_of
from tclearn.consensus.statements import REASON_SOUND, Proposal
from tclearn.crypto.digest import Digest, digest
from tclearn.crypto.keys.identity import NodeId

from ..adversaries import FaultTimeline
from .trial import Trial
from .wire import derive_empty_value

_LABEL = "tclearn/trial/v1"
_KEPT_MAX = 1024
"""The number of cached values and proposals; most trials have the same."""


@dataclass(frozen=True, slots=True)
class SlotValues:
    """The possible values of a slot."""

    accepted: Digest
    """The value of the first face; in judged mode, if the candidate is accepted."""
    rejected: Digest
    """The value of the second face; in judged mode, if the candidate is rejected."""
    absent: Digest
    """The value if no candidate arrives."""

    @property
    def known(self) -> Sequence[Digest]:
        """All values, as an adversary knows them."""
        return (self.accepted, self.rejected, self.absent)


@lru_cache(_KEPT_MAX)
def derive_slot_values(slot: int, face: int = 0, salt: int | None = None) -> SlotValues:
    """The values of a slot, or those of a second candidate that its leader proposes."""
    names = ("accepted", "rejected")
    accepted, rejected = (digest(_LABEL, [slot, face, name]) for name in names)
    values = accepted, rejected, derive_empty_value(slot)
    return SlotValues(*(add_salt(value, salt) for value in values))


def add_salt(value: Digest, salt: int | None) -> Digest:
    """Salt a digest, so that it differs between trials; see `Trial.salt`."""
    return value if salt is None else digest(_LABEL, [value, str(salt)])


@lru_cache(_KEPT_MAX)
def derive_proposal(slot: int, face: int, salt: int | None = None) -> Proposal:
    """A leader's proposal; an equivocating leader's second face proposes another candidate."""
    values = derive_slot_values(slot, face, salt)
    candidate = digest(_LABEL, [slot, face, "candidate"])
    return Proposal(slot, candidate, values.accepted, values.rejected)


class LeaderViews:
    """Decides which of a leader's two proposals (faces) each instance sees, in bare mode."""

    def __init__(self, trial: Trial) -> None:
        self._hospitals = trial.hospitals
        self._timeline = trial.build_timeline()
        self._reunites_sides = trial.reunites_sides
        self._far = frozenset(self._hospitals[(len(self._hospitals) + 1) // 2 :])
        """The half of the hospitals that sees the second face, unless a partition divides them."""
        self._slots: dict[int, tuple[NodeId, bool, Partition | None]] = {}
        """By slot: its leader, whether that has two faces, and the partition that divides it."""

    def open(self, slot: int, now_us: int) -> None:
        """Determine who sees which proposal in a slot, when the first instance opens it."""
        if slot in self._slots:
            return
        if self._reunites_sides:
            partitions = self._timeline.find_during(Partition, Span(slot, now_us, now_us))
        else:
            partitions = [fault for fault in self._timeline.faults if isinstance(fault, Partition)]
        leader = leader_of(slot, self._hospitals)
        has_two_faces = is_two_faced(self._timeline, leader, slot)
        self._slots[slot] = leader, has_two_faces, next(iter(partitions), None)

    def face_seen_by(self, slot: int, instance: str) -> int:
        """Return which of the leader's two proposals an instance sees in a slot: 0 or 1."""
        leader, has_two_faces, partition = self._slots[slot]
        if partition is not None:
            return int(partition.affects(leader, instance))
        if hospital_of(instance) == leader:
            return int(instance != leader)
        return int(has_two_faces and hospital_of(instance) in self._far)

    def has_two_values(self, slot: int) -> bool:
        """Whether hospitals see different values in a slot, through equivocation or a partition."""
        _, has_two_faces, partition = self._slots[slot]
        return has_two_faces or partition is not None


def is_two_faced(timeline: FaultTimeline, leader: NodeId, slot: int) -> bool:
    """Whether a leader may propose two candidates in a slot."""
    if timeline.find(Twin, leader, slot) or timeline.find(PluginLie, leader, slot):
        return True
    return any(fault.what == "statement" for fault in timeline.find_all(Equivocate, leader, slot))


def find_poisons(timeline: FaultTimeline, leader: NodeId, slot: int) -> list[Poison | Frame]:
    """The faults that spoil a leader's candidate in a slot."""
    return [*timeline.find_all(Poison, leader, slot), *timeline.find_all(Frame, leader, slot)]


def reason_of(accept: bool) -> str:
    """The reason that a random verdict states for accepting or rejecting."""
    return REASON_SOUND if accept else "local-score"


def accepts(trial: Trial, slot: int, instance: str, *, poisoned: bool = False) -> bool:
    """Whether an instance accepts a slot's candidate, drawn at random."""
    ppm = trial.verdicts.poisoned_ppm if poisoned else trial.verdicts.good_ppm
    if ppm in (0, PPM):
        return ppm == PPM
    return stream_seed(trial.seed, "verdict", slot, instance) % PPM < ppm
