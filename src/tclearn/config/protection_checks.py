"""Checks that a scenario's protection settings can provide what they promise."""

from collections.abc import Iterator, Sequence

from tclearn.ledger.format.protection import MEMBERS_MAX, MEMBERS_MIN

from .checks import Path, Problem
from .faults import Fault, Poison
from .sections import ProofSection, ProtectionSection, ProtocolSection


def problems_in_protection(
    protection: ProtectionSection | None,
    protocol: ProtocolSection,
    hospitals: Sequence[str],
    *,
    founder_count: int,
    scheme: str,
    proven: bool,
    asks: bool,
    stops: bool,
) -> Iterator[Problem]:
    """Check that secure aggregation is possible, and that each sum has several updates."""
    if protection is None:
        return
    yield from _breaks_in_trust(protection)
    yield from _breaks_in_keys(protection, hospitals)
    mode = protection.aggregation
    if mode == "clear":
        return
    path: Path = ("protection", "aggregation")
    if scheme != "fedavg":
        yield (
            path,
            (
                f"'{mode}' reveals only the sum of updates, and needs scheme 'fedavg', found "
                f"'{scheme}'"
            ),
        )
    if not proven:
        advice = "add a section such as proof: {norm_bound: 1.0}"
        yield path, f"'{mode}' needs proofs to verify the aggregate; {advice}"
    if mode == "masking" and (protocol.name == "authority" or protocol.rule != "two-thirds"):
        why = "a fork of the ledger would expose individual updates"
        yield path, f"'masking' needs the rule 'two-thirds' and no authority: {why}"
    if asks and mode != "masking":
        yield ("notices",), f"'{mode}' requires a fixed membership; remove one of the two"
    if stops and mode != "masking":
        yield (
            ("ledger", "barrier_every"),
            f"'{mode}' cannot resume from a barrier; remove one of the two",
        )
    count = founder_count if founder_count < MEMBERS_MIN else len(hospitals)
    if not MEMBERS_MIN <= count <= MEMBERS_MAX:
        problem = f"needs {MEMBERS_MIN} to {MEMBERS_MAX} hospitals, found {count}"
        yield path, f"'{mode}' {problem}"


def problems_in_privacy(*, fit: str, reviewed: bool) -> Iterator[Problem]:
    """Check that training rows leave a hospital only through noised updates."""
    if fit == "federated":
        why = "'federated' publishes exact sums of training rows, so no epsilon would hold"
        yield ("data", "prepare", "fit"), f"{why}; use 'global', or remove privacy"
    if reviewed:
        why = "reviewers receive training images or exact sums, so no epsilon would hold"
        yield ("review",), f"{why}; remove review or privacy"


def problems_in_defences(
    proof: ProofSection | None,
    protection: ProtectionSection | None,
    faults: Sequence[Fault],
    *,
    pipeline: bool,
    score: str,
) -> Iterator[Problem]:
    """Check the adaptive bound and the search, and the attacks that evade it."""
    adaptive, search = proof and proof.adaptive, protection and protection.search
    if proof and adaptive and adaptive.floor > (highest := proof.norm_bound / adaptive.factor):
        expected = f"expected at most {highest:g}, one step below norm_bound"
        yield ("proof", "adaptive", "floor"), f"{expected}, found {adaptive.floor:g}"
    if protection and search and protection.aggregation != "masking":
        actual = f"found '{protection.aggregation}'"
        yield ("protection", "search"), f"needs aggregation 'masking', {actual}"
    if search and score == "return":
        yield ("protection", "search"), "needs the gradient of a classifier's loss, found a policy"
    if pipeline and adaptive:
        why = "with proof.adaptive, the next bound is known only after the decision"
        yield ("training", "pipeline"), f"{why}; remove one of the two"
    for index, fault in enumerate(faults):
        if isinstance(fault, Poison) and fault.evades and not search:
            yield ("faults", index, "evades"), "there is no search to evade; add protection.search"


def _breaks_in_trust(protection: ProtectionSection) -> Iterator[Problem]:
    """Check that the section provides what its level of trust promises."""
    trust, mode = protection.trust, protection.aggregation
    if trust != "A" and protection.transport == "none":
        problem = "an eavesdropper can read them with transport 'none'; use 'hybrid'"
        yield ("protection", "trust"), f"'{trust}' keeps models among the members, and {problem}"
    if trust == "C" and mode != "masking":
        why = {
            "clear": "the leader sees them with 'clear'",
            "he-threshold": "'he-threshold' hides them only from members that follow the protocol",
            "he-single-key": "one hospital can decrypt them with 'he-single-key'",
        }[mode]
        yield ("protection", "trust"), f"'C' hides updates from every member; {why}; use 'masking'"


def _breaks_in_keys(protection: ProtectionSection, hospitals: Sequence[str]) -> Iterator[Problem]:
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
