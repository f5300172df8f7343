"""Invariants, checked outside the hospitals at every event: held, violated or undecided.

| invariant | held when |
|---|---|
| agreement | no two honest hospitals decide or record different blocks at one height |
| validity | every outcome is one that some honest hospital voted for and itself judged so |
| chain | every honest replica is one unbroken chain |
| termination | every correct hospital with a quorum of correct ones reaches the end in time |
| containment | no accepted model contains a poisoned update, unless a rule gave it no weight |
| accountability | no honest hospital is convicted, or quarantined or suspended without cause |
| learning | few rounds in a row are lost: see `lost_rounds` |

Where updates are hidden, `simulation.coalition.monitor.secrecy` judges two more. Where hospitals
make requests, `simulation.coalition.monitor.requests` judges one.

Here "honest" has its meaning from the theory of consensus, for which the manual says non-Byzantine.
Such a hospital follows the protocol: it may stop, be cut off or learn from poisoned data. A
correct one also runs to the end; a blameless one is honest and poisons nothing. There is cause to
quarantine it where enough other blameless ones refused each candidate that counts, and it had put
each forward itself: its data differ from theirs. There is cause to suspend it where an honest
reviewer fails its data, and no missing score could change the result. The checker keeps its own
copy of everything it judges by.

A quarantine for updates that the anomaly filter rejected has cause only if most updates of those
rounds were honest.
"""

from collections.abc import Mapping, Set
from contextlib import suppress
from typing import TypeAlias

from tclearn.config.faults import hospital_of
from tclearn.consensus.quorums.sets import is_v_blocking
from tclearn.consensus.statements import Growing, Proposal, Statement, Verdict, values_of
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId, natural_sort_key
from tclearn.formatting.humanize import abbreviate_names, plural
from tclearn.ledger import chain
from tclearn.ledger.errors import Violation
from tclearn.ledger.evidence.verify import Conviction, Evidence, ForkEvidence, check_evidence
from tclearn.ledger.format.block import Block, RecordType, core_hash
from tclearn.ledger.format.body import candidate_digest
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.format.notice import Action, MembershipNotice, QualityNotice
from tclearn.ledger.reputation import refusal_score_name
from tclearn.ledger.rule_notes import WeightsOf
from tclearn.ledger.state import ChainState

from ...engine.findings import CONDITIONAL, NOBODY, Invariant, InvariantFinding, Status
from ...engine.trace import short
from ..accounts import Disagreement
from ..learning.attacks.poisoning import Poisoning
from .decisions import Decisions

_VOTED_ONCE = " (majority has no second vote, so a split vote is never resolved)"
"""The note on a halt of the `majority` protocol, which does not promise termination (ADR 0003)."""

_NAMES_MAX = 6

_FORGET_EVERY = 32
"""Blocks between two clean-ups, which keep the memory of a long run flat."""

_JUDGED = tuple(invariant for invariant in Invariant if invariant not in CONDITIONAL)
"""The invariants that are checked in every run."""

_HELD: Mapping[Invariant, str] = {
    Invariant.AGREEMENT: "no two honest hospitals recorded different blocks at one height",
    Invariant.VALIDITY: "every outcome is backed by the verdict of a non-Byzantine hospital",
    Invariant.CHAIN: "every honest replica is one unbroken chain",
    Invariant.CONTAINMENT: "no poisoned update is part of an accepted model",
    Invariant.ACCOUNTABILITY: "no evidence incriminates an honest hospital",
}

_Recorded: TypeAlias = tuple[Digest, str, Block]
"""The core hash of a block, the instance that recorded it, and the block."""
_Judgement: TypeAlias = tuple[int, Digest, bool]
"""The slot and the candidate of a verdict, and whether it accepts."""


class InvariantChecker:
    """Checks a run's invariants at each event, and reports them in `findings` at the end."""

    def __init__(
        self,
        genesis: Block,
        honest: Set[str],
        correct: Set[str],
        poisonings: Mapping[NodeId, tuple[Poisoning, ...]],
        without_quorum: Set[str] = frozenset(),
        *,
        weights_of: WeightsOf = lambda _: {},
    ) -> None:
        """Watch from the genesis block on.

        `honest` instances follow the protocol; `correct` ones also run to the end, and no fault can
        stop them. The instances `without_quorum` would be correct, but depend on faulty ones. These
        two sets change with the members and their trust.
        """
        self._honest = honest
        self._correct = correct
        self._without_quorum = without_quorum
        self._poisonings = poisonings
        self._weights_of = weights_of
        self._blameless = {NodeId(hospital_of(name)) for name in honest} - poisonings.keys()
        """The honest hospitals that poison nothing; a corruption removes one for good."""
        self._externalized: dict[int, tuple[Digest, str]] = {}
        """By slot, the first value that an honest instance decided or recorded, and who did so."""
        self._decisions = Decisions()
        first = self._start = chain.start(genesis, core_hash(genesis.core))
        self._chains: dict[str, ChainState] = dict.fromkeys(sorted(honest), first)
        """The chain of each instance that began as honest; it stops growing at a corruption."""
        self.genesis = genesis
        """The first block of every replica."""
        # With heterogeneous quorum sets, a missed vote may be the cause as well as a split one.
        has_common_set = len(set(first.members.digests.values())) == 1
        once = first.genesis.protocol == "majority" and has_common_set
        self._halt_remark = _VOTED_ONCE if once else ""
        self.convicted: set[NodeId] = set()
        """The hospitals that evidence has convicted so far."""
        self.excluded: set[NodeId] = set()
        """The hospitals whose statements conflict by the rule of a custom protocol, which the
        ledger does not accept as evidence."""
        self._has_growing_messages = False
        """Whether an honest instance has signed a `Growing` message. Such a message of a custom
        protocol may be replaced by a later version, so two of them are not evidence of
        equivocation."""
        self.quarantined_honest: set[NodeId] = set()
        """Blameless hospitals that were quarantined, with cause or without."""
        self._recorded: dict[int, _Recorded] = {}
        """By height, the first block that an honest instance recorded. A block that counts towards
        a quarantine is kept, as are the refusals of its slot."""
        self._judged: set[_Judgement] = set()
        """The verdicts of honest instances, until `_forget_settled` drops their slots."""
        self._voted: set[tuple[int, Digest]] = set()
        """The slot and value of each honest vote, until `_forget_settled` drops the slot."""
        self._refused_by: dict[tuple[int, Digest], set[NodeId]] = {}
        """By slot and candidate, the honest hospitals that rejected it."""
        self._refused_updates: dict[tuple[int, str], set[NodeId]] = {}
        """By slot and name of a score, the honest hospitals whose verdicts have that score. Under
        an author's `refusal_score_name`, they are those that refused its update."""
        self._violations: dict[Invariant, InvariantFinding] = {}
        """The first violation of each invariant."""

    @property
    def honest(self) -> Set[str]:
        """The honest instances that no adversary has corrupted."""
        return self._honest

    def corrupted(self, hospital: NodeId) -> None:
        """Exempt a hospital that an adversary has corrupted; its signatures stay on the ledger."""
        self._honest = {instance for instance in self._honest if hospital_of(instance) != hospital}
        self._blameless.discard(hospital)

    def note_statement(self, instance: str, statement: Statement) -> None:
        """Note an honest hospital's own verdict or vote."""
        if instance not in self._honest:
            return
        match statement:
            case Verdict():
                self._judged.add((statement.slot, statement.candidate, statement.accept))
                for name, _ in statement.scores:
                    refused_update = (statement.slot, name)
                    refusers = self._refused_updates.setdefault(refused_update, set())
                    refusers.add(NodeId(hospital_of(instance)))
                if not statement.accept:
                    refused = (statement.slot, statement.candidate)
                    self._refused_by.setdefault(refused, set()).add(NodeId(hospital_of(instance)))
            case Proposal():
                pass  # says what is to be judged, and nothing about it
            case _:
                self._has_growing_messages = self._has_growing_messages or isinstance(
                    statement, Growing
                )
                self._voted.update((statement.slot, value) for value in values_of(statement))

    def externalized(self, instance: str, slot: int, value: Digest, time_us: int) -> None:
        """Check a node's decision, which its hospital may not yet be able to record."""
        if instance not in self._honest:
            return
        self._decisions.add(instance, slot, value, is_recorded=False)
        self._check_value(slot, value, f"{instance} decided", time_us)

    def appended(self, instance: str, block: Block, time_us: int) -> None:
        """Check a block that a hospital appended to its replica."""
        if instance not in self._honest:
            return
        self._check_agreement(instance, block, time_us)
        self._check_quarantine(instance, block, time_us)
        self._check_suspension(instance, block, time_us)
        self._check_containment(instance, block, time_us)
        self._check_chain(instance, block, time_us)
        self._check_validity(block, time_us)
        height = block.core.height
        if height % _FORGET_EVERY == 0 and all(
            state.height >= height for state in self._chains.values()
        ):
            self._forget_settled()

    def accused(self, instance: str, evidence: Evidence, time_us: int) -> Conviction | None:
        """Check a hospital's evidence; None if it proves nothing."""
        try:
            return self._convict(evidence, time_us)
        except Violation as violation:
            if instance in self._honest:
                reason = f"a hospital accused another with invalid evidence: {violation}"
                self._violate(Invariant.ACCOUNTABILITY, reason, time_us)
            return None

    def findings(
        self, learning: InvariantFinding, *, still_running: bool, why: str = "the run ended early;"
    ) -> Mapping[Invariant, InvariantFinding]:
        """The status of every invariant at the end of the run.

        Without a correct hospital, every invariant that is not violated is undecided.
        `learning` is the verdict on the rounds of the scored branch.
        `still_running` says whether events remained, and `why` is the reason for stopping then.
        """
        if not self._correct & self._honest:
            return {invariant: self._violations.get(invariant, NOBODY) for invariant in _JUDGED}
        findings = {
            invariant: self._violations.get(invariant, InvariantFinding(Status.HELD, reason))
            for invariant, reason in _HELD.items()
        }
        findings[Invariant.LEARNING] = learning
        findings[Invariant.TERMINATION] = self._termination(why if still_running else None)
        if self.convicted and findings[Invariant.ACCOUNTABILITY].status is Status.HELD:
            names = ", ".join(sorted(self.convicted, key=natural_sort_key))
            reason = f"evidence convicts {names}, and no honest hospital"
            findings[Invariant.ACCOUNTABILITY] = InvariantFinding(Status.HELD, reason)
        if self._has_growing_messages and findings[Invariant.ACCOUNTABILITY].status is Status.HELD:
            reason = findings[Invariant.ACCOUNTABILITY].reason + self._remark_on_growing()
            findings[Invariant.ACCOUNTABILITY] = InvariantFinding(Status.HELD, reason)
        return {invariant: findings[invariant] for invariant in _JUDGED}

    def judge_disagreement(self) -> Disagreement | None:
        """The details of a violation of agreement; None if there is none."""
        if Invariant.AGREEMENT not in self._violations:
            return None
        correct = (self._correct | self._without_quorum) & self._honest
        return self._decisions.judge(self._longest, self._honest, correct)

    def _remark_on_growing(self) -> str:
        """A note that `Growing` messages cannot serve as evidence."""
        names = ", ".join(sorted(self.excluded - self.convicted, key=natural_sort_key))
        by_own_rule = f", though the protocol's own rule excludes what {names} said"
        return f"; the ledger takes no Growing messages as evidence{by_own_rule if names else ''}"

    def _termination(self, why: str | None) -> InvariantFinding:
        late = sorted(name for name in self._correct & self._honest if not self._chains[name].ended)
        if not late:
            return InvariantFinding(Status.HELD, self._describe_end())
        who = late[0] if len(late) == 1 else plural(len(late), "hospital")
        lowest, *higher = sorted({self._chains[name].height for name in late})
        where = f"blocks {lowest} to {higher[-1]}" if higher else f"block {lowest}"
        if why is not None:
            return InvariantFinding(Status.UNDECIDED, f"{why} {who} stopped at {where}")
        return InvariantFinding(Status.VIOLATED, f"{who} stopped at {where}{self._halt_remark}")

    def _describe_end(self) -> str:
        """Say who reached the end block, once all correct hospitals with a quorum have."""
        stranded = [
            f"{instance} (at height {self._chains[instance].height})"
            for instance in sorted(self._without_quorum & self._honest, key=natural_sort_key)
            if not self._chains[instance].ended
        ]
        if not stranded:
            return "every correct hospital reached the end block"
        return (
            "the hospitals with a quorum of correct ones reached the end block; without one,"
            f" FBA promises nothing to {abbreviate_names(stranded, _NAMES_MAX)}"
        )

    def _check_agreement(self, instance: str, block: Block, time_us: int) -> None:
        actual = core_hash(block.core)
        height = block.core.height
        self._decisions.add(instance, height, actual, is_recorded=True)
        expected, first, ours = self._recorded.setdefault(height, (actual, instance, block))
        if actual != expected:
            # Later blocks of two branches may name other keys; only the fork point convicts then.
            if self._longest.trust_at(height) == self._chains[instance].trust_at(height):
                self.accused(instance, ForkEvidence(ours, block), time_us)
            self._violate(
                Invariant.AGREEMENT,
                f"at height {height} {first} recorded {short(expected)} and {instance} "
                f"recorded {short(actual)} ({block.core.type.value})",
                time_us,
            )
        # A block that all honest hospitals copy from liars may still undo a decision.
        self._check_value(height, actual, f"{instance} recorded", time_us)

    def _check_value(self, slot: int, value: Digest, action: str, time_us: int) -> None:
        """Compare a value that was decided or recorded with the first one of its slot."""
        expected, first_action = self._externalized.setdefault(slot, (value, action))
        if value != expected:
            reason = f"in slot {slot} {first_action} {short(expected)} and {action} {short(value)}"
            self._violate(Invariant.AGREEMENT, reason, time_us)

    def _convict(self, evidence: Evidence, time_us: int) -> Conviction:
        """Check that evidence convicts only Byzantine hospitals.

        Raises:
            Violation: It proves nothing.
        """
        conviction = self._check_on_any_chain(evidence)
        self.convicted.update(conviction.culprits)
        innocent = sorted(set(conviction.culprits) & {hospital_of(name) for name in self._honest})
        if innocent:
            reason = f"evidence incriminates {', '.join(innocent)}, which followed the protocol"
            self._violate(Invariant.ACCOUNTABILITY, reason, time_us)
        return conviction

    def _check_on_any_chain(self, evidence: Evidence) -> Conviction:
        """Check evidence against each chain: after a fork, each has its own keys.

        Raises:
            Violation: It proves nothing.
        """
        longest_first = sorted(self._chains.values(), key=lambda state: -state.height)
        *chains, last = longest_first or [self._start]
        for state in chains:
            with suppress(Violation):
                return check_evidence(evidence, self.genesis, state.memberships)
        return check_evidence(evidence, self.genesis, last.memberships)

    @property
    def _longest(self) -> ChainState:
        """The longest chain of an honest hospital; the first block where there is none."""
        return max(self._chains.values(), key=lambda state: state.height, default=self._start)

    def _check_quarantine(self, instance: str, block: Block, time_us: int) -> None:
        """Check that the quarantine of a blameless hospital had cause; else record a violation."""
        notice = block.core.body
        if not isinstance(notice, MembershipNotice) or notice.node not in self._blameless:
            return
        if notice.action is not Action.QUARANTINE or block.core.type is RecordType.REJECTED:
            return
        self.quarantined_honest.add(notice.node)
        objections = []
        for counted in self._chains[instance].against(notice.node):
            blocks = [self._recorded[rejection.height][2] for rejection in counted]
            reasons = [self._explain_no_cause(notice.node, block) for block in blocks]
            objections.append(
                next(filter(None, reasons), None if counted else "with no candidate against it")
            )
        why = None if None in objections else objections[0]
        if why is not None:
            reason = f"{notice.node} was quarantined at height {block.core.height} {why}"
            self._violate(Invariant.ACCOUNTABILITY, reason, time_us)

    def _explain_no_cause(self, node: NodeId, rejected: Block) -> str | None:
        """Explain why a counted candidate does not justify quarantining a node; None if it does."""
        core, body = rejected.core, rejected.core.body
        where = f"for the candidate of height {core.height}"
        match body:
            case ModelCandidate(updates=(entry,)) if core.proposer == entry.author == node:
                refusers = self._refused_by.get((core.slot, candidate_digest(body)), set())
            case ModelCandidate(updates=entries) if core.type is RecordType.ACCEPTED and all(
                entry.author != node for entry in entries
            ):
                blameless_count = sum(entry.author in self._blameless for entry in body.entries)
                if 2 * blameless_count <= len(body.entries):  # they may have set the median
                    return f"{where}, in which half or more of the updates were attackers'"
                refusers = self._refused_updates.get((core.slot, refusal_score_name(node)), set())
            case _:
                return f"{where}, which it did not train and propose alone"
        refusers = refusers & self._blameless
        trusted = self._longest.trust_at(core.slot).quorum_sets
        judges = self._blameless & trusted.keys()
        if any(is_v_blocking(trusted[judge], refusers) for judge in judges):
            return None
        names = ", ".join(sorted(refusers, key=natural_sort_key)) or "nobody"
        return f"{where}, which too few honest hospitals refused: {names}"

    def _check_suspension(self, instance: str, block: Block, time_us: int) -> None:
        """Check that a blameless hospital's failed data review had cause, or record a violation."""
        notice, state = block.core.body, self._chains[instance]
        reviews, members = state.reviews, state.members.nodes
        if reviews is None or not isinstance(notice, QualityNotice):
            return
        if notice.owner not in self._blameless or reviews.score(notice, members) >= reviews.bar:
            return
        if not reviews.is_conclusive(notice, members):
            why = "because scores were missing"
        elif all(
            score >= reviews.bar for reviewer, score in notice.reviews if reviewer in self._honest
        ):
            why = "by the scores of attackers alone"
        else:
            return
        reason = f"{notice.owner} was suspended at height {block.core.height} {why}"
        self._violate(Invariant.ACCOUNTABILITY, reason, time_us)

    def _check_chain(self, instance: str, block: Block, time_us: int) -> None:
        try:
            state = self._chains[instance]
            self._chains[instance] = chain.extend(state, block, core_hash(block.core))
        except Violation as violation:
            height = block.core.height
            reason = f"{instance} broke its chain at height {height}: {violation}"
            self._violate(Invariant.CHAIN, reason, time_us)

    def _check_validity(self, block: Block, time_us: int) -> None:
        """Check that an honest hospital voted for a block, and an honest verdict supports it."""
        core = block.core
        body = core.body
        judgement = None
        if body is not None and not isinstance(body, Genesis):
            accept = core.type is not RecordType.REJECTED
            judgement = (core.slot, candidate_digest(body), accept)
        if judgement is not None and judgement not in self._judged:
            flaw = "no honest hospital's validation supports it"
        elif (core.slot, core_hash(core)) not in self._voted:
            flaw = "no honest hospital voted for it"
        else:
            return
        what = "an empty block" if body is None else f"a block of type {core.type}"
        reason = f"{what} was decided at height {core.height}, although {flaw}"
        self._violate(Invariant.VALIDITY, reason, time_us)

    def _check_containment(self, instance: str, block: Block, time_us: int) -> None:
        body = block.core.body
        if block.core.type is not RecordType.ACCEPTED or not isinstance(body, ModelCandidate):
            return
        number = self._chains[instance].round_count + 1
        stage = self._chains[instance].search.stage
        for entry in body.updates:
            attacks = [
                attack for attack in self._poisonings.get(entry.author, ()) if attack.active(number)
            ]
            if attacks and entry.author in self._chains[instance].rekeyed:
                attacks = [attack for attack in attacks if not attack.stolen_key]
            if attacks and not any(attack.pauses(stage) for attack in attacks):
                if self._weights_of(body).get(entry.author) == 0:
                    continue  # a rule has dropped it
                reason = (
                    f"the accepted model at height {block.core.height} was built with the "
                    f"poisoned update of {entry.author}"
                )
                self._violate(Invariant.CONTAINMENT, reason, time_us)

    def _forget_settled(self) -> None:
        """Drop the slots that all honest replicas have passed, unless a quarantine needs them."""
        states = self._chains.values()
        floor = min(state.height for state in states)
        counted = (by_node for state in states for by_node in (state.rejections, state.left_out))
        cited = {
            rejection.height
            for by_node in counted
            for rejections in by_node.values()
            for rejection in rejections
        }

        def is_needed(slot: int) -> bool:
            return slot > floor or slot in cited

        self._decisions.forget(floor)
        self._externalized = {
            slot: decision for slot, decision in self._externalized.items() if slot > floor
        }
        self._judged = {verdict for verdict in self._judged if verdict[0] > floor}
        self._voted = {vote for vote in self._voted if vote[0] > floor}
        self._recorded = {
            height: record for height, record in self._recorded.items() if is_needed(height)
        }
        self._refused_by = {
            key: refusers for key, refusers in self._refused_by.items() if is_needed(key[0])
        }
        self._refused_updates = {
            key: refusers for key, refusers in self._refused_updates.items() if is_needed(key[0])
        }

    def _violate(self, invariant: Invariant, reason: str, time_us: int) -> None:
        self._violations.setdefault(invariant, InvariantFinding(Status.VIOLATED, reason, time_us))
