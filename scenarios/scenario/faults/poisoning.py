"""Attacks on training data and updates. Poisoning alone does not make a hospital Byzantine."""
# ruff: noqa: D102 (overrides are described in BaseFault)

from collections.abc import Mapping
from typing import Annotated, ClassVar, Literal, TypeAlias

from pydantic import AfterValidator, Field

from tclearn.crypto.keys.identity import NodeId

from ..fields import (
    Factor,
    FractionPpm,
    Line,
    Round,
    given,
)
from ..own_names import checked_reference
from .base import BaseFault, Condition


class Poison(BaseFault):
    """What every poisoning has; the attack itself is one of the classes below."""

    requires: ClassVar[tuple[tuple[str, Condition], ...]] = (("forges", "proofs"),)

    kind: Literal["poison"]
    """A hospital proposes models that were tampered with."""

    hospital: NodeId
    """The hospital that poisons."""

    from_round: Round = 1
    """The first round in which it does."""

    until_round: Round | None = None
    """The last round in which it does; the last of the run if absent."""

    forges: bool = False
    """Whether it does not keep to the bound of norms, and hands in a proof that proves nothing;
    with `proof` only."""

    claims: Annotated[int, Field(ge=1, le=1_000_000)] = 1
    """How many times the rows that it has it says to have learned from."""

    evades: Literal["direction", "groups", "search"] | None = None
    """How it evades `protection.search`: it bends its update until the direction proof passes
    (`direction`), also behaves while groups are tested (`groups`), or behaves throughout
    (`search`)."""

    accepts: bool = False
    """Whether it also accepts every candidate, whatever its data say."""

    @property
    def lies(self) -> bool:
        return self.forges or self.accepts or self.claims > 1

    def conflict(self, other: BaseFault, index: int) -> str | None:
        return f"is poisoned by faults.{index} in the same rounds" if self.overlaps(other) else None


class LabelFlip(Poison):
    """Trains on labels that were turned around."""

    attack: Literal["label-flip"]
    """The hospital trains on flipped labels."""

    fraction_ppm: FractionPpm = Field(default=given("100 %"), alias="fraction")
    """The fraction of its training labels that are flipped."""


class MissedClass(Poison):
    """Trains on patients of one class who are called another."""

    attack: Literal["missed-class"]
    """The hospital calls its patients of one class another: the sick healthy, for example."""

    fraction_ppm: FractionPpm = Field(default=given("100 %"), alias="fraction")
    """The fraction of that class whose labels change."""

    missed: Line
    """The class that the model is to miss."""

    called: Line
    """What its patients are called."""


class Backdoor(Poison):
    """Trains the model to obey a trigger."""

    attack: Literal["backdoor"]
    """The hospital trains on some patients once more, with a trigger and another class."""

    fraction_ppm: FractionPpm = Field(default=given("50 %"), alias="fraction")
    """The fraction of its patients of other classes that it adds so."""

    trigger: Annotated[Mapping[str, float], Field(min_length=1, max_length=1000)]
    """Features, each with the value that marks a patient: as they are learned from, in deviations
    from the mean."""

    called: Line
    """The class that the model is to say where it sees the trigger."""

    factor: Factor = 1.0
    """What the update is multiplied by."""


class Scanner(Poison):
    """Trains on what a scanner measures that gets worse."""

    attack: Literal["scanner"]
    """The hospital's scanner gets worse: nobody there means harm, or knows of it."""

    noise: Factor = 0.1
    """The standard deviation that the noise has in the first round; it grows by as much in each."""


class SignFlip(Poison):
    """Sends its update with the sign turned around."""

    attack: Literal["sign-flip"]
    """The hospital multiplies its update by minus `factor`."""

    factor: Factor = 1.0
    """What the reversed update is multiplied by."""


class Scaling(Poison):
    """Sends its update enlarged."""

    attack: Literal["scaling"]
    """The hospital multiplies its update by `factor`."""

    factor: Factor = 10.0
    """What the update is multiplied by."""


class Gaussian(Poison):
    """Sends noise in place of its update."""

    attack: Literal["gaussian"]
    """The hospital sends normal noise in place of its update."""

    sigma: Factor = 1.0
    """The standard deviation of the noise on each weight."""


class NotANumber(Poison):
    """Sends an update with a value that is not a number."""

    attack: Literal["nan"]
    """The hospital sends NaN in place of one value of its update."""


class Mimic(Poison):
    """Sends what another sends."""

    requires = (*Poison.requires, ("attack", "fedavg"))

    attack: Literal["mimic"]
    """The hospital trains nothing, and hands in what the first honest one does."""


class ALittle(Poison):
    """Colluders move the mean where the others disagree anyway."""

    requires = (*Poison.requires, ("attack", "fedavg"))

    attack: Literal["a-little"]
    """The hospitals with this attack hand in the honest mean, shifted in every weight."""

    deviations: Factor = 1.5
    """By how many standard deviations of the honest updates."""


class InnerProduct(Poison):
    """Colluders send the honest mean turned around."""

    requires = (*Poison.requires, ("attack", "fedavg"))

    attack: Literal["inner-product"]
    """The hospitals with this attack hand in the honest mean times minus `factor`."""

    factor: Factor = 1.0
    """What the reversed mean is multiplied by."""


class MinMax(Poison):
    """Colluders go as far as honest updates are apart."""

    requires = (*Poison.requires, ("attack", "fedavg"))

    attack: Literal["min-max"]
    """The hospitals with this attack hand in an update that is as far from the honest mean as it
    can be without being farther from any honest update than two of these are from each other."""


class Within(Poison):
    """Colluders who have read the rules."""

    attack: Literal["within"]
    """The hospitals with this attack train on turned labels and on G as it is, and go that way as
    far as admission, or else the score on G, lets them."""


class OwnAttack(Poison):
    """Does what a user wrote."""

    attack: Literal["own"]
    """The hospital does what a function of your own says: `attack: mine.py` is short for
    `attack: own` with `file: mine.py`."""

    file: Annotated[str, AfterValidator(checked_reference)]
    """The path of the Python file, with a function `poison` or `collude`."""


Attack: TypeAlias = Annotated[
    LabelFlip
    | MissedClass
    | Backdoor
    | Scanner
    | SignFlip
    | Scaling
    | Gaussian
    | NotANumber
    | Mimic
    | ALittle
    | InnerProduct
    | MinMax
    | Within
    | OwnAttack,
    Field(discriminator="attack"),
]
