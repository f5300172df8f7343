"""Ten mutants that were written after the searches, which were not tuned to them."""

from tclearn.consensus.judging import JudgingNode
from tclearn.consensus.protocols.majority import MajorityNode
from tclearn.consensus.protocols.pbft.log import Log
from tclearn.consensus.protocols.pbft.node import PbftNode
from tclearn.consensus.protocols.scp.balloting import Balloting
from tclearn.consensus.protocols.scp.node import ScpNode
from tclearn.consensus.protocols.scp.pledges import Pledge
from tests.mutants.catalogue import mutant

_MUTANTS = (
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
        (Pledge.commits, " and votes[0] <= low and high <= votes[1]", ""),
    ),
    mutant(
        "scp-drops-p-prime",
        "a replaced p is kept as p'",
        (Balloting._set_prepared, "self.p_prime = self.p", "self.p_prime = None"),
    ),
    mutant(
        "scp-takes-stale",
        "an older statement does not replace a newer one",
        (ScpNode._judge, "return newer, ()", "return True, ()"),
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
            JudgingNode._suffice,
            "slot.judges.get(judgement, 0)",
            (
                "self._trust.members(n for n, said in slot.verdicts.items()"
                " if any(each.accept == judgement[1] for each in said))"
            ),
        ),
    ),
)

HELD_OUT = {each.name: each for each in _MUTANTS}
