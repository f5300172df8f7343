"""The `recall` section of a scenario: how hospitals watch the models that they have accepted."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Annotated, Literal

from pydantic import Field

from tclearn.crypto.keys.identity import NodeId

from ..constraints.checks import Problem, unknown_hospital
from ..faults import Fault, Poison
from .data_section import Word
from .fields import (
    FACTOR_MAX,
    HospitalRef,
    Listed,
    OpenFractionPpm,
    Round,
    Section,
    yaml_default,
)
from .notices import MembershipChange, Notice, Replace, Rotate

_Watched = Literal["backdoor", "harm", "key"]
_Value = Annotated[float, Field(ge=-FACTOR_MAX, le=FACTOR_MAX)]


class ReportedBackdoor(Section):
    """A trigger reported from outside; hospitals test whether the model responds to it."""

    trigger: Annotated[Mapping[str, _Value], Field(min_length=1, max_length=1000)]
    """The features of the trigger, with the values that the model receives: standard deviations
    from the mean, or raw values if `data.prepare` neither scales nor normalises them."""

    called: Word
    """The class that the trigger is said to produce."""

    to: Annotated[tuple[HospitalRef, ...], Listed] = ()
    """The hospitals that receive the report; by default all."""

    from_round: Round = 1
    """The round in which the report arrives."""


class RecallSection(Section):
    """Hospitals examine accepted models, and request a rollback when they find harm."""

    watch: Annotated[tuple[_Watched, ...], Listed] = ("backdoor", "harm", "key")
    """The harms to look for: single-feature triggers (`backdoor`), a loss of accuracy on the shared
    or local validation set (`harm`), and updates signed with a leaked key (`key`)."""

    every: Annotated[int, Field(ge=1, le=99)] = 1
    """The rounds between two examinations. The last model is always examined."""

    depth: Annotated[int, Field(ge=1, le=99)] = 20
    """The number of earlier models that the current one is compared with; at least `every`."""

    effect_ppm: OpenFractionPpm = Field(default=yaml_default("25 %"), alias="effect")
    """The increase in a trigger's effect on the shared validation set G that counts as a
    backdoor."""

    significance_ppm: OpenFractionPpm = Field(default=yaml_default("1 %"), alias="significance")
    """The significance level of one test for a loss of accuracy."""

    reported: Annotated[tuple[ReportedBackdoor, ...], Listed, Field(max_length=100)] = ()
    """Backdoors that are reported from outside."""

    trust: Annotated[tuple[HospitalRef, ...], Listed] = ()
    """The hospitals whose findings the others accept even if they cannot confirm them."""


def hospitals_with_stolen_keys(faults: Iterable[Fault]) -> list[NodeId]:
    """The hospitals whose first key is stolen, sorted."""
    return sorted(
        {each.hospital for each in faults if isinstance(each, Poison) and each.stolen_key}
    )


def problems_in_recall(
    recall: RecallSection | None, hospitals: Sequence[NodeId]
) -> Iterator[Problem]:
    """Check that the hospitals exist."""
    if recall is None:
        return
    hospital_names = frozenset(hospitals)
    for index, name in enumerate(recall.trust):
        yield from unknown_hospital(("recall", "trust", index), name, hospital_names)
    for index, report in enumerate(recall.reported):
        for place, name in enumerate(report.to):
            yield from unknown_hospital(
                ("recall", "reported", index, "to", place), name, hospital_names
            )


def problems_in_thefts(faults: Sequence[Fault], notices: Sequence[Notice]) -> Iterator[Problem]:
    """Check that a stolen key is a founder's only key."""
    changing = {
        each.hospital for each in notices if isinstance(each, MembershipChange | Rotate | Replace)
    }
    for index, fault in enumerate(faults):
        if not isinstance(fault, Poison) or not fault.stolen_key:
            continue
        path = ("faults", index, "stolen_key")
        if fault.hospital in changing:
            yield path, f"'{fault.hospital}' also changes its key or membership; remove that notice"
