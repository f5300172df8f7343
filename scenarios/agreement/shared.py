"""What the payloads of a trial share: its slots' values, its sizes, and the checker outside."""

from tclearn.consensus.leaders import leader_of
from tclearn.consensus.quorums.sets import QuorumSets
from tclearn.consensus.statements import Statement
from tclearn.crypto.keys.identity import NodeId

from ..runtime.clock import Clock
from ..runtime.plan import Plan
from .checker import Checker
from .nodes import counted_sets, trust_of
from .trial import Trial
from .values import Faces, SlotValues, values_of
from .wire import Signed, statement_bytes

_KEPT_MAX = 10_000
"""Statements that are kept, and sizes of statements."""


class Shared:
    """One trial, as far as every host of it has the same."""

    def __init__(self, trial: Trial, plan: Plan, clock: Clock, checker: Checker) -> None:
        self.trial = trial
        self.plan = plan
        self.checker = checker
        self.faces = Faces(trial)
        crashes = any(config.crashes for config in plan.configs)
        self.helps = plan.repeats(last=True) or crashes or (trial.slots > 1 and bool(trial.faults))
        """Whether certificates are kept for those who may fall behind."""
        self.sets: QuorumSets = counted_sets(trial)
        """The quorum sets by which decisions count."""
        self.trust = trust_of(trial.quorum_sets)
        """The declared quorum sets, compiled."""
        self._clock = clock
        self._nodes = trial.hospitals
        self._values: dict[int, SlotValues] = {}
        self._leaders: dict[int, NodeId] = {}
        self._sizes: dict[tuple[int, Statement], int] = {}
        self._statements: dict[Statement, Statement] = {}
        self._given: Statement | None = None
        self._same: Statement

    @property
    def now_us(self) -> int:
        """The simulated time."""
        return self._clock.now_us

    def leader(self, slot: int) -> NodeId:
        """Who leads a slot."""
        found = self._leaders.get(slot)
        if found is None:
            found = self._leaders[slot] = leader_of(slot, self._nodes)
        return found

    def values(self, slot: int) -> SlotValues:
        """The values of a slot."""
        found = self._values.get(slot)
        if found is None:
            found = self._values[slot] = values_of(slot)
        return found

    def same(self, statement: Statement) -> Statement:
        """The first of all equal statements: others recognise it without comparing."""
        if statement is not self._given:  # what is recorded is broadcast next
            if len(self._statements) >= _KEPT_MAX:
                self._statements.clear()
            self._same = self._statements.setdefault(statement, statement)
            self._given = statement
        return self._same

    def bytes_of(self, *signed: Signed) -> int:
        """The bytes of some statements and their signatures."""
        return sum(self._bytes_of(*each) for each in signed)

    def _bytes_of(self, node: NodeId, statement: Statement) -> int:
        # Those who say the same under names of one length need the same space.
        key = (len(node), statement)
        found = self._sizes.get(key)
        if found is None:
            if len(self._sizes) >= _KEPT_MAX:
                self._sizes.clear()
            extra = self.trial.signature_bytes
            found = statement_bytes((node, statement), self.trust.digests[node], extra)
            self._sizes[key] = found
        return found
