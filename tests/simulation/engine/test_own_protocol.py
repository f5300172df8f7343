"""A user's protocol: its two conventions, what it is told, how its state is taken and set back."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from tclearn.config.schema.sections import BuiltIn
from tclearn.config.user_code.plugins import PluginError
from tclearn.consensus.messages import (
    Accuse,
    Broadcast,
    Externalize,
    Recall,
    Record,
    Reject,
    SetTimer,
    TimerExpired,
)
from tclearn.consensus.proofs.forensics import contradiction
from tclearn.consensus.statements import Growing, Message, Vote
from tclearn.simulation.engine.protocols import BUILT_IN, protocol_kind
from tests.support.own_code import (
    EXAMPLES,
    H1,
    H2,
    H3,
    H4,
    IMPORTS,
    A,
    B,
    allowed,
    commit,
    given,
    heard,
    machine,
    may,
    opened,
    written,
)

VOTE, TENDERMINT = (str(EXAMPLES / name) for name in ("vote.py", "tendermint.py"))


@pytest.fixture(autouse=True)
def _allowed() -> Iterator[None]:
    with allowed():
        yield


def stepping(folder: Path, *lines: str) -> str:
    """A protocol that does this where it may decide a value, and nothing else."""
    body = "\n".join(f"            {line}" for line in lines)
    text = f"""{IMPORTS}
class Protocol:
    def __init__(self, me):
        self.me = me

    def step(self, event):
        if isinstance(event, Justified):
{body}
"""
    return written(folder, "mine.py", text)


def test_the_built_in_protocols_are_the_table() -> None:
    assert set(BUILT_IN) == set(BuiltIn.__args__)  # type: ignore[attr-defined]  # of a Literal


def test_what_enough_commit_to_is_decided_and_said_once() -> None:
    node = machine(VOTE)
    assert given(node, opened(), may(A)) == (Record(commit(A)), Broadcast(commit(A)))
    assert given(node, heard(H2, commit(A)), heard(H2, commit(A))) == ()
    assert given(node, heard(H3, commit(A))) == (Externalize(1, A),)


def test_who_says_two_messages_of_a_phase_is_accused_without_the_users_help() -> None:
    node = machine(VOTE)
    given(node, opened(), heard(H2, commit(A)))
    assert given(node, heard(H2, commit(B))) == (Accuse(H2, commit(A), commit(B)),)
    assert given(node, heard(H3, commit(A)), heard(H3, commit(A, 1))) == ()


@pytest.mark.parametrize(
    "strange", [Vote(1, A), Message(2, "commit", 0, A)], ids=["another protocol", "another slot"]
)
def test_what_is_no_message_of_the_slot_never_reaches_the_user(strange: Vote | Message) -> None:
    (output,) = given(machine(VOTE), opened(), heard(H2, strange))
    assert isinstance(output, Reject)


BREACHES = [
    (
        ["say(Message(1, 'prevote', 0, event.value))",
         "return say(Message(1, 'vote', 0, None)) + say(Message(1, 'vote', 0, event.value))"],
        "mine.py:10: says two messages in round 0 of slot 1, each a vote; a correct hospital sends",
    ),
    (["return say(Message(2, 'vote', 0))"], "mine.py:9: expected a message of the open slot, 1"),
    (["return say(Message(1, 'vote', -1))"], "mine.py:9: expected an integer of 0 to "),
    (["return say(Message(1, 'vote', 0, 'A'))"], "mine.py:9: expected 32 bytes as value, found"),
    (
        ["return say(Message(1, 'commit', 0, event.value, (3,)))"],
        "mine.py:9: a message of the phase 'commit' says a value and nothing more",
    ),
    (
        ["return [Externalize(1, event.value)]"],
        "mine.py:9: decides what neither it nor a quorum in one round has said",
    ),
    (["return SetTimer(1, 'late', 0.5)"], "mine.py:9: expected a timer of whole microseconds"),
    (["return Persist('x' * 64, [])"], "mine.py:3: expected a name of 1 to 63"),
    (["return Persist('lock', 3)"], "mine.py:3: expected received"),
    (["return Persist('lock', [('x', Message(1, 'vote', 0))])"], "mine.py:3: expected received ("),
    (["return 'commit'"], "mine.py:3: expected what 'tclearn.protocols' has for 'step'"),
    (["return self.me.nane"], "mine.py:9: AttributeError: 'Me' object has no attribute 'nane'"),
]  # fmt: skip


@pytest.mark.parametrize(("lines", "sentence"), BREACHES, ids=[each for _, each in BREACHES])
def test_a_breach_is_an_error_of_the_file_with_its_line(
    lines: list[str], sentence: str, tmp_path: Path
) -> None:
    node = machine(stepping(tmp_path, *lines))
    given(node, opened())
    with pytest.raises(PluginError) as caught:
        given(node, may(A))
    assert str(caught.value).startswith(sentence)
    assert str(caught.value).endswith(f", at {H1}, given Justified")


@pytest.mark.parametrize(("example", "phase"), [("tendermint", "prevote"), ("hotstuff", "prepare")])
def test_an_example_persists_the_quorum_behind_its_next_vote(example: str, phase: str) -> None:
    node = machine(str(EXAMPLES / f"{example}.py"))
    vote = Message(1, phase, 0, A)
    given(node, opened(H2), may(A), heard(H2, Message(1, "proposal", 0, A, (-1,))), heard(H2, vote))
    persisted, recorded, _ = given(node, heard(H3, vote))
    assert set(persisted.statements) == {(H1, vote), (H2, vote), (H3, vote)}
    assert isinstance(recorded, Record)


def test_a_message_said_again_is_only_sent_again(tmp_path: Path) -> None:
    node = machine(
        stepping(tmp_path, "return say(Message(1, 'vote', 0)) + say(Message(1, 'vote', 0))")
    )
    said = Message(1, "vote", 0)
    assert given(node, opened(), may(A)) == (Record(said), Broadcast(said), Broadcast(said))


def test_after_a_crash_what_was_signed_is_sent_again_and_binds() -> None:
    node = machine(TENDERMINT)
    signed = (Message(1, "prevote", 0, A), commit(A))
    given(node, opened(H2))
    outputs = given(node, Recall(signed))
    assert outputs[:2] == tuple(map(Broadcast, signed))
    assert {each.statement for each in outputs if isinstance(each, Broadcast)} == {*signed}
    later = Message(1, "proposal", 1, B, (-1,))
    given(node, may(A), may(B), *(heard(each, Message(1, "prevote", 1, B)) for each in (H2, H4)))
    prevotes = [
        each.statement
        for each in given(node, heard(H3, later))
        if isinstance(each, Record) and each.statement.slot == 1
    ]
    assert prevotes == [Message(1, "prevote", 1, None)], "it is locked on A"


def test_names_of_timers_that_judging_has_as_well_are_the_users_too(tmp_path: Path) -> None:
    text = f"""{IMPORTS}
class Protocol:
    def __init__(self, me): self.rung = []
    def step(self, event):
        match event:
            case Begin(): return [SetTimer(1, "proposal", 5), SetTimer(1, "mine", 5)]
            case TimerExpired(timer=timer): return say(Message(1, timer, 0))
"""
    node = machine(written(tmp_path, "mine.py", text))
    timers = [each.timer for each in given(node, opened()) if isinstance(each, SetTimer)]
    assert "proposal" not in timers
    said = [
        each.statement
        for each in given(node, *(TimerExpired(1, timer) for timer in timers))
        if isinstance(each, Record)
    ]
    assert said == [Message(1, "proposal", 0), Message(1, "mine", 0)]


GROWING = f"""{IMPORTS}
class Protocol:
    def __init__(self, me):
        self.heard = []
    def step(self, event):
        match event:
            case Receive(sender=sender):
                self.heard.append(sender)
                return say(Growing(1, "echo", 0, None, tuple(self.heard)))

class Ruled(Protocol):
    @staticmethod
    def contradicts(first, second):
        short, long = sorted((first.more, second.more), key=len)
        return long[: len(short)] != short

class Broken(Ruled):
    def step(self, event):
        if isinstance(event, Receive):
            return say(Growing(1, "echo", 0, None, (event.sender,)))
"""


def test_what_grows_convicts_by_the_protocols_own_rule_alone(tmp_path: Path) -> None:
    file = written(tmp_path, "mine.py", GROWING)
    first, longer, other = (
        Growing(1, "echo", 0, None, heard_) for heard_ in ((H1,), (H1, H2), (H2,))
    )
    assert contradiction(first, other) is None
    for name, expected in (("Protocol", 0), ("Ruled", 1)):
        node = machine(f"{file}:{name}")
        outputs = given(node, opened(), *(heard(H4, each) for each in (first, longer, other)))
        assert sum(isinstance(each, Accuse) for each in outputs) == expected
        rule = protocol_kind(f"{file}:{name}").contradicts
        assert bool(rule(first, other)) is bool(expected)
        assert rule(first, longer) is None
    node = machine(f"{file}:Broken")
    given(node, opened(), heard(H2, first))
    with pytest.raises(PluginError, match=r"^mine.py:21: says two messages of slot 1 that the pro"):
        given(node, heard(H3, first))


STATEFUL = f"""{IMPORTS}
from collections import defaultdict, deque
from dataclasses import dataclass

@dataclass
class Count:
    number: int = 0

class Protocol:
    def __init__(self, me):
        self.me = me
        self.counts = defaultdict(Count)
        self.last = deque(maxlen=2)
        self.alias = self.both = []
    def step(self, event):
        if isinstance(event, Receive):
            self.counts[event.sender].number += 1
            self.last.append(event.statement)
            self.alias.append(event.sender)
            said = tuple(count.number for count in self.counts.values())
            return say(Message(1, f"after {{len(self.both)}}", 0, None, said))
"""


def test_a_state_is_set_back_with_all_that_it_shares(tmp_path: Path) -> None:
    """Whatever a user keeps there: objects of its own, and two names of one list."""
    node = machine(written(tmp_path, "mine.py", STATEFUL))
    first, second = commit(A), commit(B, 1)
    given(node, opened(), heard(H2, first))
    stand = node.snapshot()
    once = given(node, heard(H2, second), heard(H3, first))
    for _ in range(2):
        node.restore(stand)
        assert node.snapshot() == stand
        assert given(node, heard(H2, second), heard(H3, first)) == once


def test_what_cannot_be_taken_is_said(tmp_path: Path) -> None:
    file = stepping(tmp_path, "self.later = lambda: 1")
    node = machine(file)
    given(node, opened(), may(A))
    with pytest.raises(PluginError, match=r"^mine.py:3: .*lambda.*, when its state was saved"):
        node.snapshot()
