"""One SCP node beside the one of stellar-core, in 400 random runs that the real one recorded.

The recording stands outside of the repository; its README says what its fields mean, and why some
steps differ on purpose. After a step the node has said and set what either of the two did.
"""

import gzip
import json
from collections import Counter
from collections.abc import Iterator
from typing import Any

import pytest

from tclearn.consensus.messages import (
    Begin,
    Broadcast,
    CancelTimer,
    Externalize,
    Input,
    Justified,
    Receive,
    SetTimer,
    TimerExpired,
)
from tclearn.consensus.protocols.scp import BALLOT_TIMER, NOMINATION_TIMER, ScpNode
from tclearn.consensus.quorums.bitsets import CompiledQuorumSets
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.consensus.statements import Ballot, Confirm, Externalized, Nominate, Prepare
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId
from tests.support.places import SHARED, needs

RUNS = SHARED / "vectors" / "stellar-scp" / "transcripts.jsonl.gz"
SLOT = 1
VALUES = {name: Digest(bytes([rank]) * 32) for rank, name in enumerate("ABCDEFG", start=1)}
NAMES = {value: name for name, value in VALUES.items()}
TIMERS = {"ballot": BALLOT_TIMER, "nomination": NOMINATION_TIMER}

Said = dict[str, Any]


def quorum_set(made: Said) -> QuorumSet:
    inner = tuple(sorted(map(quorum_set, made.get("inner", ())), key=repr))
    return QuorumSet(made["threshold"], tuple(map(NodeId, made["validators"])), inner)


def read(said: Said, claim: Digest) -> Any:
    """A statement from the notation of the paper."""

    def ballot(name: str) -> Any:
        return said[name] and Ballot(said[name][0], VALUES[said[name][1]])

    match said["type"]:
        case "NOMINATE":
            return Nominate(SLOT, claim, *(tuple(VALUES[x] for x in said[name]) for name in "XY"))
        case "PREPARE":
            ballots = ballot("b"), ballot("p"), ballot("p'")
            return Prepare(SLOT, claim, *ballots, said["c.n"], said["h.n"])
        case "CONFIRM":
            return Confirm(SLOT, claim, ballot("b"), said["p.n"], said["c.n"], said["h.n"])
    return Externalized(SLOT, claim, ballot("c"), said["h.n"])


class Play:
    """A node in one run."""

    def __init__(self, run: Said) -> None:
        trust = CompiledQuorumSets(
            {NodeId(name): quorum_set(each) for name, each in run["sets"].items()}
        )
        self.me, self.claims = NodeId(run["node"]), trust.digests
        self.only_ballots = run["kind"] == "ballots"
        self.chosen: Digest | None = None
        self.named: tuple[Digest, ...] = ()
        self.node = ScpNode(self.me, trust, combine=lambda named: self.chosen or max(named))
        self.node.step(
            Begin(SLOT, self.me, Digest(bytes(32)), Digest(bytes.fromhex(run["previous"])))
        )

    def events(self, given: Said) -> Iterator[Input]:
        if "from" in given:
            sender = NodeId(given["from"])
            yield Receive(sender, read(given["statement"], self.claims[sender]))
        elif "expires" in given:
            yield TimerExpired(SLOT, TIMERS[given["expires"]])
        elif "nominate" in given:
            own = VALUES[given["nominate"]]
            for value in (own, *VALUES.values()):
                yield Justified(SLOT, value)
        else:
            yield from self.combined(VALUES[given["ballot"]])

    def combined(self, value: Digest) -> Iterator[Input]:
        """All others nominate and accept what was named so far; then the ballot's timer ends."""
        slot: Any = self.node._open
        started = slot.balloting.b is not None
        self.chosen = value
        if value not in self.named:
            self.named = tuple(sorted((*self.named, value)))
            for sender in self.claims.keys() - {self.me}:
                yield Receive(sender, Nominate(SLOT, self.claims[sender], self.named, self.named))
        if started:
            yield TimerExpired(SLOT, BALLOT_TIMER)

    def step(self, given: Said) -> Said:
        """What the node does, as the recording has it."""
        said: list[Any] = []
        timers: dict[str, int | None] = {}
        found: Said = {}
        kinds = {name: kind for kind, name in TIMERS.items()}
        for event in self.events(given):
            for output in self.node.step(event):
                match output:
                    case Broadcast(statement=statement):
                        if not (self.only_ballots and isinstance(statement, Nominate)):
                            said.append(statement)
                    case SetTimer(timer=timer, delay_us=delay_us):
                        timers[kinds[timer]] = delay_us // 1000
                    case CancelTimer(timer=timer):
                        timers[kinds[timer]] = None
                    case Externalize(value=value):
                        found["decides"] = NAMES[value]
        if "nominate" in given or given.get("expires") == "nomination":
            slot: Any = self.node._open
            found["leaders"] = sorted(slot.nomination.leaders)
        if said:
            found["says"] = sorted(said, key=repr)
        if timers:
            found["timers"] = timers
        return found

    def recorded(self, out: Said) -> Said:
        """The same from the recording: the order of what is said in a step has no meaning."""
        if "says" not in out:
            return out
        said = (read(each, self.claims[self.me]) for each in out["says"])
        return out | {"says": sorted(said, key=repr)}


DIFFERENCES = {"p'": 24, "p": 34, "timer": 10}
"""In how many steps the node does something else on purpose, by the reason."""


@pytest.mark.slow
@needs(RUNS)
def test_a_node_does_what_that_of_stellar_core_did() -> None:
    agreeing, differing = 0, Counter[str]()
    with gzip.open(RUNS, "rt", encoding="utf-8") as lines:
        for line in lines:
            run = json.loads(line)
            play = Play(run)
            for number, step in enumerate(run["steps"]):
                done, differs = play.step(step["in"]), step.get("differs")
                if done == play.recorded(step["out"]):
                    agreeing += 1
                else:
                    where = f"{run['id']}, step {number}: {step}"
                    assert differs, where
                    assert done == play.recorded(differs["out"]), where
                    differing[differs["why"]] += 1
    assert (agreeing, differing) == (10_463, DIFFERENCES)
