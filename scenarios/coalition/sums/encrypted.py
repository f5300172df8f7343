"""One hospital's part in opening encrypted sums: it leads a round, or holds a share of the key."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from tclearn.consensus.messages import Propose
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.candidate import Candidate
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.norm import NormRule
from tclearn.ledger.format.seal import NodeSeal
from tclearn.ledger.storage.guards import ConflictError
from tclearn.ledger.storage.opened_sums import SumState

from ...errors import SimulationError
from ...runtime.instances import InstanceConfig
from ...runtime.payload import NO_COST, Cost, Effects, Post, Refused, Wait, Work
from ...scenario.faults import hospital_of
from ..learning.candidates import model_candidate
from ..state.incarnation import Incarnation
from ..state.proposing import proposed
from ..state.shared import Shared
from ..state.slot import OpenSlot
from ..wire.contribution import Contribution, sorted_by_author
from ..wire.joint_key import SumKeys, ciphertexts_of
from ..wire.sum_messages import PartialMessage, SumRequest
from .decryption import SumOpening, added_up, check_may_open, partial_of
from .kept_sum import forget_sum, read_sum, write_sum

UNOPENED: Final = "unopened"
"""How the keys begin under which the patience for parts of a sum ends."""


class SumExchange:
    """Asks for the opening of sums, and helps others to open theirs."""

    def __init__(self, config: InstanceConfig, node: NodeId, shared: Shared) -> None:
        self._config, self._node, self._shared = config, node, shared
        self._sum: SumOpening | None = None
        self._requests: list[SumRequest] = []
        self._last: set[NodeId] = set()

    def forget(self) -> None:
        """Lose a sum that is being opened, and who spoiled others: a crash."""
        self._sum, self._requests = None, []
        self._last.clear()

    def ask(self, open_slot: OpenSlot, mine: Incarnation, keys: SumKeys) -> Effects:
        """As the leader, ask holders of the key to open the sum of what was handed in.

        Where too few of them are there, there is no candidate.
        """
        parts = sorted_by_author(open_slot.updates)
        self._sum = SumOpening(_rule(mine), open_slot.slot, keys, parts)
        self._requests = []
        return self._ask_others(self._sum, open_slot, mine, keys)

    def go_on(self, open_slot: OpenSlot, mine: Incarnation, keys: SumKeys) -> Effects:
        """Ask again for the sum that this hospital asked for before a crash, if it did."""
        asked = _opened_sums(mine).asked
        if asked is None or asked[0] != open_slot.slot:
            return ()
        parts, tried = read_sum(asked[1], mine.replica.blobs)
        self._sum = found = SumOpening(_rule(mine), open_slot.slot, keys, parts, tried)
        self._requests = [self._request(found, number, mine) for number in range(len(tried))]
        return self._ask(found, open_slot, mine, keys)

    def lose_patience(
        self, key: str, open_slot: OpenSlot, mine: Incarnation, keys: SumKeys
    ) -> Effects:
        """Once the patience with the last holders is over, ask others, or the same ones again."""
        found = self._sum
        if found is None or found.slot != open_slot.slot or not found.missing:
            return ()
        if key != f"{UNOPENED}/{len(found.tried)}":
            return ()  # others were asked since
        self._last.update(found.missing)
        return self._ask_others(found, open_slot, mine, keys) or self._post(found)

    def handle(
        self, message: SumRequest | PartialMessage, open_slot: OpenSlot, mine: Incarnation
    ) -> Effects:
        """Open a part of a sum; or take one in, and with the last one propose what comes out.

        Raises:
            SignatureError: Something is not signed by its author.
            Violation: There is nothing to open, or a part is none.
        """
        if mine.sums is None:
            raise Violation("BAD_PAYLOAD", "no encrypted sum", "one")
        if isinstance(message, PartialMessage):
            return self._take(message, open_slot, mine, mine.sums)
        leader = open_slot.leader
        if message.author != leader:
            raise Violation("BAD_PAYLOAD", f"an encrypted sum of {leader}", message.author)
        interposer = self._config.interposer
        lies = interposer is not None and interposer.adds_wrongly(message.slot)
        part = self._part(message, mine, mine.sums, lies=lies)
        leaders = tuple(each for each in self._config.peers if hospital_of(each) == leader)
        return (Post(leaders, part, self._effort(message, mine)),)

    def _effort(self, request: SumRequest, mine: Incarnation) -> Cost:
        """What it takes to add up encrypted updates, and to give a part of the decryption."""
        costs, count = self._shared.rules.costs, ciphertexts_of(_rule(mine))
        needed_us = costs.decrypt_us(count) + costs.add_us(count * len(request.terms))
        return {Work.DECRYPT: needed_us, Work.SIGN: costs.sign_us}

    def _ask_others(
        self, found: SumOpening, open_slot: OpenSlot, mine: Incarnation, keys: SumKeys
    ) -> Effects:
        """Ask the next holders, if there are any; what is asked for is on the disk before."""
        if not found.ask_others(self._last):
            return ()
        state, blobs = _opened_sums(mine), mine.replica.blobs
        if state.asked is not None and state.asked[0] != found.slot:
            forget_sum(state.asked[1], blobs)
        state.ask(found.slot, write_sum(found.parts, found.tried, blobs))
        self._requests.append(self._request(found, len(found.tried) - 1, mine))
        return self._ask(found, open_slot, mine, keys)

    def _request(self, found: SumOpening, attempt: int, mine: Incarnation) -> SumRequest:
        """What the holders of an attempt are asked, signed."""
        who = found.tried[attempt]
        asked = SumRequest(found.slot, self._node, attempt, who, found.terms, b"")
        return replace(asked, signature=mine.signer.sign_request(asked, found.sum.name))

    def _ask(
        self, found: SumOpening, open_slot: OpenSlot, mine: Incarnation, keys: SumKeys
    ) -> Effects:
        """Ask the holders of the last attempt; this hospital gives its own part at once."""
        request = self._requests[-1]
        taken: Effects = ()
        cost = NO_COST
        if self._node in request.responders:
            try:
                part = self._part(request, mine, keys)
            except Violation as error:  # no other honest holder would open it either
                self._sum = None
                return (Refused(self._node, str(error)),)
            taken, cost = self._take(part, open_slot, mine, keys), self._effort(request, mine)
        return (*self._post(found, cost), *taken)

    def _post(self, found: SumOpening, cost: Cost = NO_COST) -> Effects:
        """Ask those whose part is missing; a hospital that was down gives the same one again."""
        missing, request = found.missing, self._requests[-1]
        if not missing:
            return ()
        asked = tuple(each for each in self._config.peers if hospital_of(each) in missing)
        patience_us = self._shared.rules.proposal_timeout_us // 4
        key = f"{UNOPENED}/{len(found.tried)}"
        return Post(asked, request, cost), Wait(patience_us, key, found.slot)

    def _take(
        self, part: PartialMessage, open_slot: OpenSlot, mine: Incarnation, keys: SumKeys
    ) -> Effects:
        """Take in a part; propose what comes out, or ask others where that is not what was proven.

        Raises:
            SignatureError: It is not signed by its author.
            Violation: It is none.
        """
        found = self._sum
        if found is None or found.slot != open_slot.slot or part.attempt >= len(self._requests):
            return ()
        state, request = mine.replica.state, self._requests[part.attempt]
        self._shared.verifier.check_part(part, request, found.sum.name, state.members)
        try:
            total = found.take(part.attempt, part.author, part.partial)
        except Violation as error:
            if error.code != "BAD_TOTAL":
                raise
            again = self._ask_others(found, open_slot, mine, keys)
            if not again:
                self._suspect(found)
            return (Refused(self._node, str(error)), *again)
        if total is None:
            return ()
        self._sum = None
        self._suspect(found)
        made = mine.learner.opened(mine.replica.model, total, len(found.parts))
        parts = (found.parts, total)
        return (proposed_mean(open_slot, mine, self._shared, self._node, made, *parts),)

    def _suspect(self, found: SumOpening) -> None:
        """Ask last from now on who seems to spoil sums, and tell whoever watches."""
        self._last.update(found.spoilers)
        if found.spoilers and not found.may_be_false:
            self._shared.observer.suspected(self._config.instance, found.spoilers)

    def _part(
        self, request: SumRequest, mine: Incarnation, keys: SumKeys, *, lies: bool = False
    ) -> PartialMessage:
        """This hospital's part of the opening of a sum that it has added up itself.

        What it opens is on its disk before, so that it never opens another sum in the slot.

        Raises:
            SignatureError: Somebody did not sign what stands there under its name.
            Violation: It does not open this sum.
        """
        state, found = mine.replica.state, added_up(_rule(mine), request.terms)
        self._shared.verifier.check_request(request, found.name, found.payloads, state)
        check_may_open(request, state, keys)
        partial = partial_of(_rule(mine), request, found, keys)
        if lies:
            partial = bytes(len(partial))
        try:
            _opened_sums(mine).open(request.slot, found.name)
        except ConflictError:
            raise Violation("BAD_PAYLOAD", "one sum to open in a slot", "another") from None
        signature = mine.signer.sign_part(request, found.name, partial)
        if signature is None:
            raise Violation("BAD_PAYLOAD", "the holders that were named before", "others")
        return PartialMessage(request.slot, self._node, request.attempt, partial, signature)


def proposed_mean(
    open_slot: OpenSlot,
    mine: Incarnation,
    shared: Shared,
    node: NodeId,
    made: Candidate,
    parts: Sequence[Contribution],
    total: bytes,
) -> Propose:
    """Put to the vote what some contributions make.

    Args:
        open_slot: The slot.
        mine: What the leader works with.
        shared: What all hospitals share.
        node: The leader.
        made: The model.
        parts: The contributions, sorted by author.
        total: What opens the sum of their commitments; empty where nothing is proven.
    """
    state, entries = mine.replica.state, tuple(part.entry for part in parts)
    candidate = model_candidate(made, state.model.tensors, shared.rules.scheme, entries, total)
    seals = tuple(NodeSeal(part.entry.author, part.signature) for part in parts)
    files = (made.file, seals, tuple(part.proof for part in parts if part.proof), total)
    return proposed(open_slot, state, shared.now(), node, candidate, *files)


def _rule(mine: Incarnation) -> NormRule:
    rule = mine.replica.state.genesis.norm
    if rule is None:
        raise SimulationError("expected encrypted updates to be proven")
    return rule


def _opened_sums(mine: Incarnation) -> SumState:
    if mine.opened_sums is None:
        raise SimulationError("expected a hospital that opens encrypted sums")
    return mine.opened_sums
