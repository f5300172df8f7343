"""Read-only operation while a hospital cannot reach a quorum.

A hospital whose slot takes too long probes its peers. If those that answer contain none of its
quorums, it starts no training and makes no requests until they do. It still serves its ledger and a
model, and still votes: safety never depends on this failure detector.
"""

from collections.abc import Callable
from dataclasses import dataclass

from tclearn.config.faults import hospital_of
from tclearn.consensus.quorums.sets import greatest_quorum
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.wire import Checks, Disclosure, Purpose, WireMessage

from ...engine.payload import Effects, Post, Wait
from ..state.incarnation import Incarnation
from ..wire.handlers import handles


@dataclass(frozen=True, slots=True)
class Ping(WireMessage):
    """A probe, or the answer to one."""

    is_answer: bool = False
    """Whether this ping answers a probe."""

    slot = None
    size_bytes = 16
    purpose = Purpose.CATCH_UP
    discloses = Disclosure.NOTHING

    def checks(self, height: int) -> Checks:
        """No checks, because a ping is not signed."""
        return Checks()


class Reachability:
    """The failure detector of one hospital; idle without `protocol.read_only_after`."""

    TIMER = "probe"

    def __init__(
        self,
        incarnation: Incarnation,
        served_height: Callable[[], int],
        resume: Callable[[], Effects],
    ) -> None:
        """Set up the detector with two callbacks.

        `served_height` tells which model to serve, and `resume` starts the deferred work.
        """
        self.read_only = False
        """Whether the last probe found no quorum."""
        self._incarnation = incarnation
        self._served_height = served_height
        self._resume = resume
        self._interval_us = incarnation.shared.scenario.protocol.read_only_after_us
        self._has_probed = False
        """Whether a probe was sent in the open slot; only then does silence count."""
        self._responders: set[NodeId] = set()
        """This hospital, and those that have answered since the last probe."""

    def open(self) -> Effects:
        """Start watching a new slot; a read-only hospital probes its peers at once.

        A new block proves no quorum, because a single peer may have passed it on.
        """
        self._has_probed = False
        return self._probe() if self.read_only else self._wait()

    def due(self) -> Effects:
        """Evaluate the last probe, and send the next."""
        if self._has_probed and not self._has_quorum() and not self.read_only:
            self.read_only = True
            self._incarnation.note(
                "read-only", reachable=len(self._responders), serves=self._served_height()
            )
        return self._probe()

    def close(self) -> None:
        """Leave read-only operation, if the hospital is in it."""
        if self.read_only:
            self._incarnation.note("read-write", height=self._incarnation.replica.state.height)
        self.read_only = False

    def _probe(self) -> Effects:
        self._has_probed = True
        self._responders = {self._incarnation.node}
        return (Post(self._incarnation.config.peers, Ping()), *self._wait())

    def _wait(self) -> Effects:
        if self._interval_us is None:
            return ()
        open_slot = self._incarnation.replica.state.height + 1  # the timer ends with its decision
        return (Wait(self._interval_us, self.TIMER, open_slot),)

    @handles(Ping)
    def _receive(self, sender: str, ping: Ping) -> Effects:
        if not ping.is_answer:
            return (Post((sender,), Ping(is_answer=True)),)
        self._responders.add(NodeId(hospital_of(sender)))
        if not self.read_only or not self._has_quorum():
            return ()
        self.close()
        return self._resume()

    def _has_quorum(self) -> bool:
        quorum_sets = self._incarnation.replica.state.members.quorum_sets
        return self._incarnation.node in greatest_quorum(self._responders, quorum_sets)
