"""Byzantine faults. The node follows the protocol; `adversaries` applies the faults around it."""
# ruff: noqa: D102 (overrides are described in BaseFault)

from collections.abc import Iterator
from dataclasses import replace
from difflib import get_close_matches
from typing import Annotated, Final, Literal, TypeAlias, get_args

from pydantic import AfterValidator, Field, WithJsonSchema

from tclearn.consensus.quorums.sets import QuorumSet, quorum_set_digest
from tclearn.consensus.statements import (
    Confirm,
    Externalized,
    Nominate,
    Prepare,
    Statement,
    Verdict,
    kind_of,
    statement_body,
)
from tclearn.crypto.digest import digest
from tclearn.crypto.keys.identity import NodeId

from ...errors import shown
from ..checks import Break, known_as, unknown_hospital
from ..fields import (
    FractionPpm,
    Line,
    Listed,
    Round,
    given,
)
from ..own_code import own
from ..own_names import checked_reference, is_own
from ..units import PPM
from .base import BaseFault, Delivery, FaultContext, distinct_names, hospital_of
from .equivocation import second_face
from .mutation import ANY_FIELD, MUTABLE_FIELDS, mutated
from .outages import Partition

LIARS_MAX: Final = 1000
"""The most hospitals that one fault names."""


StatementKind: TypeAlias = Literal[
    "proposal",
    "vote",
    "nominate",
    "prepare",
    "confirm",
    "externalize",
    "pre-prepare",
    "view-prepare",
    "view-commit",
    "view-change",
    "new-view",
]
"""Kinds of statements that may say different things by themselves."""


SAID: Final = ("statement", "verdict", *get_args(StatementKind))
"""What may be said differently, by name: every statement, verdicts, or one kind."""


What: TypeAlias = Annotated[
    str,
    Field(min_length=1, max_length=64),
    WithJsonSchema({"anyOf": [{"enum": list(SAID)}, {"type": "string", "maxLength": 64}]}),
]
"""One of those, or a phase of a protocol of one's own."""


_Hospitals = Annotated[tuple[NodeId, ...], Listed, Field(max_length=LIARS_MAX)]


class Twin(BaseFault):
    """A second, unmodified node under the same key."""

    byzantine = once = True

    kind: Literal["twin"]
    """A second node runs under the hospital's key; a partition gives the two their sides."""

    hospital: NodeId
    """The hospital that is twinned; the second instance is named `<hospital>/twin`."""


class Equivocate(BaseFault):
    """A hospital says different things to the two halves of its peers."""

    byzantine = once = True
    stage = 0

    kind: Literal["equivocate"]
    """The second half of its peers, by name, hears the opposite of what the first half hears."""

    hospital: NodeId
    """The hospital that has two faces."""

    what: What = "statement"
    """Turns its verdicts around, or puts another value of the slot into its other statements: into
    all of them, or into those of one kind, such as `vote`, `view-commit` or, of a protocol of your
    own, one of its phases."""

    from_round: Round = 1
    """The first round in which it does."""

    until_round: Round | None = None
    """The last round in which it does; the last of the run if absent."""

    def rewrite(self, statement: Statement, delivery: Delivery) -> Statement | None:
        kinds = (kind_of(statement), "" if isinstance(statement, Verdict) else "statement")
        if delivery.second_half and self.what in kinds:
            return second_face(delivery.original, delivery.values)
        return statement

    def check(self, run: FaultContext) -> Iterator[Break]:
        if self.what not in SAID and not is_own(run.protocol):
            near = get_close_matches(self.what, SAID, n=1)
            advice = f"; did you mean '{near[0]}'?" if near else ""
            wanted = f"expected one of {', '.join(SAID)}, found '{shown(self.what)}'"
            yield ("what",), wanted + advice


class Slices(BaseFault):
    """A hospital lies about whom it trusts."""

    byzantine = once = True
    stage = 1

    kind: Literal["slices"]
    """The hospital's statements claim a quorum set that is not its own (SCP only: the statements
    of the other protocols claim none)."""

    hospital: NodeId
    """The hospital that lies."""

    threshold: Annotated[int, Field(ge=1)] = 1
    """How many of the validators it says it needs."""

    validators: _Hospitals = ()
    """Whom it says it trusts; itself alone if absent."""

    to: _Hospitals = ()
    """The hospitals that hear the lie; all of them if absent."""

    def claimed(self, receiver: str) -> QuorumSet | None:
        """Return the false quorum set that a receiver hears; None if it hears the true one."""
        if self.to and hospital_of(receiver) not in self.to:
            return None
        return QuorumSet(self.threshold, tuple(sorted(self.validators or (self.hospital,))))

    def rewrite(self, statement: Statement, delivery: Delivery) -> Statement | None:
        claimed = self.claimed(delivery.receiver)
        if claimed and isinstance(statement, Nominate | Prepare | Confirm | Externalized):
            return replace(statement, quorum_set=quorum_set_digest(claimed))
        return statement

    def check(self, run: FaultContext) -> Iterator[Break]:
        yield from distinct_names("validators", self.validators, run.hospitals)
        yield from distinct_names("to", self.to, run.hospitals)
        if self.threshold > (entries := max(1, len(self.validators))):
            wanted = f"expected a threshold from 1 to {entries}, its entries"
            yield ("threshold",), f"{wanted}, found {self.threshold}"


class Bias(BaseFault):
    """A hospital judges without looking."""

    byzantine = once = True

    kind: Literal["bias"]
    """The hospital gives the same verdict on every candidate."""

    hospital: NodeId
    """The hospital that does."""

    verdict: Literal["accept", "reject"]
    """What it says."""


class Collude(BaseFault):
    """Some hospitals accept each other's candidates."""

    byzantine = True

    kind: Literal["collude"]
    """The hospitals accept what any of them proposes, poisoned or not, whatever their data say. Of
    hidden updates they say what clears each other."""

    hospitals: Annotated[tuple[NodeId, ...], Listed, Field(min_length=1, max_length=LIARS_MAX)]
    """The hospitals that hold together."""

    @property
    def subjects(self) -> tuple[NodeId, ...]:
        return self.hospitals

    def check(self, run: FaultContext) -> Iterator[Break]:
        return distinct_names("hospitals", self.hospitals, run.hospitals)


class Frame(BaseFault):
    """A leader would have another hospital take the blame for a bad model."""

    byzantine = once = True
    requires = (("kind", "fedavg"), ("kind", "plaintext updates"))

    kind: Literal["frame"]
    """Where the hospital leads a round, it leaves out every update but the victim's, and proposes a
    useless model beside it; with the scheme `fedavg` only."""

    hospital: NodeId
    """The hospital that does."""

    victim: NodeId
    """The hospital whose update it uses."""

    from_round: Round = 1
    """The first round in which it does."""

    until_round: Round | None = None
    """The last round in which it does; the last of the run if absent."""

    def check(self, run: FaultContext) -> Iterator[Break]:
        yield from unknown_hospital(("victim",), self.victim, run.hospitals)
        if self.victim == self.hospital:
            yield ("victim",), "expected a hospital other than the attacker"


class Miscount(BaseFault):
    """A hospital spoils sums of hidden updates."""

    byzantine = once = True
    requires = (("kind", "secure aggregation"),)

    kind: Literal["miscount"]
    """With `masking`, the hospital signs a sum that is off by one unit where it leads a round.
    Under a joint key it gives others false parts of decryptions."""

    hospital: NodeId
    """The hospital that does."""

    from_round: Round = 1
    """The first round in which it does."""

    until_round: Round | None = None
    """The last round in which it does; the last of the run if absent."""


class Mutate(BaseFault):
    """Some messages of a hospital are changed in one field, and signed so (ByzzFuzz)."""

    byzantine = True
    stage = 2

    kind: Literal["mutate"]
    """Some of the hospital's messages differ in one field from what the protocol says."""

    hospital: NodeId
    """The hospital whose messages change."""

    field: Line = ANY_FIELD
    """The field that is changed, such as `value` or `ballot`; one by chance if absent."""

    probability_ppm: FractionPpm = Field(default=given("10 %"), alias="probability")
    """The fraction of its messages that change, drawn for each receiver."""

    from_round: Round = 1
    """The first round in which they do."""

    until_round: Round | None = None
    """The last round in which they do; the last of the run if absent."""

    def rewrite(self, statement: Statement, delivery: Delivery) -> Statement:
        from ..streams import stream_seed  # loads numpy

        said = digest("tclearn/mutation/v1", [statement.slot, statement_body(statement)]).hex()
        labels = ("mutate", self.hospital, delivery.receiver, self.field, said)
        choice, drawn = divmod(stream_seed(delivery.seed, *labels), PPM)
        if drawn >= self.probability_ppm:
            return statement
        return mutated(statement, self.field, delivery.values, choice)

    def check(self, run: FaultContext) -> Iterator[Break]:
        if self.field not in MUTABLE_FIELDS:
            advice = known_as(self.field, MUTABLE_FIELDS)
            yield ("field",), f"no message has a field '{shown(self.field)}'; {advice}"


LIARS: Final = ("Adversary", "lie")
"""The names that are looked for in the file of an `OwnLie`: a class has a memory."""


class OwnLie(BaseFault):
    """A hospital says what a user's function makes of what it would say."""

    byzantine = True
    stage = 3

    kind: Literal["own"]
    """The hospital sends what a function of your own says: `kind: mine.py` is short for
    `kind: own` with `file: mine.py`."""

    hospital: NodeId
    """The hospital that lies."""

    file: Annotated[str, AfterValidator(checked_reference)]
    """The path of the Python file, with a function `lie`, or with a class `Adversary` that may hold
    as many hospitals at once as there are faults of it: those that they name, or others."""

    from_round: Round = 1
    """The first round in which it does."""

    until_round: Round | None = None
    """The last round in which it does; the last of the run if absent."""

    def rewrite(self, statement: Statement, delivery: Delivery) -> Statement | None:
        lie = own(self.file, "lie")
        sent: Statement | None = lie(statement, delivery.receiver, delivery.values)
        if sent is not None and type(sent) is not type(statement):
            lie.refuse(f"a {type(statement).__name__} or None", f"{sent!r:.60}")
        return sent


class Split(BaseFault):
    """The strongest attack on agreement: a computed splitting set, with power over the network."""

    kind: Literal["split"]
    """A smallest set of hospitals that can split the others is twinned, and the network cut so that
    two quorums meet only in them."""

    faulty: Annotated[int, Field(ge=1, le=LIARS_MAX)] | None = None
    """The most hospitals it may use; as many as it takes if absent. With fewer than it takes it
    does the most it can, and nothing forks."""

    hospitals: _Hospitals | None = None
    """In the place of `faulty`: the hospitals that lie, whether or not they can split the rest."""

    def check(self, run: FaultContext) -> Iterator[Break]:
        yield from distinct_names("hospitals", self.hospitals or (), run.hospitals)
        if self.hospitals is not None and self.faulty is not None:
            yield ("faulty",), "'hospitals' says who lies; remove one of the two"
        others = (each for each in run.faults if each is not self)
        if any(isinstance(each, Split | Twin | Partition) for each in others):
            yield (), "a split makes the twins and the partition itself; remove it or the others"
