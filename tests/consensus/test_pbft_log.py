"""The log of PBFT accuses as if it compared a statement with all earlier ones of its sender."""

from itertools import product

from tclearn.consensus.messages import Accuse
from tclearn.consensus.protocols.pbft.log import Log
from tclearn.consensus.protocols.pbft.rules import contradicts
from tclearn.consensus.statements import NewView, PrePrepare, ViewChange, ViewCommit, ViewPrepare

VALUES = (b"x" * 32, b"y" * 32)
VOTES = list(product(range(4), VALUES))
STATEMENTS = [
    *(PrePrepare(1, 0, value) for value in VALUES),
    *(kind(1, *vote) for kind in (ViewPrepare, ViewCommit) for vote in VOTES),
    *(NewView(1, *vote, names) for vote in VOTES if vote[0] for names in [("a",), ("a", "b")]),
    *(ViewChange(1, view, None, None) for view in range(1, 5)),
    *(ViewChange(1, view, *vote) for view in range(1, 5) for vote in VOTES if vote[0] < view),
]


def test_every_contradiction_between_two_statements_is_accused():
    for earlier, later in product(STATEMENTS, repeat=2):
        log = Log(1, ["a"], bytes(32))
        log.say("a", 1, earlier)
        expected = (Accuse("a", earlier, later),) if contradicts(earlier, later) else ()
        assert log.accuse("a", 1, later) == expected
        assert log.accuse("b", 2, later) == ()
