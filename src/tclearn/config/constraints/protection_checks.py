"""Checks that a scenario's `protection` and `proof` settings can provide what they promise.

`protection.trust` states the goal: with level A anybody may see the models, B keeps them among the
members, and C also hides each update from every member. "Openers" are the hospitals that decrypt a
sum together under threshold encryption; the "holder" has the single key otherwise.
"""

from collections.abc import Iterator, Sequence

from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.protection import MEMBERS_MAX, MEMBERS_MIN

from ..mistakes import Problem
from ..schema.quorum_sets import build_quorum_sets
from ..schema.sections import ProofSection, ProtectionSection, ProtocolSection


def problems_in_protection(
    protection: ProtectionSection | None, hospitals: Sequence[str], founder_count: int
) -> Iterator[Problem]:
    """Check the level of trust, the holders of keys, and that each sum has several updates."""
    if protection is None:
        return
    yield from _problems_in_trust(protection)
    yield from _problems_in_keys(protection, hospitals)
    mode = protection.aggregation
    count = founder_count if founder_count < MEMBERS_MIN else len(hospitals)
    if mode != "clear" and not MEMBERS_MIN <= count <= MEMBERS_MAX:
        problem = f"needs {MEMBERS_MIN} to {MEMBERS_MAX} hospitals, found {count}"
        yield ("protection", "aggregation"), f"'{mode}' {problem}"


def problems_in_masked_slices(
    protection: ProtectionSection | None, protocol: ProtocolSection, founders: Sequence[NodeId]
) -> Iterator[Problem]:
    """Check that each slice has more than two thirds of the founders, if they mask updates."""
    if protection is None or protection.aggregation != "masking":
        return
    from tclearn.ledger.membership import find_small_slice  # loads the whole ledger format

    if mismatch := find_small_slice(build_quorum_sets(protocol.quorum_sets, founders)):
        expected, found = mismatch
        advice = "raise its thresholds, because a fork would expose updates"
        yield ("protocol", "quorum_sets"), f"expected {expected}, found {found}; {advice}"


def problems_in_proof(proof: ProofSection | None) -> Iterator[Problem]:
    """Check that an adaptive bound has room to move."""
    adaptive = proof and proof.adaptive
    if proof and adaptive and adaptive.floor > (highest := proof.norm_bound / adaptive.factor):
        expected = f"expected at most {highest:g}, one step below norm_bound"
        yield ("proof", "adaptive", "floor"), f"{expected}, found {adaptive.floor:g}"


def _problems_in_trust(protection: ProtectionSection) -> Iterator[Problem]:
    """Check that the section provides what its level of trust promises."""
    trust, mode = protection.trust, protection.aggregation
    if trust != "A" and protection.transport == "none":
        problem = "an eavesdropper can read them with transport 'none'; use 'hybrid'"
        yield ("protection", "trust"), f"'{trust}' keeps models among the members, and {problem}"
    if trust == "C" and mode != "masking":
        why = {
            "clear": "the leader sees them with 'clear'",
            "he-threshold": "'he-threshold' trusts the dealer of its key",
            "he-single-key": "one hospital can decrypt them with 'he-single-key'",
        }[mode]
        yield ("protection", "trust"), f"'C' hides updates from every member; {why}; use 'masking'"


def _problems_in_keys(protection: ProtectionSection, hospitals: Sequence[str]) -> Iterator[Problem]:
    """Check the holders of the keys that decrypt sums."""
    mode, openers, holder = protection.aggregation, protection.openers, protection.holder
    if openers is not None and mode != "he-threshold":
        yield ("protection", "openers"), f"requires 'he-threshold', found '{mode}'"
    elif openers is not None and openers > len(hospitals):
        there = f"there are {len(hospitals)} hospitals"
        yield ("protection", "openers"), f"{openers} cannot decrypt a sum: {there}"
    elif openers is not None and 2 * openers <= len(hospitals):
        why = f"{openers} of {len(hospitals)} could decrypt a different sum than the others"
        yield ("protection", "openers"), f"{why}; use {len(hospitals) // 2 + 1} or more"
    if holder is not None and mode != "he-single-key":
        yield ("protection", "holder"), f"requires 'he-single-key', found '{mode}'"
    elif holder is not None and holder not in hospitals:
        yield ("protection", "holder"), f"there is no hospital {holder!r}"
