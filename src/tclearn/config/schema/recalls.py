"""The `recall` section: how hospitals monitor accepted models, and when they request a rollback."""

from collections.abc import Mapping
from typing import Annotated, Literal

from pydantic import Field

from .data_section import ClassName
from .fields import (
    FACTOR_MAX,
    HospitalRef,
    Listed,
    OpenFractionPpm,
    Round,
    Section,
    yaml_default,
)

_Watched = Literal["backdoor", "harm", "key"]
_Value = Annotated[float, Field(ge=-FACTOR_MAX, le=FACTOR_MAX)]


class ReportedBackdoor(Section):
    """A trigger reported from outside; hospitals test whether the model responds to it."""

    trigger: Annotated[Mapping[str, _Value], Field(min_length=1, max_length=1000)]
    """The features of the trigger, with the values that the model receives: standard deviations
    from the mean, or raw values if `data.prepare` neither scales nor normalises them."""

    called: ClassName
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
