"""Derives the values of a trial's slots and their receivers, without a shared random stream.

A slot has two values if its leader equivocates or cannot reach all hospitals: one for the receivers
of the first proposal, and one for the rest.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import lru_cache

from tclearn.config.faults import Equivocate, Frame, Partition, PluginLie, Poison, Twin, hospital_of
from tclearn.config.rng import stream_seed
from tclearn.config.schema.units import PPM
from tclearn.consensus.leaders import leader_of
from tclearn.consensus.statements import REASON_SOUND, Proposal
from tclearn.crypto.digest import Digest, digest
from tclearn.crypto.keys.identity import NodeId

from .trial import Trial

_LABEL = "tclearn/trial/v1"
_KEPT_MAX = 1024
"""The number of cached values and proposals; they are the same in every trial."""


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
def derive_slot_values(slot: int, face: int = 0) -> SlotValues:
    """The values of a slot, or those of a second candidate that its leader proposes."""
    names = ("accepted", "rejected")
    accepted, rejected = (digest(_LABEL, [slot, face, name]) for name in names)
    return SlotValues(accepted, rejected, digest(_LABEL, [slot, "absent"]))


@lru_cache(_KEPT_MAX)
def derive_proposal(slot: int, face: int) -> Proposal:
    """A leader's proposal; an equivocating leader's second face proposes another candidate."""
    values = derive_slot_values(slot, face)
    candidate = digest(_LABEL, [slot, face, "candidate"])
    return Proposal(slot, candidate, values.accepted, values.rejected)


class LeaderViews:
    """The face of an equivocating leader that each instance sees, by slot."""

    def __init__(self, trial: Trial) -> None:
        self._hospitals = trial.hospitals
        self._twinned = {f.hospital for f in trial.faults if isinstance(f, Twin)}
        self._equivocations = tuple(
            f
            for f in trial.faults
            if isinstance(f, PluginLie) or (isinstance(f, Equivocate) and f.what == "statement")
        )
        partition = next((f for f in trial.faults if isinstance(f, Partition)), None)
        groups = partition.groups if partition is not None else ()
        self._groups = {each: number for number, group in enumerate(groups) for each in group}
        half = (len(self._hospitals) + 1) // 2
        self._far = frozenset(self._hospitals[half:])
        self.single = not (self._twinned or self._equivocations or self._groups)
        """Whether no slot has a second face."""

    def of(self, slot: int, instance: str) -> int:
        """Return 0 for the first face, 1 for the second."""
        if self.single:
            return 0
        leader = leader_of(slot, self._hospitals)
        if self._groups:
            here = self._groups.get(instance)
            there = self._groups.get(leader)
            return int(None not in (here, there) and here != there)
        if hospital_of(instance) == leader:
            return int(instance != leader)
        return int(self._is_two_faced(slot, leader) and hospital_of(instance) in self._far)

    def two(self, slot: int) -> bool:
        """Whether a slot has two faces."""
        leader = leader_of(slot, self._hospitals)
        return bool(self._groups) or self._is_two_faced(slot, leader)

    def _is_two_faced(self, slot: int, leader: NodeId) -> bool:
        return leader in self._twinned or any(
            f.hospital == leader
            and f.from_round <= slot
            and (f.until_round is None or slot <= f.until_round)
            for f in self._equivocations
        )


def reason_of(accept: bool) -> str:
    """The reason in a verdict."""
    return REASON_SOUND if accept else "local-score"


def accepts(trial: Trial, slot: int, instance: str) -> bool:
    """Whether an instance accepts a slot's candidate, drawn at random."""
    poisons = [fault for fault in trial.faults if isinstance(fault, Poison | Frame)]
    leader = leader_of(slot, trial.hospitals) if poisons else None
    poisoned = any(
        fault.hospital == leader
        and fault.from_round <= slot
        and (fault.until_round is None or slot <= fault.until_round)
        for fault in poisons
    )
    ppm = trial.verdicts.poisoned_ppm if poisoned else trial.verdicts.good_ppm
    if ppm in (0, PPM):
        return ppm == PPM
    return stream_seed(trial.seed, "verdict", slot, instance) % PPM < ppm
