"""Checks the keys and values of `faulty.fault`, which needs no valid scenario or question.

A study's fault is written like a scenario's, but without the keys that name hospitals, since the
study fills those in. It is validated here with a placeholder hospital.
"""

from collections.abc import Mapping
from functools import cache
from typing import Annotated, Any, Final

from tclearn.config.faults import Fault
from tclearn.config.mistakes import MistakeKind, Problem
from tclearn.config.names.vocabulary import COUNT_WORDS
from tclearn.config.parsing.document import Document, at
from tclearn.config.parsing.grammar import FILLS_HOSPITALS, JsonSchema
from tclearn.config.parsing.recovery import recover
from tclearn.config.schema.fields import Listed, Section
from tclearn.crypto.keys.identity import NodeId
from tclearn.loading.scenario import grammar

from ..execution.cell import fill_fault

HOSPITAL_KEYS: Final = ("hospital", "hospitals", "faulty")
"""The keys of a fault that the study fills in."""

HOSPITAL_KEYS_ADVICE: Final = (
    "is filled in by the study; remove it: 'faulty.count' says how many hospitals have the fault, "
    "and 'faulty.placement' which"
)

_PATH: Final = ("faulty", "fault")


class _Faults(Section):
    faults: Annotated[tuple[Fault, ...], Listed]


def check_form(fault: Mapping[str, Any]) -> tuple[list[Problem], dict[str, Any] | None]:
    """Validate a fault; return its errors, and the fault with suggested fixes (or None)."""
    if fault.get("kind") in ("partition", "firewall"):
        advice = "names its own hospitals, so it belongs under 'scenario.faults'"
        return [((*_PATH, "kind"), f"a {fault['kind']} {advice}")], None
    problems: list[Problem] = [
        ((*_PATH, key), HOSPITAL_KEYS_ADVICE) for key in fault if key in HOSPITAL_KEYS
    ]

    faults: Any = fill_fault(_without_filled(fault), (NodeId("any"),), fixes_hospitals=True)
    recovery = recover(
        Document("the fault", {"faults": faults}),
        lambda draft: _Faults.model_validate(draft.tree),
        _fault_schema(),
    )
    for mistake in recovery.mistakes:
        below = mistake.path[2:]
        # A scenario's hints name hospitals, which a study would refuse in turn.
        is_of_number = mistake.kind is MistakeKind.UNKNOWN_KEY and below[0] in COUNT_WORDS
        advice = HOSPITAL_KEYS_ADVICE if is_of_number else mistake.sentence
        problems.append(((*_PATH, *below), advice))
    if recovery.left_out or recovery.checked is None:
        return problems, None
    return problems, _without_filled(at(recovery.draft.tree, ("faults", 0)))


@cache
def _fault_schema() -> JsonSchema:
    return {**grammar(), FILLS_HOSPITALS: True}


def _without_filled(fault: Mapping[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in fault.items() if key not in HOSPITAL_KEYS}
