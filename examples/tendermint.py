"""Tendermint for one slot, and a twin of it with a bug.

Algorithm 1 of Buchman, Kwon and Milosevic, "The latest gossip on BFT consensus", arXiv 1807.04938;
the comments name its lines. Its PRECOMMIT is the `commit` here, of which a quorum shows a decision.
"""

from tclearn.protocols import (
    Begin,
    Externalize,
    Justified,
    Message,
    Recall,
    Receive,
    SetTimer,
    TimerExpired,
    say,
)

NEVER = -1


class Protocol:
    """The protocol state of one hospital."""

    def __init__(self, me):
        self.me = me

    def step(self, event):
        """Handle an input, and return the outputs."""
        match event:
            case Begin():
                self.slot, self.round, self.phase = event.slot, NEVER, ""
                self.first = self.me.hospitals.index(event.leader)
                self.justified = []  # values that may be decided
                self.locked = self.valid = (NEVER, None)  # a round, and what was committed in it
                self.messages = {}  # (phase, round) to {hospital: its first message}
                self.done = set()  # what is done once in a round
                self.decided = False
                return self.enter(0)
            case Justified(value=value):
                self.justified.append(value)
                return self.propose() + self.look()
            case Receive(sender=sender, statement=message):
                return self.take(sender, message)
            case TimerExpired(timer=timer):
                phase, number = timer.split()
                return self.late(phase, int(number))
            case Recall(statements=mine):
                return self.recall(mine)

    def proposer(self, number):
        """The proposer of a round."""
        return self.me.hospitals[(self.first + number) % len(self.me.hospitals)]

    def enter(self, number):
        """Begin a round (lines 11 to 21)."""
        self.round, self.phase = number, "propose"
        return self.wait("propose") + self.propose() + self.look()

    def propose(self):
        """Propose what was valid last, else what may be decided here (lines 14 to 19)."""
        since, value = self.valid
        value = value or next(iter(self.justified), None)
        if self.proposer(self.round) != self.me.name or value is None:
            return ()
        return self.once("propose", lambda: self.say("proposal", value, since))

    def wait(self, phase):
        """Set the timeout of a phase; it grows with the round."""
        delay_us = self.me.wait_us * (self.round + 1)
        return (SetTimer(self.slot, f"{phase} {self.round}", delay_us),)

    def late(self, phase, number):
        """Give up a phase (lines 57 to 67)."""
        if self.decided or number != self.round:
            return ()
        if phase == "commit":
            return self.enter(number + 1)
        if phase == self.phase:
            return self.vote("prevote" if phase == "propose" else "commit", None)
        return ()

    def say(self, phase, value, *more):
        """Broadcast a message, and process it like a received one."""
        message = Message(self.slot, phase, self.round, value, more)
        return say(message) + self.take(self.me.name, message)

    def vote(self, phase, value):
        """Vote for a value, or for nothing (None)."""
        self.phase = phase
        return self.say(phase, value)

    def take(self, sender, message):
        """Record a hospital's first message of each phase and round."""
        self.messages.setdefault((message.phase, message.round), {}).setdefault(sender, message)
        return self.look()

    def recall(self, mine):
        """Recover after a crash: restore the signed messages and the lock."""
        for message in mine:
            self.messages.setdefault((message.phase, message.round), {})[self.me.name] = message
            if message.phase == "proposal":
                self.done.add(("propose", message.round))
            if message.phase == "commit" and message.value and message.round > self.locked[0]:
                self.locked = self.valid = (message.round, message.value)
        self.round = max((message.round for message in mine), default=0)
        phases = {message.phase for message in mine if message.round == self.round}
        self.phase = next((each for each in ("commit", "prevote") if each in phases), "propose")
        return self.wait(self.phase) + self.look()

    def once(self, what, act):
        """Do something the first time that it is due in a round."""
        if (what, self.round) in self.done:
            return ()
        self.done.add((what, self.round))
        return act()

    def quorum(self, phase, number, *value):
        """Whether enough say this in a round: for a value, for nothing (None), or for anything."""
        by_sender = self.messages.get((phase, number), {})
        return self.me.convinced(
            n for n, m in by_sender.items() if not value or m.value == value[0]
        )

    def look(self):
        """Apply the first rule that applies: what it says is looked at again."""
        if self.decided or self.round == NEVER:
            return ()
        for phase, number in sorted(self.messages):
            by_sender = self.messages[phase, number]
            for value in {m.value: None for m in by_sender.values() if m.value}:
                if phase == "commit" and self.quorum(phase, number, value):  # lines 49 to 54
                    self.decided = True
                    return (Externalize(self.slot, value),)
            if number > self.round and self.me.blocked(by_sender):  # lines 55 and 56
                return self.enter(number)
        return self.on_proposal() or self.on_votes()

    def on_proposal(self):
        """Vote on what was proposed (lines 22 to 43)."""
        proposal = self.messages.get(("proposal", self.round), {}).get(self.proposer(self.round))
        if proposal is None or proposal.value is None or len(proposal.more) != 1:
            return ()
        value, since = proposal.value, proposal.more[0]
        if self.phase == "propose" and value in self.justified:
            shown = since == NEVER or (
                0 <= since < self.round and self.quorum("prevote", since, value)
            )
            if shown:
                free = self.locked[0] <= since or self.locked[1] == value
                return self.vote("prevote", value if free else None)
        if self.phase != "propose" and self.quorum("prevote", self.round, value):
            return self.once("lock", lambda: self.lock(value))
        return ()

    def lock(self, value):
        """Commit to a value that a quorum has voted for (lines 36 to 43)."""
        self.valid = (self.round, value)
        if self.phase != "prevote":
            return ()
        self.locked = self.valid
        return self.vote("commit", value)

    def on_votes(self):
        """Handle a round without a decision (lines 34, 35 and 44 to 48)."""
        if self.phase == "prevote" and self.quorum("prevote", self.round, None):
            return self.vote("commit", None)
        if self.phase == "prevote" and self.quorum("prevote", self.round):
            return self.once("prevotes", lambda: self.wait("prevote"))
        if self.quorum("commit", self.round):
            return self.once("commits", lambda: self.wait("commit"))
        return ()


class Forgetful(Protocol):
    """The same with a bug: a hospital forgets with each round what it is locked on."""

    def enter(self, number):
        """Begin a round."""
        self.locked = (NEVER, None)
        return super().enter(number)
