"""Checks that each correct hospital keeps, and can present, the evidence for its votes."""

from collections import defaultdict

from tclearn.consensus.messages import Broadcast, Record
from tclearn.consensus.statements import Judging, NewView, ViewChange, ViewCommit, ViewPrepare
from tclearn.consensus.validity import ValidatingNode
from tclearn.simulation.engine.synchroniser import REPEAT


class InvariantCheck:
    """Follows the correct hospitals of a storm."""

    def __init__(self, hosts, *, loses_messages):
        self.breaches = set()
        self._hosts = hosts
        self._loses_messages = loses_messages
        self._justified = defaultdict(set)
        """By hospital and slot, the proposed values that were justified at its last vote."""
        self._votes = defaultdict(set)
        """By hospital and slot, its votes that a certificate of PBFT may need."""

    def stepped(self, instance, outputs):
        node = self._node_of(instance)
        for output in outputs:
            match output:
                case Record(statement) if not isinstance(statement, Judging):
                    slot = node._open
                    self._justified[instance, slot.slot] = slot.justified - {slot.absent}
                    if isinstance(statement, ViewPrepare | ViewCommit | NewView):
                        self._votes[instance, slot.slot].add(statement)
                case Broadcast(ViewChange(prepared_view=int()) as change, supporting):
                    signers = node._trust.members([instance, *(signer for signer, _ in supporting)])
                    if Record(change) in outputs and not node._trust.convinces(instance, signers):
                        self.breaches.add("claim-without-certificate")

    def traced(self, instance, event, words):
        host = self._hosts[instance]
        key = instance, host._driver.slot
        if event == "recover" and host._driver.open:
            if self._justified[key] - self._node_of(instance)._open.justified:
                self.breaches.add("forgotten-verdicts")
            if self._votes[key].difference(host.payload.current_statements()):
                self.breaches.add("forgotten-vote")
        # A fresh node may decide as it recalls, just before its host starts to retransmit.
        is_open = host._driver.open and not host._driver.fresh
        is_unrecorded = is_open and event in ("recover", "externalize")
        if is_unrecorded and self._loses_messages and not host.timers.runs(REPEAT):
            self.breaches.add("no-retransmission")
        if event == "refuse" and words["from"] in self._hosts and "TOO_MANY" in words["reason"]:
            self.breaches.add("correct-peer-refused")

    def _node_of(self, instance):
        node = self._hosts[instance]._driver._node.node
        return node if isinstance(node, ValidatingNode) else node._node
