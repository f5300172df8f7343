"""Follows every sequence of changes to the members, and checks that the ledger can still end.

The chain, the admission of drafts and the verdicts on quarantines are the real ones; nothing is
signed, sent or trained. One hospital beyond the founders may join. States are merged if they agree
in who is a member, excluded, suspended and convicted, and in whether a key has changed. Any one
hospital may be the faulty one, until a conviction shows which it is. With heterogeneous sets,
members also change their trust, and all those outside any one quorum may be faulty.
"""

from dataclasses import replace
from functools import cache

from tclearn.consensus.quorums.sets import QuorumSet, majority_of
from tclearn.crypto.digest import sha256
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.block import Block
from tclearn.ledger.format.body import candidate_digest
from tclearn.ledger.format.notice import (
    Action,
    EvidenceNotice,
    Misconduct,
    QualityNotice,
    membership,
)
from tclearn.ledger.format.review import ReviewRule
from tclearn.ledger.format.seal import Seal, VerdictSeal, VoteSeal
from tclearn.ledger.membership import DECLARED
from tclearn.simulation.coalition.state.draft_rules import check_rules
from tclearn.simulation.coalition.state.evidence_pool import EvidencePool
from tclearn.simulation.coalition.wire.block_builder import (
    absent_core,
    accepted_core,
    make_end_candidate,
    rejected_core,
)
from tclearn.simulation.coalition.wire.drafts import Draft
from tests.support.fbas_random import minimal, quorums_despite
from tests.support.forge import ROW_COUNT, Forge, grow, model_bytes, start

ROUND_COUNT = 1000
GOOD_SCORE = 900_000


class MemberSearch:
    """A breadth-first search from one genesis."""

    def __init__(self, founder_count, *, has_unlike_sets=False):
        self._has_unlike_sets = has_unlike_sets
        forge = Forge(founder_count, ROUND_COUNT, quarantine_after=1)
        body = replace(forge.founding.body, review=ReviewRule(1, 1, {}))
        if has_unlike_sets:
            body = replace(body, rule=DECLARED, quorum_sets=self._declare(forge.nodes))
        forge.founded = replace(forge.founding, body=body)
        self._forge = forge
        self._keys_of = cache(forge.member)
        genesis = forge.genesis()
        self._nodes = (*forge.nodes, f"h{founder_count + 1}")
        self._pools = {node: EvidencePool(node, genesis, lambda _: None) for node in self._nodes}
        self._first = self._review(start(genesis), "h1", GOOD_SCORE)  # it sets the threshold
        self.paths = {_summarise(self._first): ()}
        """A shortest sequence of changes to each state."""

    def find_halts(self, depth):
        """Yield each sequence after which the ledger cannot end, with the faulty hospitals."""
        states = [self._first]
        for _ in range(depth):
            states = [after for state in states for after in self._expand(state)]
            for state in states:
                needed = self._list_last_leaders(state, ())
                for faulty in self._list_tolerated(state):
                    if needed and faulty.isdisjoint(needed):
                        continue  # the ledger ends before their turns
                    if not self._list_last_leaders(state, faulty):
                        yield self.paths[_summarise(state)], faulty

    def _list_tolerated(self, state):
        """The largest sets of hospitals despite whose silence the ledger must end."""
        sets = state.members.quorum_sets
        if self._has_unlike_sets:
            quorums = minimal(quorums_despite(sets, frozenset()))
            return [sets.keys() - quorum for quorum in quorums if not quorum & state.convicted]
        suspects = state.convicted or self._nodes
        return [{node} for node in suspects if node not in sets or len(sets) > 3]

    def _declare(self, members):
        """Heterogeneous sets: three trust their own majority, and the rest only the third."""
        if not self._has_unlike_sets:
            return None
        core = sorted(members)[:3]
        of_follower = QuorumSet(1, (core[-1],))
        return {
            node: majority_of(core) if node in core else of_follower for node in sorted(members)
        }

    def _expand(self, state):
        path = self.paths[_summarise(state)]
        state = _skip_slot(state)  # all reviews are due again
        for node in self._nodes:
            for change, after in self._try_changes(state, node):
                if _summarise(after) not in self.paths:
                    self.paths[_summarise(after)] = (*path, (change, node))
                    yield after

    def _try_changes(self, state, node):
        keys = self._keys_of(node, len(state.memberships))
        sets = state.members.quorum_sets
        if node not in sets:
            declared = self._declare({*sets, node})
            join = replace(membership(Action.JOIN, node, "", keys, declared), remaining=ROW_COUNT)
            yield "join", self._decide(state, join)
            return
        for action in (Action.ROTATE, Action.REPLACE):
            yield action.value, self._decide(state, membership(action, node, "", keys))
        if node in state.contributors:
            yield "quarantine", self._quarantine(state, node)
        else:
            yield "return", self._decide(state, membership(Action.RETURN, node, ""))
        if len(state.members.nodes) > 1:
            declared = self._declare(sets.keys() - {node})
            yield "leave", self._decide(state, membership(Action.LEAVE, node, "", None, declared))
            yield "pass", self._review(state, node, GOOD_SCORE)
            yield "fail", self._review(state, node, 0)
        if self._has_unlike_sets:
            declared = {**sets, node: majority_of(sets)}
            yield "trust", self._decide(state, membership(Action.TRUST, node, "", None, declared))
        if not state.convicted:
            evidence = EvidenceNotice(Misconduct.ROWS, (node,), sha256(b"evidence"))
            yield "conviction", self._decide(state, evidence)

    def _quarantine(self, state, node):
        while state.leader != node:
            state = _skip_slot(state)
        model = self._forge.model(state, model_bytes(1))
        state = _append(state, rejected_core(_draft(state, model).core), candidate_digest(model))
        return self._decide(state, membership(Action.QUARANTINE, node, ""))

    def _review(self, state, owner, score):
        (reviewer,) = state.reviews.reviewers_of(owner, state.members.nodes)
        return self._decide(state, QualityNotice(owner, sha256(b"data"), ((reviewer, score),)))

    def _decide(self, state, candidate):
        """The chain after the correct members have judged a proposal, whoever made it."""
        draft = _draft(state, candidate)
        try:
            is_accepted = not check_rules(None, state, draft)  # only models need the scenario
        except Violation:
            return _skip_slot(state)
        is_quarantine = getattr(candidate, "action", None) is Action.QUARANTINE
        if is_accepted and (is_quarantine or isinstance(candidate, EvidenceNotice)):
            pool = self._pools[state.leader]
            is_accepted = pool.validate_notice(draft.core.slot, b"", draft, state).accept
        return _append(state, draft.core if is_accepted else rejected_core(draft.core))

    def _list_last_leaders(self, state, faulty):
        """The leaders up to the end, if some hospitals are silent or keyless; empty for a halt."""
        leaders = []
        state = replace(state, round_count=ROUND_COUNT)
        for _ in range(2 * len(self._nodes)):
            leaders.append(state.leader)
            if state.leader in faulty:
                state = _skip_slot(state)
                continue
            motion = self._pools[state.leader].next_motion(state)
            state = self._decide(state, motion[0] if motion else make_end_candidate(state))
            if state.ended:
                return leaders
        return []


def _summarise(state):
    standing = state.excluded, state.reviews.failed, state.convicted
    return frozenset(state.members.quorum_sets.items()), *standing, bool(state.rekeyed)


def _draft(state, candidate):
    return Draft(accepted_core(state, candidate, state.time_us, state.leader), candidate, b"", ())


def _skip_slot(state):
    return _append(state, absent_core(state, 1))


def _append(state, core, refused=None):
    members = state.members.nodes
    verdicts = tuple(VerdictSeal(node, refused, False, "", (), b"") for node in members if refused)
    votes = tuple(VoteSeal(node, b"") for node in members)
    return grow(state, Block(core, Seal(verdicts=verdicts, votes=votes)))
