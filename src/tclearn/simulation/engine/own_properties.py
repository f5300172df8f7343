"""The properties that a user's protocol declares: invariants, and states that must be reachable.

A run collects *marks*: the invariants that failed in it, the wanted states that it reached, and
those of `NOTES`. The two kinds of property are those of the model checker Stateright.
"""

import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from inspect import isfunction
from typing import Any, Final, Literal

from tclearn.config.user_code.plugins import STEP_SECONDS_MAX, Plugin
from tclearn.config.user_code.signatures import read_signature

Kind = Literal["always", "sometimes"]
Marks = frozenset[str]

NO_MARKS: Final[Marks] = frozenset()
UNCERTIFIED: Final = "uncertified"
"""The mark of a run in which an honest hospital decided without a certificate."""
EXCUSED_STALL: Final = "excused_stall"
"""The mark of a run that stalled after a double vote, if the protocol doesn't set `terminates`."""
NOTES: Final[Mapping[str, str]] = {
    UNCERTIFIED: "some decisions had no quorum of 'commit' behind them; a full run could not "
    "certify them",
    EXCUSED_STALL: "some runs stalled after an attacker voted twice; count both votes, and declare "
    "'terminates = True' to make this a violation",
}
"""The marks that are only remarks and no violations, with their explanations."""

_KIND: Final = "tclearn_property"
"""The attribute that marks a function as a property."""


def always[FunctionT](function: FunctionT) -> FunctionT:
    """Declare an invariant: of each honest hospital (``self``), or of the list of them all."""
    return _declare(function, "always")


def sometimes[FunctionT](function: FunctionT) -> FunctionT:
    """Declare a state that some run must reach: at one honest hospital (``self``), or at all."""
    return _declare(function, "sometimes")


def _declare[FunctionT](function: FunctionT, kind: Kind) -> FunctionT:
    plain = getattr(function, "__func__", function)  # inside a staticmethod
    if not isfunction(plain) or len(read_signature(plain).parameters) != 1:
        raise TypeError(f"@{kind} expects a function of one parameter: self, or hospitals")
    setattr(plain, _KIND, kind)
    return function


@dataclass(frozen=True, slots=True)
class _Property:
    kind: Kind
    name: str
    test: Plugin
    of_each: bool
    """Whether the property is tested on each hospital, instead of on the list of all hospitals."""

    @property
    def mark(self) -> str:
        return f"{self.kind} {self.name}"

    def is_marked(self, hospitals: Sequence[object]) -> bool:
        """Whether an invariant fails, or a wanted state is reached."""
        subjects = hospitals if self.of_each else [list(hospitals)]
        answers = self.test.calling(
            lambda: [_truth(self.test.made(subject)) for subject in subjects],
            f"in the property {self.name}",
            STEP_SECONDS_MAX,
        )
        if self.kind == "sometimes":
            return any(answers)
        if None in answers:
            self.test.refuse("True or False", "None")
        return not all(answers)


def _truth(answer: object) -> bool | None:
    return None if answer is None else bool(answer)


@dataclass(frozen=True, slots=True)
class OwnProperties:
    """The `@always` and `@sometimes` properties of a custom protocol; a built-in one has none."""

    declared: tuple[_Property, ...] = ()

    def observe(self, hospitals: Sequence[object], marks: Marks) -> Marks:
        """Return `marks` plus the invariants that fail now and the wanted states that are reached.

        `hospitals` holds the custom protocol object of each honest hospital.
        """
        new = [
            prop.mark
            for prop in self.declared
            if prop.mark not in marks and prop.is_marked(hospitals)
        ]
        return marks.union(new) if new else marks

    def failure(self, marks: Marks) -> str | None:
        """A message that names the first invariant that failed; None if none did."""
        failed = (
            prop.name for prop in self.declared if prop.kind == "always" and prop.mark in marks
        )
        return next((f"the protocol's property {name} does not hold" for name in failed), None)

    def report(self, marks: Marks) -> dict[str, Any]:
        """Return as JSON whether each property was met in a run, and which of `NOTES` apply.

        Keys without content are omitted.
        """
        properties: dict[str, dict[str, bool]] = {}
        for prop in self.declared:
            met = (prop.mark in marks) == (prop.kind == "sometimes")
            properties.setdefault(prop.kind, {})[prop.name] = met
        report = {"properties": properties, **{mark: mark in marks for mark in NOTES}}
        return {key: value for key, value in report.items() if value}


def find_properties(protocol: Plugin) -> OwnProperties:
    """The properties of a custom protocol: those of its class, its base classes and its module."""
    module = sys.modules.get(getattr(protocol.made, "__module__", ""))
    members: Mapping[str, Callable[..., object] | None] = {
        name: getattr(owner, name, None) for owner in (module, protocol.made) for name in dir(owner)
    }
    return OwnProperties(
        tuple(
            _Property(
                getattr(member, _KIND),
                name,
                Plugin(protocol.file, name, member, member.__code__.co_firstlineno),
                of_each="self" in read_signature(member).parameters,
            )
            for name, member in members.items()
            if isfunction(member) and hasattr(member, _KIND)
        )
    )
