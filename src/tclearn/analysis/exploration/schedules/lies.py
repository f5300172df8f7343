"""The statements that liars can sign, round by round, and the evidence that they send along.

Liars run no protocol. They sign with their own keys only, and may forward anything that an honest
hospital has signed. The lies of a custom protocol are variations of messages that it has sent.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from enum import Enum
from itertools import islice, product
from typing import Final, cast

from tclearn.consensus.proofs.forensics import Signed
from tclearn.consensus.protocols.scp.order import find_defect
from tclearn.consensus.quorums.bitsets import CompiledQuorumSets
from tclearn.consensus.statements import (
    NO_CANDIDATE,
    Ballot,
    Confirm,
    Externalized,
    Judging,
    Message,
    NewView,
    Nominate,
    OwnStatement,
    Prepare,
    PrePrepare,
    Proposal,
    ScpStatement,
    Statement,
    Verdict,
    ViewChange,
    ViewCommit,
    ViewPrepare,
    Vote,
    kind_of,
    values_of,
)
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.consensus_only.values import derive_proposal, reason_of

from ..system import value_digests

ROUND_MAX: Final = 8
"""The last round for which Byzantine messages are generated, before the network is timely."""
_VARIATIONS_MAX: Final = 64
"""The most variations of one message of a custom protocol, for one round and value."""
_ANY_QUORUM_SET: Final = Digest(bytes(32))
"""A placeholder for the quorum set's digest, which each liar replaces with its own on signing."""

Transcript = Callable[[int], Iterable[Signed]]
"""Returns the statements that honest hospitals have signed in a round."""


class Basis(Enum):
    """Which honest view changes a forged PBFT NEW-VIEW cites, ranked by their prepared view."""

    LOWEST = 0
    WITHOUT_LOWEST = 1
    WITHOUT_SECOND = 2
    ALL = 3
    TOO_FEW = 4
    WITHHELD = 5
    """The NEW-VIEW names every hospital, but forwards none of their view changes."""


@dataclass(frozen=True, slots=True)
class Lie:
    """A statement that every liar signs."""

    statement: Statement
    change: ViewChange | None = None
    """For a new view: the liars' own view change."""
    basis: Basis = Basis.LOWEST
    """For a new view: which of the honest hospitals' view changes it cites."""
    collects: frozenset[str] = frozenset()
    """For a custom protocol: the phases whose votes a leader collects and forwards with this
    statement."""


def collect_votes(lie: Lie, transcript: Transcript) -> list[Signed]:
    """The honest messages that a lying leader forwards with a lie."""
    if not lie.collects or not isinstance(lie.statement, OwnStatement):
        return []
    signed = transcript(lie.statement.round)
    return [
        (node, each)
        for node, each in signed
        if isinstance(each, OwnStatement) and each.phase in lie.collects
    ]


def proposals(slot: int) -> tuple[Proposal, Proposal]:
    """Return an honest leader's proposal, and a conflicting one for a Byzantine leader.

    The first decides value A if accepted, and otherwise B. The second decides C if accepted.
    """
    first, second, third = value_digests()
    honest = replace(derive_proposal(slot, 0), accepted=first, rejected=second)
    return honest, replace(derive_proposal(slot, 1), accepted=third)


class Lies:
    """The numbered catalogue of statements that Byzantine hospitals can sign in one slot."""

    def __init__(self, protocol: str, slot: int, samples: Sequence[Lie], round_max: int) -> None:
        """Prepare lies up to round `round_max`; after that, liars only copy honest statements."""
        self._round_max = round_max
        self._make = _BUILT_IN.get(protocol, self._variations)
        self._slot = slot
        self._samples = samples
        self._rounds: dict[int, Sequence[Lie]] = {}
        self._supporting: dict[tuple[int, Digest], dict[str, list[int]]] = {}

    def of_round(self, number: int) -> Sequence[Lie]:
        """Return all lies of a round; a move refers to a lie by its position here."""
        if number not in self._rounds:
            lies = (lie for value in value_digests() for lie in self._for_value(number, value))
            self._rounds[number] = tuple(dict.fromkeys(lies))
        return self._rounds[number]

    def supporting(self, number: int, value: Digest) -> dict[str, list[int]]:
        """Return the numbers of a round's lies that support a value, by kind and simplest first."""
        if (number, value) not in self._supporting:
            positions = {lie: position for position, lie in enumerate(self.of_round(number))}
            kinds = self._supporting[number, value] = {}
            for lie in dict.fromkeys(self._for_value(number, value)):
                judging = "judging " * isinstance(lie.statement, Judging)  # unlike any custom phase
                kinds.setdefault(judging + kind_of(lie.statement), []).append(positions[lie])
        return self._supporting[number, value]

    def _for_value(self, number: int, value: Digest) -> Iterator[Lie]:
        if number <= self._round_max:
            yield from self._make(self._slot, number, value)
        if number == 0:
            yield from _validation_lies(self._slot)

    def _variations(self, slot: int, number: int, value: Digest) -> Iterator[Lie]:
        """Adapt each sample message to this round and value.

        A small integer in a message may refer to an earlier round, so all such rounds are tried.
        """

        def options(atom: int | str | bytes) -> Iterable[int | str | bytes]:
            if isinstance(atom, int) and -1 <= atom <= ROUND_MAX:
                return range(min(atom, 0), max(number, 1) + 1)
            return (value,) if atom in value_digests() else (atom,)

        for lie in self._samples:
            sample = cast(OwnStatement, lie.statement)
            supported = None if sample.value is None else value
            for more in islice(product(*map(options, sample.more)), _VARIATIONS_MAX):
                varied = type(sample)(slot, sample.phase, number, supported, more)
                yield Lie(varied, collects=lie.collects)


def _validation_lies(slot: int) -> Iterator[Lie]:
    """Yield the lies about validation: both proposals, and verdicts for and against each."""
    for proposal in proposals(slot):
        yield Lie(proposal)
        for accept in (True, False):
            yield Lie(Verdict(slot, proposal.candidate, accept, reason_of(accept), ()))
    yield Lie(Verdict(slot, NO_CANDIDATE, False, reason_of(False), ()))


def _votes(slot: int, number: int, value: Digest) -> Iterator[Lie]:
    if number == 0:
        yield Lie(Vote(slot, value))


def _pbft(slot: int, view: int, value: Digest) -> Iterator[Lie]:
    if view:
        claims = ((None, None), *((earlier, value) for earlier in range(view)))
        changes = [ViewChange(slot, view, *claim) for claim in claims]
        yield from map(Lie, changes)
        for change, basis in product(changes, Basis):
            yield Lie(NewView(slot, view, value, ()), change, basis)
    for kind in (PrePrepare, ViewPrepare, ViewCommit):
        yield Lie(kind(slot, view, value))


def _scp(slot: int, counter: int, value: Digest) -> Iterator[Lie]:
    head, both = (slot, _ANY_QUORUM_SET), value_digests()[:2]
    if counter == 0:
        for votes in ((value,), tuple(sorted({value, *both}))):
            for accepted in ((value,), (), votes):
                yield Lie(Nominate(*head, votes, accepted))
        return
    ballot = Ballot(counter, value)
    earlier = [Ballot(number, each) for number in range(1, counter + 1) for each in both]
    ranges = ((1, counter), (counter, counter), (0, 0))
    pairs = [(ballot, each) for each in (None, *earlier)] + [(p, None) for p in (None, *earlier)]
    for (prepared, prime), (low, high) in product(pairs, ranges):
        statement = Prepare(*head, ballot, prepared, prime, low, high)
        if find_defect(statement) is None:
            yield Lie(statement)
    for low in (1, counter):
        yield Lie(Confirm(*head, ballot, counter, low, counter))
        yield Lie(Externalized(*head, Ballot(low, value), counter))


_BUILT_IN: Final[dict[str, Callable[[int, int, Digest], Iterator[Lie]]]] = {
    "majority": _votes,
    "authority": _votes,
    "pbft": _pbft,
    "scp": _scp,
}


@dataclass(frozen=True, slots=True)
class Liars:
    """The faulty hospitals of a run, which act together."""

    names: tuple[NodeId, ...]
    trust: CompiledQuorumSets

    def sign(self, statement: Statement) -> list[Signed]:
        """Return the statement once for each liar, signed by it."""
        if isinstance(statement, ScpStatement):
            claims = self.trust.digests
            return [(name, replace(statement, quorum_set=claims[name])) for name in self.names]
        return [(name, statement) for name in self.names]

    def tell(self, lie: Lie, receiver: NodeId, transcript: Transcript) -> list[Signed]:
        """Return the signed statements that deliver a lie: supporting evidence, then the lie."""
        statement = lie.statement
        if not isinstance(statement, NewView) or lie.change is None:
            votes = collect_votes(lie, transcript)
            alike = dict.fromkeys(e for _, e in votes if values_of(e) <= values_of(statement))
            votes += [each for vote in alike for each in self.sign(vote)]
            return self._evidence(statement, transcript) + votes + self.sign(statement)
        changes = self._select_view_changes(lie.basis, receiver, transcript(statement.view))
        changes += self.sign(lie.change)
        claims = dict.fromkeys(change for _, change in changes)
        proofs = [each for claim in claims for each in self._evidence(claim, transcript)]
        names = self.trust.nodes if lie.basis is Basis.WITHHELD else dict(changes)
        return proofs + changes + self.sign(replace(statement, changes=tuple(sorted(names))))

    def _evidence(self, statement: Statement, transcript: Transcript) -> list[Signed]:
        """The votes of the earlier round to which a statement refers."""
        match statement:
            case ViewChange(prepared_view=int(view), prepared_value=value) if value is not None:
                votes: list[Signed] = [
                    (node, each)
                    for node, each in transcript(view)
                    if isinstance(each, PrePrepare | NewView | ViewPrepare) and each.value == value
                ]
                return votes + self.sign(ViewPrepare(statement.slot, view, value))
            case Message(round=number, value=value, more=more):
                rounds = [earlier for earlier in range(number) if earlier in more]
                signed = [each for earlier in rounds for each in transcript(earlier)]
                votes = [each for each in signed if value in values_of(each[1])]
                copied = dict.fromkeys(vote for _, vote in votes)
                return votes + [each for vote in copied for each in self.sign(vote)]
            case _:
                return []

    def _select_view_changes(
        self, basis: Basis, receiver: NodeId, signed: Iterable[Signed]
    ) -> list[Signed]:
        """Select the honest view changes that a forged NEW-VIEW cites."""
        changes = [(node, each) for node, each in signed if isinstance(each, ViewChange)]
        changes.sort(
            key=lambda each: -1 if each[1].prepared_view is None else each[1].prepared_view
        )
        if basis in (Basis.ALL, Basis.WITHHELD):
            return [*changes] if basis is Basis.ALL else []
        if basis in (Basis.WITHOUT_LOWEST, Basis.WITHOUT_SECOND):
            del changes[basis.value - 1 : basis.value]
        needed = self.quorum_with([node for node, _ in changes], receiver)
        return [*changes[: needed - (basis is Basis.TOO_FEW)]]

    def quorum_with(self, others: Sequence[NodeId], receiver: NodeId) -> int:
        """Return how many of `others`, in order, complete the receiver's quorum with the liars.

        If all of them are not enough, that is their total number.
        """
        members = self.trust.members(self.names)
        for count, node in enumerate(others):
            if self.trust.convinces(receiver, members):
                return count
            members |= self.trust.bits[node]
        return len(others)
