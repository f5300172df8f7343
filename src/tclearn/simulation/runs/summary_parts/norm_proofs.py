"""The results of norm proofs, from a run and its ledger.

A proof bounds the length of an update and says nothing of its direction: poisoned updates are
proven, too. Output therefore names the bound and never says "proven" alone.
"""

import math
import re
from collections.abc import Sequence
from dataclasses import dataclass
from statistics import fmean
from typing import TYPE_CHECKING

from tclearn.crypto.keys.identity import natural_sort_key
from tclearn.formatting.humanize import plural

from .part import Detail, Lines, StoppedRun

if TYPE_CHECKING:
    from tclearn.ledger.format.norm import NormRule

    from ...coalition.learning.training.update_log import Origin

_CLIP = re.compile(r"/clip=(0x1\.[0-9a-f]{13}p[+-][0-9]{1,3})/")
"""The bound in `fl.quantize.Quantizer.name`; that module loads torch, which an audit avoids."""

_ROUNDINGS = {
    "truncate": (
        "truncation",
        0.2,
        "shrinks honest updates: set proof.rounding to unbiased, or lower proof.norm_bound",
    ),
    "unbiased": (
        "unbiased rounding",
        1.0,
        "adds noise with a larger norm than an honest update: lower proof.norm_bound",
    ),
}
"""By rounding: its name, the error above which it may harm learning, and the harm with a remedy."""


@dataclass(frozen=True, slots=True, kw_only=True)
class NormProofs:
    """The norm proofs of a run, counted."""

    norm_bound: float
    """The largest Euclidean norm of an update."""
    updates: int
    """Updates submitted."""
    proven: int
    """The updates in a recorded candidate, whose proofs were verified."""
    poisoned: int
    """Poisoned updates among the proven ones."""
    honest: int
    """Honest updates submitted."""
    honest_clipped: int
    """The honest updates that exceeded the bound and were scaled down to it."""
    verified_by: tuple[str, ...]
    """The hospitals that gave a verdict on a candidate with proofs, and so verified them first."""
    statistics_share: float | None = None
    """With batch normalisation: the share of running statistics in honest squared norms."""
    rounding: str | None = None
    """The rounding mode; None, like `rounding_error`, if the stored run did not record it."""
    rounding_error: float | None = None
    """The mean error from rounding an honest update to integers, as a share of its norm."""


def measure_proofs(run: StoppedRun) -> NormProofs | None:
    """Count the norm proofs of a run; None if its updates have no bound."""
    norm, outcome = run.coalition.plan.norm, run.outcome
    if norm is None:
        return None
    updates = outcome.counted_updates
    proven = [row for row in updates if row.fate != "left-out"]
    honest = [row for row in updates if not row.origin.poisoned]
    slots = {row.slot for row in proven}
    verifiers = {row.instance.partition("/")[0] for row in outcome.verdicts if row.slot in slots}
    return NormProofs(
        norm_bound=norm.quantizer.clip,
        updates=len(updates),
        proven=len(proven),
        poisoned=sum(row.origin.poisoned for row in proven),
        honest=len(honest),
        honest_clipped=sum(row.origin.over_bound for row in honest),
        verified_by=tuple(sorted(verifiers, key=natural_sort_key)),
        statistics_share=_statistics_share([row.origin for row in honest]),
        rounding=norm.quantizer.rounding.value,
        rounding_error=fmean(row.origin.rounding_error for row in honest) if honest else None,
    )


def _statistics_share(origins: Sequence["Origin"]) -> float | None:
    shares = [
        (origin.statistics_norm / origin.norm) ** 2
        for origin in origins
        if origin.statistics_norm is not None and 0 < origin.norm < math.inf
    ]
    return sum(shares) / len(shares) if shares else None


def proven_words(norm_bound: float) -> str:
    """Phrase what a valid norm proof guarantees, such as "norm at most 2, proven"."""
    return f"norm at most {norm_bound:g}, proven"


def rule_words(rule: "NormRule") -> str:
    """Phrase the norm bound that a genesis requires; in integer units for an unknown quantiser."""
    bound = read_norm_bound(rule)
    return f"integer {proven_words(rule.bound)}" if bound is None else proven_words(bound)


def read_norm_bound(rule: "NormRule") -> float | None:
    """Read the real-valued norm bound from a genesis's rule; None for an unknown quantiser."""
    clip = _CLIP.search(rule.quantiser)
    return float.fromhex(clip[1]) if clip else None


def proof_rows(proofs: NormProofs | None, *, is_guided: bool = False) -> Lines:
    """Yield the lines on the proven updates, and on what the bound did to honest ones."""
    if proofs is None:
        return
    poisoned = f" ({proofs.poisoned} poisoned)" if proofs.poisoned else ""
    counted = f"{proofs.proven} of {plural(proofs.updates, 'update')}{poisoned}"
    verifiers = plural(len(proofs.verified_by), "hospital")
    proven = f"{proven_words(proofs.norm_bound)} for {counted}, verified by {verifiers}"
    if left_out := proofs.updates - proofs.proven:
        proven += f"; {left_out} did not reach the ledger, not counting those that were postponed"
    yield Detail("proofs", proven)
    if is_guided:
        return  # every honest update is scaled to the bound
    honest = plural(proofs.honest, "honest update")
    clipped = f"{proofs.honest_clipped} of {honest} exceeded the bound"
    remedy = None
    if proofs.rounding in _ROUNDINGS and proofs.rounding_error is not None:
        name, error_max, harm = _ROUNDINGS[proofs.rounding]
        clipped += (
            f"; {name} to integers changed the updates by {100 * proofs.rounding_error:.1f} %"
        )
        remedy = f"{name} {harm}" if proofs.rounding_error > error_max else None
    if proofs.statistics_share is not None:
        share = f"{100 * proofs.statistics_share:.0f} % of the squared norm"
        clipped += f"; BatchNorm statistics took {share}"
    yield Detail("clipped", clipped)
    if remedy is not None:
        yield "rounding", remedy
