"""Reads the poisoners among a scenario's own faults, as roles and as a plan for the search.

The search ignores the faults of the scenario file and adds its own attackers. The attacks that the
user has *declared* there become extra candidates, so the result is never weaker than them.
"""

from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import Final

from tclearn.config.faults import Bias, Fault, Hide, Poison
from tclearn.crypto.keys.identity import NodeId

from .attacks import POISONINGS, STRENGTH_KEYS, AttackPlan, Hiding, Role

_KEYS_SET_BY_PLAN: Final = frozenset(
    {"kind", "hospital", "from_round", "until_round", "accepts", "false_scores"}
)
_NOT_SEARCHED: Final = frozenset({"forges", "claims", "stolen_key"})
"""The keys that attack proofs, messages or keys, and not the learning."""
_VARIANT_KEYS: Final = frozenset({"direction", "per_weight", "waits"})


def list_declared_roles(faults: Sequence[Fault]) -> tuple[Role, ...]:
    """Return a role for each distinct poisoning fault; it always attacks, and always accepts."""
    return tuple(dict.fromkeys(_read_role(fault) for fault in faults if isinstance(fault, Poison)))


def read_declared_plan(faults: Sequence[Fault]) -> AttackPlan:
    """Convert a scenario's poisoners into a plan that keeps their rounds, verdicts and hiding.

    A hospital with several poisoning faults keeps only its first.
    """
    roles: dict[NodeId, Role] = {}
    for fault in faults:
        if isinstance(fault, Poison) and fault.hospital not in roles:
            roles[fault.hospital] = replace(
                _read_role(fault),
                first_round=fault.from_round,
                last_round=fault.until_round,
                verdict="accept" if fault.accepts else "honest",
            )
    for fault in faults:
        # A role has one verdict for all rounds; as in a run, an acceptance overrules a rejection.
        if isinstance(fault, Bias) and (role := roles.get(fault.hospital)):
            verdict = role.verdict if role.verdict == "accept" else fault.verdict
            roles[fault.hospital] = replace(role, verdict=verdict)
        if isinstance(fault, Hide) and fault.hospital in roles:
            hiding = Hiding(fault.shows, fault.prefers)
            roles[fault.hospital] = replace(roles[fault.hospital], hiding=hiding)
    return AttackPlan.assign(list(roles), list(roles.values()))


def _read_role(fault: Poison) -> Role:
    left_out = set(_KEYS_SET_BY_PLAN | _NOT_SEARCHED)
    settings = fault.model_dump(mode="json", exclude=left_out, exclude_none=True)
    for key in _VARIANT_KEYS & settings.keys():
        if settings[key] == type(fault).model_fields[key].default:
            del settings[key]  # so that the role equals the listed one, and runs only once
    name = Path(settings["file"]).name if "file" in settings else settings["attack"]
    if name in POISONINGS:
        del settings["attack"]
    strength = settings.pop(STRENGTH_KEYS[name]) if name in STRENGTH_KEYS else None
    return Role(name, strength, settings=settings, lies=fault.false_scores)
