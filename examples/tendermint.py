"""Tendermint for one slot, and two variants that each contain a bug.

Algorithm 1 of Buchman, Kwon and Milosevic, "The latest gossip on BFT consensus", arXiv 1807.04938;
the comments name its lines. Its PRECOMMIT is the `commit` here, of which a quorum shows a decision.
The paper assumes gossip. Here a proposal carries the prevotes for its value instead, and a hospital
casts its missing votes before it leaves a round.
"""

from tclearn.protocols import (
    Begin,
    Externalize,
    Justified,
    Message,
    Persist,
    Recall,
    Receive,
    SetTimer,
    TimerExpired,
    always,
    say,
    sometimes,
)

NEVER = -1


def is_well_formed(message):
    """Whether a message has the fields of its phase. Padded votes would overfill `Persist`."""
    expected = [int] if message.phase == "proposal" else []
    return isinstance(message, Message) and list(map(type, message.more)) == expected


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
                self.absent = event.absent
                self.justified = []  # values that may be decided
                self.locked = self.valid = (NEVER, None)  # a round, and what was committed in it
                self.messages = {}  # (phase, round) to a list of (hospital, message)
                self.done = set()  # what is done once in a round
                self.decided = False
                return self.enter(0)
            case Justified(value=value):
                self.justified.append(value)
                return self.propose() + self.look()
            case Receive(sender=sender, statement=message):
                return self.take(sender, message) if is_well_formed(message) else ()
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
        abstentions = self.abstain()
        if number > self.round + 1:  # peers may still wait in the last of the skipped rounds
            self.round, self.phase = number - 1, "propose"
            abstentions += self.abstain()
        self.round, self.phase = number, "propose"
        return abstentions + self.wait("propose") + self.propose() + self.look()

    def abstain(self):
        """Cast the round's missing votes for nothing. Without gossip, peers may wait for them."""
        missing = {"propose": ("prevote", "commit"), "prevote": ("commit",)}.get(self.phase, ())
        votes = (Message(self.slot, phase, self.round, None) for phase in missing)
        return tuple(output for vote in votes for output in say(vote))

    def propose(self):
        """Propose what was valid last, else what may be decided here (lines 14 to 19)."""
        since, value = self.valid
        value = value or self.own_value()
        if self.proposer(self.round) != self.me.name or value is None:
            return ()
        return self.once("propose", lambda: self.say("proposal", value, since))

    def own_value(self):
        """A justified value; once all have had a turn, the empty block, which all can justify."""
        if self.round >= len(self.me.hospitals) and self.absent in self.justified:
            return self.absent
        return next(iter(self.justified), None)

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
        proof = self.prevotes(more[0], value) if phase == "proposal" else ()
        return say(message, *proof) + self.take(self.me.name, message)

    def vote(self, phase, value):
        """Vote for a value, or for nothing (None)."""
        self.phase = phase
        return self.say(phase, value)

    def take(self, sender, message):
        """Record a message. Both votes of a liar count: another's lock may rest on the second."""
        self.messages.setdefault((message.phase, message.round), []).append((sender, message))
        return self.look()

    def recall(self, mine):
        """Recover after a crash: restore the signed messages and the lock."""
        for message in mine:
            self.messages.setdefault((message.phase, message.round), []).append(
                (self.me.name, message)
            )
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

    def prevotes(self, number, value):
        """The prevotes for a value in a round, with their senders."""
        return [(n, m) for n, m in self.messages.get(("prevote", number), ()) if m.value == value]

    def quorum(self, phase, number, *value):
        """Whether enough say this in a round: for a value, for nothing (None), or for anything."""
        heard = self.messages.get((phase, number), ())
        return self.me.convinced(n for n, m in heard if not value or m.value == value[0])

    def look(self):
        """Apply the first rule that applies: what it says is looked at again."""
        if self.decided or self.round == NEVER:
            return ()
        for phase, number in sorted(self.messages):
            heard = self.messages[phase, number]
            for value in {m.value: None for _, m in heard if m.value}:
                if phase == "commit" and self.quorum(phase, number, value):  # lines 49 to 54
                    self.decided = True
                    return (Externalize(self.slot, value),)
            if number > self.round and self.me.blocked(n for n, _ in heard):  # lines 55 and 56
                return self.enter(number)
        return self.on_proposal() or self.on_votes()

    def on_proposal(self):
        """Vote on what was proposed (lines 22 to 43)."""
        heard = self.messages.get(("proposal", self.round), ())
        proposal = next((m for n, m in heard if n == self.proposer(self.round)), None)
        if proposal is None or proposal.value is None:
            return ()
        value, since = proposal.value, proposal.more[0]
        if self.phase == "propose":
            # A quorum of prevotes shows that a correct hospital has justified the value.
            shown = 0 <= since < self.round and self.quorum("prevote", since, value)
            if shown or (since == NEVER and value in self.justified):
                return self.vote("prevote", value if self.is_free(value, since) else None)
        if self.phase != "propose" and self.quorum("prevote", self.round, value):
            return self.once("lock", lambda: self.lock(value))
        return ()

    def is_free(self, value, since):
        """Whether the lock allows a value that a quorum voted for in a round (lines 23 and 29)."""
        return self.locked[0] <= since or self.locked[1] == value

    def lock(self, value):
        """Commit to a value that a quorum has voted for (lines 36 to 43)."""
        self.valid = (self.round, value)
        if self.phase != "prevote":
            return ()
        self.locked = self.valid
        return (Persist("lock", self.prevotes(self.round, value)), *self.vote("commit", value))

    def on_votes(self):
        """Handle a round without a decision (lines 34, 35 and 44 to 48)."""
        if self.phase == "prevote" and self.quorum("prevote", self.round, None):
            return self.vote("commit", None)
        if self.phase == "prevote" and self.quorum("prevote", self.round):
            return self.once("prevotes", lambda: self.wait("prevote"))
        if self.quorum("commit", self.round):
            return self.once("commits", lambda: self.wait("commit"))
        return ()

    @always
    def valid_is_as_new_as_the_lock(self):
        """An invariant of each honest hospital."""
        return self.locked[0] <= self.valid[0]

    @sometimes
    def decides_in_a_later_round(self):
        """A state that a search must reach, or it has not tested the change of rounds."""
        return self.decided and self.round > 0


class Forgetful(Protocol):
    """The same with a bug: a hospital forgets with each round what it is locked on."""

    def enter(self, number):
        """Begin a round."""
        self.locked = (NEVER, None)
        return super().enter(number)


class Stubborn(Protocol):
    """The same with another bug: a hospital never releases its lock, so two locks stall all."""

    def is_free(self, value, since):
        """Whether the lock allows a value."""
        return self.locked[1] in (None, value)
