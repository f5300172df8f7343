"""Basic HotStuff for one slot.

Algorithm 2 of Yin, Malkhi, Reiter, Golan Gueta and Abraham, "HotStuff: BFT consensus in the lens of
blockchain", arXiv 1803.05069. In `Protocol`, votes go to all; in `Linear`, to the leader alone, as
in the paper.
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
    say,
)

NOTHING = (-1, None)
NEXT = {"prepare": "pre-commit", "pre-commit": "commit"}


def is_well_formed(message):
    """Whether a message has the fields of its phase. Padded votes would overfill `Persist`."""
    expected = [int] if message.phase in ("new-view", "proposal") else []
    return isinstance(message, Message) and list(map(type, message.more)) == expected


class Protocol:
    """The protocol state of one hospital."""

    def __init__(self, me):
        self.me = me

    def step(self, event):
        """Handle an input, and return the outputs."""
        match event:
            case Begin():
                self.slot, self.first = event.slot, self.me.hospitals.index(event.leader)
                self.absent = event.absent
                self.justified = []  # values that may be decided
                self.messages = {}  # (phase, view) to a list of (hospital, message)
                self.mine = set()  # what this hospital has said: phase and view
                self.high = self.locked = NOTHING  # the last quorum of prepare, of pre-commit
                self.decided = False
                return self.enter(0)
            case Justified(value=value):
                self.justified.append(value)
            case Receive(sender=sender, statement=message) if is_well_formed(message):
                self.take(sender, message)
            case TimerExpired(timer=view) if not self.decided and int(view) == self.view:
                return self.enter(self.view + 1)
            case Recall(statements=mine):  # statements signed before a crash
                for message in mine:
                    self.take(self.me.name, message)
                    self.mine.add((message.phase, message.round))
                    if message.phase == "commit":
                        self.locked = max(self.locked, (message.round, message.value))
                return self.enter(max((message.round for message in mine), default=0))
        return self.look()

    def leader(self, view):
        """The proposer of a view."""
        return self.me.hospitals[(self.first + view) % len(self.me.hospitals)]

    def enter(self, view):
        """Begin a view, and tell its leader what was prepared last."""
        self.view = view
        timer = SetTimer(self.slot, str(view), self.me.wait_us * 2 ** min(view, 10))
        return (timer, *self.say("new-view", self.high[1], self.high[0]), *self.look())

    def own_value(self):
        """A justified value; once all have had a turn, the empty block, which all can justify."""
        if self.view >= len(self.me.hospitals) and self.absent in self.justified:
            return self.absent
        return next(iter(self.justified), None)

    def take(self, sender, message):
        """Record a message. Both votes of a liar count: another's lock may rest on the second."""
        self.messages.setdefault((message.phase, message.round), []).append((sender, message))

    def proposal(self, view):
        """The first proposal of a view's leader, or None."""
        heard = self.messages.get(("proposal", view), ())
        return next((message for node, message in heard if node == self.leader(view)), None)

    def votes(self, phase, view, value):
        """The matching messages for a value, with their senders."""
        heard = dict.fromkeys(self.messages.get((phase, view), ()))
        return [(node, message) for node, message in heard if message.value == value]

    def quorum(self, phase, view, value):
        """Whether enough hospitals say this of a value."""
        return self.me.convinced(node for node, _ in self.votes(phase, view, value))

    def say(self, phase, value, *more):
        """Send a message once per view; a proposal carries its supporting votes."""
        if (phase, self.view) in self.mine:
            return ()
        self.mine.add((phase, self.view))
        message = Message(self.slot, phase, self.view, value, more)
        self.take(self.me.name, message)
        proof = self.votes("prepare", more[0], value) if more and more[0] >= 0 else ()
        return say(message, *proof, to=self.receivers(phase))

    def receivers(self, phase):
        """Who gets a message of this view; None for all."""

    def look(self):
        """Apply the rules until none applies."""
        outputs = []
        while not self.decided and (actions := self.on_votes() or self.on_leader()):
            outputs += actions
        return outputs

    def on_votes(self):
        """Go from phase to phase with each quorum, and decide at the last one."""
        for phase, view in sorted(self.messages):
            if phase not in ("prepare", "pre-commit", "commit"):
                continue
            votes = self.messages[phase, view]
            for value in {each.value: None for _, each in votes if each.value}:
                if not self.quorum(phase, view, value):
                    continue
                if phase == "commit":
                    self.decided = True
                    return (Externalize(self.slot, value),)
                if phase == "prepare":
                    self.high = max(self.high, (view, value))
                else:
                    self.locked = max(self.locked, (view, value))
                if view == self.view and (outputs := self.say(NEXT[phase], value)):
                    return (Persist(phase, self.votes(phase, view, value)), *outputs)
        return ()

    def on_leader(self):
        """Propose as the leader; agree to a proposal that is safe."""
        opened = [node for node, _ in self.messages.get(("new-view", self.view), ())]
        if self.leader(self.view) == self.me.name and self.me.convinced(opened):
            value = self.high[1] or self.own_value()
            if value is not None and (outputs := self.say("proposal", value, self.high[0])):
                return outputs
        match self.proposal(self.view):
            case Message(value=value, more=(int(since),)):
                # A quorum of votes shows that a correct hospital has justified the value.
                shown = 0 <= since < self.view and self.quorum("prepare", since, value)
                valid = shown or (since < 0 and value in self.justified)
                free = self.locked == NOTHING or value == self.locked[1] or since > self.locked[0]
                if valid and free:
                    return self.say("prepare", value)
        return ()


class Linear(Protocol):
    """Only the leader gets the votes. It sends each quorum of them to all."""

    def receivers(self, phase):
        """Who gets a message of this view; None for all."""
        return None if phase == "proposal" else self.leader(self.view)

    def on_votes(self):
        """As the leader, announce a new quorum before acting on it."""
        for phase in ("prepare", "pre-commit", "commit"):
            for view in sorted(view for each, view in self.messages if each == phase):
                mine = self.proposal(view) if self.leader(view) == self.me.name else None
                is_new = mine is not None and (f"{phase} quorum", view) not in self.mine
                if is_new and self.quorum(phase, view, mine.value):
                    self.mine.add((f"{phase} quorum", view))
                    message = Message(self.slot, f"{phase} quorum", view, mine.value)
                    return say(message, *self.votes(phase, view, mine.value))
        return super().on_votes()
