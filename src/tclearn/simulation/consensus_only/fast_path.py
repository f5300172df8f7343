"""Computes fault-free runs of counting protocols from order statistics, without events.

Without faults or losses, each hospital sends the same statements in the same order, each after a
fixed number of arrivals. numpy derives these times from the matrix of arrivals. The delays are
those that the event engine draws (`engine.network.uniform`), so the outcome is identical,
including message counts. If a timer would expire, or the order of simultaneous events matters, the
event engine runs instead.

It supports one slot of `majority`, `authority` or `pbft` under one flat quorum set.

A *wave* is one broadcast by each hospital, such as all verdicts or all commits.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import lru_cache

import numpy as np
import numpy.typing as npt

from tclearn.config.faults import hospital_of
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.consensus.statements import (
    PrePrepare,
    Statement,
    Verdict,
    ViewCommit,
    ViewPrepare,
    Vote,
)
from tclearn.crypto.digest import DIGEST_SIZE, Digest
from tclearn.crypto.keys.identity import NodeId

from ..engine.network import uniform
from ..engine.network.delays import draw, is_batch_independent, load_latency
from ..engine.network.partitions import Disturbances
from .checker import Checker
from .outcome import Decision, SlotLatency, TrialOutcome
from .trial import Trial
from .values import accepts, derive_proposal, derive_slot_values, reason_of
from .wire import statement_bytes

_SLOT = 1
_LEADER = 0
_VOTES = {"majority": 1, "authority": 0, "pbft": 2}
"""The supported protocols, with the broadcasts of each hospital after its verdict."""

_CACHE_SIZE = 256
"""The number of statement sizes and coalitions cached for the next replication."""

Numbers = npt.NDArray[np.int64]
"""Indices of hospitals in the order of their names."""
Times = npt.NDArray[np.int64]
"""Simulated microseconds."""

NEVER = np.iinfo(np.int64).max // 4
"""Later than every event."""


@dataclass(frozen=True, slots=True)
class FlatCoalition:
    """Hospitals under one flat quorum set."""

    names: tuple[NodeId, ...]
    """The hospitals, sorted: the first one leads slot 1, and view 0 of PBFT."""
    threshold: int
    """The size of a quorum."""
    blocking: int
    """The size of a blocking set."""
    validators: Numbers
    """The hospitals that count, ascending."""
    authority: int
    """The deciding hospital under the `authority` protocol."""


def _find_flat_coalition(trial: Trial) -> FlatCoalition | None:
    """The coalition, if all hospitals share one satisfiable flat quorum set."""
    sets = iter(trial.quorum_sets.values())
    first = next(sets)
    if first.inner_sets or any(other is not first and other != first for other in sets):
        return None
    names = trial.hospitals
    return _build_flat_coalition(first, names, trial.authority or names[0])


@lru_cache(_CACHE_SIZE)
def _build_flat_coalition(
    quorum_set: QuorumSet, names: tuple[NodeId, ...], authority: NodeId
) -> FlatCoalition | None:
    counted = set(quorum_set.validators)
    numbers = [number for number, name in enumerate(names) if name in counted]
    # Sizes are computed from the length of a name, so each character must be one byte.
    unfit = any(not name.isascii() or hospital_of(name) != name for name in names)
    satisfiable = 1 <= quorum_set.threshold <= len(numbers)
    if unfit or not satisfiable or len(counted) < quorum_set.entry_count:
        return None
    if authority not in names:
        return None
    blocking = quorum_set.entry_count - quorum_set.threshold + 1
    validators = np.array(numbers, np.int64)
    return FlatCoalition(names, quorum_set.threshold, blocking, validators, names.index(authority))


def supports_fast_path(trial: Trial) -> bool:
    """Whether the fast path supports this kind of trial."""
    plain = (
        trial.protocol in _VOTES
        and trial.uniform
        and trial.slots == 1
        and not trial.faults
        and trial.ledger == "none"
        and not trial.network.loss_ppm
        and not trial.network.gst_us
        and len(trial.quorum_sets) > 1
        and uniform.supports_uniform(trial.network, Disturbances())
    )
    return plain and _find_flat_coalition(trial) is not None


def run_fast_path(trial: Trial) -> TrialOutcome | None:
    """Compute a supported trial; None if it needs the event engine after all."""
    coalition = _find_flat_coalition(trial)
    if coalition is None:
        return None
    run = _Run(trial, coalition)
    justified = run.justify_at_once() if trial.mode == "bare" else run.exchange_verdicts()
    if justified is None:
        return None
    decided = run.agree(justified) if trial.protocol == "pbft" else run.vote(justified)
    return None if decided is None else run.outcome(justified.value, decided)


@dataclass(frozen=True, slots=True)
class _Wave:
    """One broadcast of each hospital, or of a single one."""

    sent: Times
    """int64[n]: the time of sending; `NEVER` for a hospital that sends nothing."""
    heard: Times
    """int64[n, n]: the time of arrival by sender (row) and receiver (column); at once at oneself.
    """
    sizes: npt.NDArray[np.int64]
    """int64[n]: the bytes of each hospital's message."""


@dataclass(frozen=True, slots=True)
class _Justified:
    """A value that may be decided."""

    value: Digest
    at_us: Times
    """int64[n]: the time from which it is justified at each hospital."""


@dataclass(frozen=True, slots=True)
class _Decided:
    """The decisions: each hospital decides when enough of the last wave has arrived."""

    at_us: Times
    """int64[n]: the time of each hospital's decision."""
    voters: Numbers
    """The hospitals that count."""
    needed: int
    """The number of votes that decide."""


class _Run:
    """A trial that is played wave by wave."""

    def __init__(self, trial: Trial, coalition: FlatCoalition) -> None:
        self._trial = trial
        self.flat_coalition = coalition
        self._count = len(coalition.names)
        self._waves: list[_Wave] = []
        """The broadcasts so far, in the order of the protocol; the final wave decides."""
        self._validated = np.full(1, NEVER)
        """int64[n]: the time of each hospital's verdict; a single `NEVER` in bare mode."""
        overdue_us = trial.waits.proposal_us + trial.waits.verdict_us
        self._deadline_us = min(trial.time_limit_us, overdue_us)
        """The earliest timeout so far. The result holds only if all hospitals decide before it."""
        self._broadcast_counts = [0] * self._count
        """By hospital, the number of its broadcasts so far, which selects its next `_delays`."""
        self._delays = self._draw()

    # Before a value is justified.

    def justify_at_once(self) -> _Justified:
        """Bare mode: the value is justified at all hospitals at once."""
        return _Justified(derive_slot_values(_SLOT).accepted, np.zeros(self._count, np.int64))

    def exchange_verdicts(self) -> _Justified | None:
        """Judged mode: the leader's proposal, then each hospital's verdict."""
        trial, coalition = self._trial, self.flat_coalition
        proposal = derive_proposal(_SLOT, 0)
        heard = self._broadcast_from(_LEADER, 0, self._sizes(proposal))
        self._validated = verdict_us = heard + trial.waits.validate_us
        self._note_timeout(trial.waits.proposal_us)
        self._note_timeout(int(verdict_us.min()) + trial.waits.verdict_us)
        accepting = np.array([accepts(trial, _SLOT, name) for name in coalition.names])
        yes, no = (
            self._sizes(Verdict(_SLOT, proposal.candidate, accept, reason_of(accept), ()))
            for accept in (True, False)
        )
        verdicts = self._broadcast(verdict_us, np.where(accepting, yes, no))
        counted = accepting[coalition.validators]
        for value, judges, needed in (
            (proposal.accepted, coalition.validators[counted], coalition.threshold),
            (proposal.rejected, coalition.validators[~counted], coalition.blocking),
        ):
            if len(judges) >= needed:
                # No hospital decides before its own verdict.
                return _Justified(
                    value, np.maximum(verdict_us, _nth_arrival_us(verdicts, judges, needed))
                )
        return None

    # The protocols.

    def vote(self, justified: _Justified) -> _Decided:
        """Majority: a vote once it is justified. With an authority only its own vote counts."""
        coalition, sizes = self.flat_coalition, self._sizes(Vote(_SLOT, justified.value))
        if self._trial.protocol == "authority":
            authority = coalition.authority
            heard = self._broadcast_from(authority, int(justified.at_us[authority]), sizes)
            return _Decided(heard, np.array([authority]), 1)
        votes = self._broadcast(justified.at_us, sizes)
        return self._time_of_quorum(votes)

    def agree(self, justified: _Justified) -> _Decided | None:
        """PBFT: pre-prepare or prepare, then commit."""
        value, at_us = justified.value, justified.at_us
        proposed = at_us[_LEADER] + self._next_delays(_LEADER)
        self._note_timeout(int(min(at_us.min(), proposed.min())) + self._trial.waits.view_us)
        prepare = np.maximum(proposed, at_us)
        sizes = self._sizes(ViewPrepare(_SLOT, 0, value)).copy()
        sizes[_LEADER] = self._sizes(PrePrepare(_SLOT, 0, value))[_LEADER]
        prepares = self._broadcast(prepare, sizes)
        # A late hospital may have to commit before it can prepare: it then sends the two in
        # the other order, and their delays are exchanged.
        late = at_us >= proposed
        late[_LEADER] = False
        if late.any():
            earlier = (prepares[self.flat_coalition.validators] <= prepare).sum(0)
            earlier[self.flat_coalition.validators] -= 1  # its own
            if (late & (earlier >= self.flat_coalition.threshold)).any():
                return None
        commit = np.maximum(proposed, self._time_of_quorum(prepares).at_us)
        commits = self._broadcast(commit, self._sizes(ViewCommit(_SLOT, 0, value)))
        return self._time_of_quorum(commits)

    def _time_of_quorum(self, heard: Times) -> _Decided:
        """The time at which each hospital has heard a quorum."""
        validators, threshold = self.flat_coalition.validators, self.flat_coalition.threshold
        return _Decided(_nth_arrival_us(heard, validators, threshold), validators, threshold)

    # The network.

    def _draw(self) -> Times:
        """The delays of each hospital's messages, in the order of sending: int64[n, messages]."""
        trial, receivers = self._trial, self._count - 1
        block = uniform.block_size(receivers)
        latency = load_latency(trial.network.latency)
        blocks = [-(-receivers * broadcasts // block) for broadcasts in self._count_broadcasts()]
        delays = np.zeros((self._count, block * max(blocks)))
        for number, name in enumerate(self.flat_coalition.names):
            if not blocks[number]:
                continue
            rng, end = uniform.sender_rng(trial.seed, name), block * blocks[number]
            step = end if is_batch_independent(latency) else block
            for start in range(0, end, step):
                delays[number, start : start + step] = draw(latency, rng, step)
        return uniform.round_to_us(delays)

    def _count_broadcasts(self) -> Sequence[int]:
        """The number of broadcasts of each hospital."""
        trial, judged = self._trial, self._trial.mode == "judged"
        counts = [int(judged) + _VOTES[trial.protocol]] * self._count
        counts[_LEADER] += judged
        if trial.protocol == "authority":
            counts[self.flat_coalition.authority] += 1
        return counts

    def _broadcast(self, sent: Times, sizes: npt.NDArray[np.int64]) -> Times:
        """Let each hospital broadcast."""
        count, receivers, counts = self._count, self._count - 1, self._broadcast_counts
        start = counts[-1] * receivers
        delays = self._delays[:, start : start + receivers].copy()
        for number, sent_count in enumerate(counts):
            if sent_count != counts[-1]:
                delays[number] = self._delays[number, sent_count * receivers :][:receivers]
            counts[number] += 1
        delays += sent[:, None]
        flat = np.empty(count * count, np.int64)
        # All but the diagonal of a square, row by row.
        flat[1:].reshape(receivers, count + 1)[:, :-1] = delays.reshape(receivers, count)
        flat[:: count + 1] = sent
        heard = flat.reshape(count, count)
        self._waves.append(_Wave(sent, heard, sizes))
        return heard

    def _broadcast_from(self, number: int, at_us: int, sizes: npt.NDArray[np.int64]) -> Times:
        """Let one hospital broadcast, and return the times of arrival: int64[n]."""
        sent = np.full(self._count, NEVER)
        sent[number] = at_us
        heard = np.full((self._count, self._count), NEVER)
        row: Times = at_us + self._next_delays(number)
        heard[number] = row
        self._broadcast_counts[number] += 1
        self._waves.append(_Wave(sent, heard, sizes))
        return row

    def _next_delays(self, number: int) -> Times:
        """The delays of a hospital's next broadcast to each, none to itself: int64[n]."""
        receivers = self._count - 1
        start = self._broadcast_counts[number] * receivers
        delays: Times = np.insert(self._delays[number, start : start + receivers], number, 0)
        return delays

    def _sizes(self, statement: Statement) -> npt.NDArray[np.int64]:
        return _sizes(statement, self.flat_coalition.names, self._trial.signature_bytes)

    def _note_timeout(self, time_us: int) -> None:
        """Note a timer: the event engine is needed unless all decide before it expires."""
        self._deadline_us = min(self._deadline_us, time_us)

    # The end.

    def outcome(self, value: Digest, decided: _Decided) -> TrialOutcome | None:
        """The outcome; the trial ends with the last decision."""
        first, end = int(decided.at_us.min()), int(decided.at_us.max())
        handled = self._handled_until(end, decided)
        if handled is None or end >= self._deadline_us:
            return None
        receivers, messages, size = self._count - 1, 0, 0
        for wave in self._waves:
            spoke = wave.sent <= end
            messages += receivers * int(spoke.sum())
            size += receivers * int(wave.sizes[spoke].sum())
        nobody: frozenset[NodeId] = frozenset()
        return TrialOutcome(
            # Nothing can be violated without faults: the words of a checker that saw nothing wrong.
            Checker(nobody, nobody, nobody, nobody, _SLOT, lambda: None).findings(quiet=False),
            {
                str(name): (Decision(_SLOT, value, at_us, 0),)
                for name, at_us in zip(
                    self.flat_coalition.names, decided.at_us.tolist(), strict=True
                )
            },
            (SlotLatency(_SLOT, first, end),),
            messages,
            size,
            0,
            handled,
            end,
            nobody,
            nobody,
            nobody,
            (),
            views={_SLOT: 1},  # no timer has expired
        )

    def _handled_until(self, end: int, decided: _Decided) -> int | None:
        """The number of messages handled up to the last decision; None if it cannot be derived."""
        before = at_end = 0
        for wave in self._waves:
            before += int((wave.heard < end).sum()) - int((wave.sent < end).sum())
            at_end += int((wave.heard == end).sum()) - int((wave.sent == end).sum())
        if not at_end or (self._validated == end).any():
            return None  # decided by its own verdict, or by a simultaneous message
        if at_end == 1:
            return before + 1
        last = self._count_handled_at_end(end, decided)
        return None if last is None else before + last

    def _count_handled_at_end(self, end: int, decided: _Decided) -> int | None:
        """The number of messages that are handled in the last microsecond.

        Messages are handled in the order of sending. For several senders in one microsecond, that
        order is known only at the start of the trial.
        """
        if any((wave.sent == end).any() for wave in self._waves):
            return None
        arriving = [
            (int(wave.sent[sender]), int(sender), number, int(receiver))
            for number, wave in enumerate(self._waves)
            for sender, receiver in np.argwhere(wave.heard == end)
        ]
        senders: dict[int, int] = {}
        for sent_us, sender, _, _ in arriving:
            if sent_us and senders.setdefault(sent_us, sender) != sender:
                return None
        voters = set(decided.voters.tolist())
        votes, last = len(self._waves) - 1, 0
        heard = (self._waves[votes].heard[decided.voters] < end).sum(0)
        for place, (_, sender, number, receiver) in enumerate(sorted(arriving), start=1):
            if number == votes and sender in voters:
                heard[receiver] += 1
                if heard[receiver] == decided.needed:
                    last = place
        return last


def _nth_arrival_us(heard: Times, who: Numbers, needed: int) -> Times:
    """The time at which each hospital has heard this many of some senders: int64[n]."""
    ordered: Times = np.partition(heard[who].T, needed - 1, axis=1)
    return ordered[:, needed - 1]


@lru_cache(_CACHE_SIZE)
def _sizes(
    statement: Statement, names: tuple[NodeId, ...], signature_bytes: int
) -> npt.NDArray[np.int64]:
    """The bytes of a statement, by each hospital: int64[n]."""
    quorum_set = Digest(bytes(DIGEST_SIZE))
    of_length = {
        len(name): statement_bytes((name, statement), quorum_set, signature_bytes) for name in names
    }
    return np.array([of_length[len(name)] for name in names], np.int64)
