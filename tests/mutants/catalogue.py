"""Protocols that are broken on purpose: each mutant edits the source of one rule.

The sections are those that the code cites: Castro and Liskov (OSDI 1999) for PBFT, Mazières (2015)
for SCP. docs/results/protocol-measurements.md has the results.

Two rules have no mutant, because they only save time: a PBFT node joins a view change that f + 1
others have begun, and an SCP node follows a v-blocking set to a higher counter.
"""

import inspect
import textwrap
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from types import CodeType

from tclearn.consensus.protocols.authority import AuthorityNode
from tclearn.consensus.protocols.majority import MajorityNode
from tclearn.consensus.protocols.pbft import justification as grounds
from tclearn.consensus.protocols.pbft import rules
from tclearn.consensus.protocols.pbft.log import Log
from tclearn.consensus.protocols.pbft.node import PbftNode
from tclearn.consensus.protocols.scp.balloting import Balloting
from tclearn.consensus.protocols.scp.node import ScpNode
from tclearn.consensus.protocols.scp.nomination import Nomination
from tclearn.consensus.protocols.scp.predicates import Pledge
from tclearn.consensus.protocols.scp.voting import Tally
from tclearn.consensus.validity import ValidatingNode


def _find_code(module, name):
    """The code of a function, beside that of its annotations or within its type parameters."""
    codes = [each for each in module.co_consts if isinstance(each, CodeType)]
    inner = [each for code in codes for each in code.co_consts if isinstance(each, CodeType)]
    return next(each for each in (*codes, *inner) if each.co_name == name)


@contextmanager
def edited(function, old, new):
    """Replace some source of a function, for every caller in this process."""
    source = inspect.getsource(function)
    assert source.count(old) == 1, f"expected {old!r} once in {function.__qualname__}"
    module = compile(textwrap.dedent(source.replace(old, new)), "<mutant>", "exec")
    before = function.__code__
    function.__code__ = _find_code(module, before.co_name)
    try:
        yield
    finally:
        function.__code__ = before


@dataclass(frozen=True)
class Mutant:
    name: str
    rule: str
    """The rule that it breaks."""
    edits: tuple
    """The arguments of `edited`."""
    hospitals: int = 4
    """The size at which the rule first matters."""
    faulty: int | None = None
    """The number of liars, if not the default of `tclearn explore`."""

    @property
    def protocol(self):
        """The protocol under which it is tried."""
        return self.name.partition("-")[0].replace("judging", "pbft")

    @contextmanager
    def applied(self):
        with ExitStack() as stack:
            for edit in self.edits:
                stack.enter_context(edited(*edit))
            yield


def mutant(name, rule, *edits, **size):
    return Mutant(name, rule, edits, **size)


PBFT = (
    mutant(
        "pbft-any-primary",
        "4.2: only the primary proposes",
        (PbftNode._receive_proposal, "sender != primary", "False"),
    ),
    mutant(
        "pbft-second-proposal",
        "4.2: a backup accepts one proposal in a view",
        (PbftNode._receive_proposal, "proposal.view not in log.accepted", "True"),
    ),
    mutant(
        "pbft-unjustified",
        "4.2: a backup prepares only a valid request",
        (PbftNode._prepare, "value not in log.justified", "False"),
    ),
    mutant(
        "pbft-few-prepares",
        "4.2: prepared takes 2f + 1 votes",
        (PbftNode._is_proven, "convinces", "blocks"),
    ),
    mutant(
        "pbft-no-commit",
        "4.2: a commit phase follows prepared",
        (PbftNode._commit, "key, voters)", "key, log.prepares.voters[key])"),
    ),
    mutant(
        "pbft-few-commits",
        "4.2: a decision takes 2f + 1 commits",
        (PbftNode._decide, "convinces", "blocks"),
    ),
    mutant(
        "pbft-no-timeout",
        "4.4: a timeout starts a view change",
        (PbftNode._on_timeout, "self._change_view(log, log.view + 1)", "()"),
    ),
    mutant(
        "pbft-returns",
        "4.4: a replica never returns to a view that it left",
        (PbftNode._receive_proposal, "log.view == 0 and not log.changing", "True"),
    ),
    mutant(
        "pbft-forgets",
        "4.4: a view change shows what was prepared",
        (PbftNode._change_view, "log.prepared or (None, None)", "None, None"),
    ),
    mutant(
        "pbft-unproven-claim",
        "4.4: a claim to have prepared needs its certificate",
        (grounds.counted_changes, "is_proven(claim)", "True"),
    ),
    mutant(
        "pbft-same-primary",
        "4.4: the primary changes with the view",
        (Log.primary_of, "self.slot + view", "self.slot"),
    ),
    mutant(
        "pbft-few-changes",
        "4.4: a new view rests on 2f + 1 view changes",
        (PbftNode._receive_proposal, "_trust.convinces", "_trust.blocks"),
    ),
    mutant(
        "pbft-oldest-certificate",
        "4.4: a new view carries the newest certificate",
        (rules.last_prepared, "max(", "min("),
        (rules.carries, "claim >= forced", "claim <= forced"),
    ),
    mutant(
        "pbft-any-new-view",
        "4.4: a backup checks the value of a new view",
        (PbftNode._open_view, "carried is None", "False"),
    ),
)

SCP = (
    mutant(
        "scp-accepts-from-one",
        "5: accepting from others takes a v-blocking set",
        (Tally.accepts, "self.blocks(accepting)", "bool(accepting)"),
    ),
    mutant(
        "scp-ignores-blocking",
        "5: a node accepts what a v-blocking set accepts",
        (Tally.accepts, "self.blocks(accepting)", "False"),
    ),
    mutant(
        "scp-few-votes",
        "5: accepting by votes takes a quorum",
        (Tally.accepts, "self.convinces", "self.blocks"),
    ),
    mutant(
        "scp-few-confirm",
        "5: confirming takes a quorum",
        (Tally.ratifies, "self.convinces", "self.blocks"),
    ),
    mutant(
        "scp-nominates-anything",
        "6.1: a node nominates only valid values",
        (Nomination._follow, "leader.votes if value in self._justified", "leader.votes"),
    ),
    mutant(
        "scp-one-leader",
        "6.1: each round of nomination adds a leader",
        (Nomination.expire, "self._next_round()", "()"),
    ),
    mutant(
        "scp-keeps-commit",
        "step 1: an accepted abort ends the vote to commit",
        (Balloting._reset_commit, "self.c = None", "pass"),
    ),
    mutant(
        "scp-forgets-high",
        "step 2: later ballots take the value of h",
        (Balloting._set_high, "self.z = high.value", "pass"),
    ),
    mutant(
        "scp-commits-aborted",
        "step 3: no vote to commit a ballot below b",
        (Balloting._may_commit, "self.b <= ballot", "True"),
    ),
    mutant(
        "scp-commits-unconfirmed",
        "step 3: a vote to commit needs a confirmed ballot",
        (
            Balloting._is_prepared,
            "self.tally.ratifies(lambda pledge: pledge.prepared(ballot))",
            "self._may_accept(ballot)",
        ),
    ),
    mutant(
        "scp-accepts-any-commit",
        "step 4: a commit is accepted by federated voting",
        (Balloting._accept_commit, "pledge.commits(value, low, high)", "pledge.value == value"),
    ),
    mutant(
        "scp-confirm-any-prepared",
        "step 5: in CONFIRM, p stays compatible with c",
        (Balloting._may_raise_p, "covers(ballot, self.p)", "True"),
        hospitals=5,
        faulty=2,
    ),
    mutant(
        "scp-fixed-range",
        "step 6: in CONFIRM, h rises with accepted commits",
        (Balloting._accept_commit, "value != self.h.value", "True"),
    ),
    mutant(
        "scp-never-externalizes",
        "step 7: a confirmed commit is externalized",
        (Balloting._confirm_commit, "if interval:", "if False:"),
    ),
    mutant(
        "scp-ballot-below-high",
        "step 8: b rises to h",
        (Balloting._set_high, "self._raise_to(high)", "False"),
    ),
    mutant(
        "scp-no-timeout",
        "6.2: a timeout starts the next ballot",
        (Balloting.expire, "self._bump(self.b.counter + 1)", "pass"),
    ),
)

OTHERS = (
    mutant(
        "majority-votes-again",
        "one vote in a slot",
        (MajorityNode._on_justified, " or self._node in slot.votes", ""),
    ),
    mutant(
        "majority-few-votes",
        "a decision takes a quorum",
        (MajorityNode._count, "_trust.convinces", "_trust.blocks"),
    ),
    mutant(
        "majority-any-value",
        "the votes of a quorum are equal",
        (
            MajorityNode._count,
            "self._node, voters)",
            "self._node, self._trust.members(slot.votes))",
        ),
    ),
    mutant(
        "authority-unasked",
        "only the authority's vote decides",
        (AuthorityNode.step, "not self._is_authority", "False"),
        (MajorityNode._count, "self._trust.convinces(self._node, voters)", "voters"),
        faulty=0,
    ),
    mutant(
        "judging-few-accept",
        "acceptance takes a quorum of verdicts",
        (ValidatingNode._is_decisive, "_trust.convinces", "_trust.blocks"),
    ),
    mutant(
        "judging-one-rejects",
        "rejection takes a blocking set of verdicts",
        (
            ValidatingNode._is_decisive,
            "test(self._node, judges)",
            "test(self._node, judges) if accept else bool(judges)",
        ),
    ),
    mutant(
        "judging-any-proposer",
        "only the leader proposes a candidate",
        (ValidatingNode._receive_proposal, "sender != slot.leader", "False"),
    ),
    mutant(
        "judging-no-deadline",
        "a slot without a candidate ends at a deadline",
        (ValidatingNode._on_timeout, "slot.proposals or self._node in slot.verdicts", "True"),
    ),
)

DETAILS = (
    mutant(
        "pbft-mixes-views",
        "the commits of a quorum are of one view",
        (
            PbftNode._decide,
            "self._node, voters)",
            (
                "self._node, self._trust.members(n for k, v in log.commits.voters.items()"
                " if k[1] == key[1] for n in self._trust.names(v)))"
            ),
        ),
    ),
    mutant(
        "pbft-keeps-first-certificate",
        "a later certificate replaces an earlier one",
        (Log.say, "max(self.prepared", "min(self.prepared"),
    ),
    mutant(
        "pbft-trusts-names",
        "a backup has seen every view change that a new view names",
        (
            PbftNode._open_view,
            "if any(node not in counted for node in proposal.changes):",
            (
                "proposal = NewView(log.slot, view, value, (*counted.keys() & proposal.changes,))"
                "\n        if not proposal.changes:"
            ),
        ),
    ),
    mutant(
        "pbft-restarts-in-view-0",
        "a restarted replica resumes its view",
        (PbftNode._recall, "max(log.view, statement.view)", "0"),
    ),
    mutant(
        "scp-prepared-any-counter",
        "accepting a ballot as prepared says nothing of higher ones",
        (Pledge.prepared, " and ballot.counter <= accepted.counter", ""),
    ),
    mutant(
        "scp-commit-any-range",
        "a vote to commit covers only its counters",
        (Pledge.commits, "votes[0] <= low and high <= votes[1]", "True"),
    ),
    mutant(
        "scp-drops-p-prime",
        "a replaced p is kept as p'",
        (Balloting._set_prepared, "self.p_prime = self.p", "self.p_prime = None"),
    ),
    mutant(
        "scp-takes-stale",
        "an older statement does not replace a newer one",
        (ScpNode._check_statement, "return newer, ()", "return True, ()"),
    ),
    mutant(
        "majority-forgets-vote",
        "a restarted node remembers its vote",
        (MajorityNode._recall, "isinstance(statement, Vote)", "False"),
    ),
    mutant(
        "judging-any-candidate",
        "verdicts count for their own candidate only",
        (
            ValidatingNode._is_decisive,
            "slot.judges.get(judgement, 0)",
            (
                "self._trust.members(n for n, said in slot.verdicts.items()"
                " if any(each.accept == judgement[1] for each in said))"
            ),
        ),
    ),
)
"""Faults in the details of a rule, and in restarts."""

MUTANTS = {each.name: each for each in (*PBFT, *SCP, *OTHERS, *DETAILS)}
