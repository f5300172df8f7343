"""The faults of a storm, and the verdict on its run. No move names a phase of a protocol."""

import sys
from abc import ABC, abstractmethod
from contextlib import suppress
from dataclasses import fields, is_dataclass, replace
from functools import cache
from random import Random

import pytest

from tclearn.consensus.messages import Externalize, Record
from tclearn.consensus.proofs.certificate import decided_value
from tclearn.consensus.statements import Judging, Proposal
from tclearn.crypto.digest import sha256
from tclearn.simulation.coalition.wire.block_builder import proposal_of
from tclearn.simulation.coalition.wire.messages import StatementMessage
from tclearn.simulation.consensus_only.wire import StatementEnvelope
from tclearn.simulation.engine import plan
from tests.support.own_code import allowed

from .invariant import InvariantCheck
from .weather import LIMITS

SECOND = 1_000_000
VIEW_MAX_US = 4 * SECOND
"""The longest view of PBFT; short views let a storm have many."""


def vary(value, number, rivals=()):
    """A statement with other digests, and with something in place of each empty field."""
    if isinstance(value, bytes):
        return rivals[-number % len(rivals)] if rivals else sha256(value + bytes([number]))
    if isinstance(value, tuple) and all(isinstance(item, bytes) for item in value):
        return tuple(sorted({vary(item, number, rivals) for item in value}))
    if not is_dataclass(value):
        return value
    changes = {}
    for field in fields(value):
        old = getattr(value, field.name)
        if old is None and "Ballot" not in str(field.type):
            old = 0 if field.type == int | None else b""
        changes[field.name] = old if field.name == "quorum_set" else vary(old, number, rivals)
    return replace(value, **changes)


def statement_of(message):
    if isinstance(message, StatementEnvelope):
        return message.events[-1].statement
    return message.signed.statement if isinstance(message, StatementMessage) else None


class OverError(Exception):
    """The result is known, so the run needs no summary."""


class Storm(ABC):
    """The interceptor and follower of one run."""

    def __init__(self, weather):
        self.weather = weather
        self.has = weather.features.__contains__
        self.liars = weather.liars
        lost = () if self.has("scheduled") and self.has("stranded") else weather.faulty
        self.correct = [name for name in weather.hospitals if name not in lost]
        rng = self.stream("plan")
        rng.shuffle(self.correct)
        trust = weather.trust
        self.intact = sorted(trust.intact) if trust else self.correct
        self.must_end = not trust or weather.protocol == "scp"
        self.victims = self.correct[: rng.randint(1, 2) if trust else len(self.liars)]
        """The hospitals to cut off; without them, the others need the liars for a quorum."""
        self.first_slot = weather.first_slot
        self.length_us = rng.choice((1, 6, 12, 30)) * SECOND
        self.help_count = rng.choice((1, 2, 3, 4, 6, 8, 99, 99, 99, 99))
        """The number of statements after which a liar helps nobody."""
        self.meanness = rng.choice((0, 0.3, 0.6))
        self.stalls = rng.random() < 0.6
        """Whether the liars keep the votes that decide to themselves."""
        self.restart_rate = rng.choice((0, 0.05, 0.15))
        self.cut = rng.choice(("down", "deaf", "mute", "apart", "any"))
        is_slow = weather.is_example or self.has("lossy-link")
        self.patience_us = (256 if is_slow and self.must_end else 16) * VIEW_MAX_US
        """The calm time without a block that counts as a halt; longer if timeouts keep growing."""
        self.calm_us = None
        """The end of the storm; None until it has begun."""
        self.progress_us = 0
        """The time of the last block."""
        self._ranks = {liar: {} for liar in self.liars}
        """By liar, the number of each of its statements."""
        self._flooded = set()
        self._record_count = 0
        self._accused = set()
        self._decisions = set()
        """The slot and value of every decision of an intact node, recorded or not."""

    @abstractmethod
    def run(self, swap):
        """Simulate; `swap` replaces an attribute until the storm is over."""

    @abstractmethod
    def chains(self):
        """For each intact hospital: its height, its head, and whether its ledger has ended."""

    @abstractmethod
    def sign(self, liar, statement, draft):
        """The message for a lie."""

    def stream(self, *labels):
        """A separate generator for each choice, so that removing a feature changes little else."""
        return Random(repr((self.weather.seed, labels)))

    def play(self):
        """Play the storm and the calm, and return the names of all that went wrong."""
        with pytest.MonkeyPatch.context() as patch, allowed(), suppress(OverError):
            for feature in self.weather.features & LIMITS.keys():
                for name, value in LIMITS[feature].items():
                    for module in _modules_with(name):
                        patch.setattr(module, name, value)
            if not self.has("scheduled"):
                patch.setattr(plan, "may_lose", lambda *_: self.has("loss"))
            try:
                self.run(patch.setattr)
            except Exception as error:
                error.add_note(f"in the storm {self.weather}")
                raise
        return [*self._list_harms(), *sorted(self._invariant.breaches)]

    def _list_harms(self):
        heights, heads, ends = zip(*self.chains(), strict=True)
        is_split = len(self._decisions) > len(dict(self._decisions))
        if is_split or len(set(heads)) > len(set(heights)):
            yield "fork"
        if self._accused.intersection(self.correct):
            yield "false-accusation"
        if self.must_end and not all(ends):
            yield "endless" if max(heights) > self.weather.height_max else "halt"

    # The storm

    @property
    def _left_us(self):
        return 0 if self.calm_us is None else max(0, self.calm_us - self.clock.now_us)

    def _begin(self):
        self.calm_us = self.clock.now_us + self.length_us
        # The engine knows when the faults of a scenario end, so it must know that of these too.
        self.hosts[self.correct[0]]._context.overdue.note_progress(after_us=self.length_us)
        if self.has("cut") and self.cut == "down":
            self.clock.call(0, self._restart, self.victims, self.length_us * 3 // 4)
        if self.has("restart"):
            self._restart_some(self.stream("last restart"), self.length_us - 1)

    def _restart_some(self, rng, after_us):
        share = rng.choice((0.4, 1))
        for name in self.correct:
            if rng.random() < share:
                down_us = rng.choice((1000, 100_000, 2 * SECOND))
                self.clock.call(after_us, self._restart, [name], down_us)

    def _restart(self, names, down_us):
        for host in map(self.hosts.get, names):
            if not host.processor.down:
                host.crash()
                self.clock.call(down_us, host.recover)

    def _is_cut(self, sender, receiver, message):
        if not self.has("cut") or self.cut == "down":
            return False
        if self.cut == "any":
            second = self.clock.now_us // SECOND
            label = type(statement_of(message) or message).__name__
            return self.stream("cut", sender, receiver, label, second).random() < 0.3
        is_deaf = receiver in self.victims and self.cut != "mute"
        return is_deaf or (sender in self.victims and self.cut != "deaf")

    def _choose_helped(self, liar, message):
        """The correct hospitals that get a liar's true message."""
        statement = statement_of(message)
        if statement is None:
            kind = type(message).__name__
            return [name for name in self.correct if self.stream(kind, name).random() < 0.5]
        rank = self._ranks[liar].setdefault(statement, len(self._ranks[liar]) + 1)
        if rank > self.help_count or (self.stalls and decided_value(statement)):
            return []
        enough = self.correct[len(self.victims) :]
        habit = self.stream("habit", type(statement).__name__)
        rng = habit if self.weather.seed % 2 else self.stream("help", rank)
        if rng.random() < (0.5 if rank == self.help_count else self.meanness):
            return rng.choice(([], enough[:1], enough[1:], self.victims, self.correct))
        return enough

    def _flood(self, liar, receiver, message):
        """Send variants of a statement, until every limit of the receiver is full."""
        statement = statement_of(message)
        key = liar, receiver, statement
        is_spared = self.stream("flood", receiver, type(statement).__name__).random() < 0.3
        if key in self._flooded or is_spared:
            return
        self._flooded.add(key)
        count = 4
        slot_key = liar, receiver, message.slot
        if self.has("signed") and slot_key not in self._flooded and type(statement) is not Proposal:
            self._flooded.add(slot_key)
            count = LIMITS["signed"]["SIGNED_MAX"]
        host = self.hosts[liar]
        has_rivals = self.has("rival") and host._driver.open and not isinstance(statement, Judging)
        rivals = host.payload.values() if has_rivals else ()
        for number in range(1, count + 1):
            draft = getattr(message, "draft", None)
            if draft is None:
                lie = self.sign(liar, vary(statement, number, rivals), None)
            else:
                core = replace(draft.core, time_us=draft.core.time_us + number)
                draft = replace(draft, core=core)
                lie = self.sign(liar, proposal_of(draft), draft)
            self.clock.call(1000, self.hosts[receiver].receive, liar, lie)

    # The interfaces of `simulate`

    def start(self, hosts, clock):
        self.hosts, self.clock = hosts, clock
        correct_hosts = {name: hosts[name] for name in self.correct}
        loses_messages = hosts[self.correct[0]]._context.loses_messages
        self._invariant = InvariantCheck(correct_hosts, loses_messages=loses_messages)
        if self.has("scheduled"):
            self.calm_us = 0  # the scenario has all the faults

    def intercept(self, sender, receivers, message):
        if self.calm_us is None:
            is_late = self.has("empty") and message.slot == self.first_slot - 1
            return is_late and isinstance(statement_of(message), Proposal)
        if not self._left_us:
            if sender in self.liars:
                self.clock.call(0, self.hosts[sender].crash)
            return sender in self.liars
        if (message.slot or self.first_slot) < self.first_slot:
            return False
        helped = self._choose_helped(sender, message) if sender in self.liars else None
        reached = []
        for receiver in receivers:
            if receiver in self.liars or receiver in (helped or ()):
                reached.append(receiver)
            elif helped is not None:
                if self.has("flood") and statement_of(message):
                    self._flood(sender, receiver, message)
            elif not self._is_cut(sender, receiver, message):
                reached.append(receiver)
            elif not self.has("loss"):
                self.clock.call(self._left_us, self.hosts[receiver].receive, sender, message)
        if reached:
            network = self.hosts[sender]._context.network
            network.broadcast(sender, tuple(reached), message, message.size_bytes, message.slot)
        return True

    def stepped(self, instance, time_us, event, outputs):
        if self.calm_us is None and getattr(event, "slot", 0) >= self.first_slot:
            self._begin()
        if outputs and instance in self.correct:
            self._invariant.stepped(instance, outputs)
        if outputs and instance in self.intact:
            decisions = (output for output in outputs if isinstance(output, Externalize))
            self._decisions.update((decision.slot, decision.value) for decision in decisions)
        if self.has("restart") and self._left_us and Record in map(type, outputs):
            self._record_count += 1
            rng = self.stream("restart", self._record_count)
            if rng.random() < self.restart_rate:
                self._restart_some(rng, rng.choice((0, 5000)))  # before or after it is sent

    def traced(self, time_us, event, instance, words):
        if event in ("send", "deliver"):
            return
        if instance in self.correct:
            self._invariant.traced(instance, event, words)
        if event == "accuse":
            self._accused.add(words["node"])
        elif event == "append":
            self.progress_us = time_us
            if self.has("gift") and instance in self.liars and self._left_us:
                height = words["height"]
                receiver = self.stream("gift", height).choice(self.correct)
                self.hosts[instance]._sync.send_decision(receiver, height, height + 1)

    def sent(self, sender, receivers, message):
        return


@cache
def _modules_with(constant):
    packages = ("tclearn.consensus", "tclearn.simulation")
    modules = (module for name, module in sys.modules.items() if name.startswith(packages))
    owners = [module for module in modules if constant in vars(module)]
    assert owners, f"no module has the limit {constant}"
    return owners
