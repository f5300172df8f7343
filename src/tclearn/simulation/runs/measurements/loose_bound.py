"""Warns of a norm bound that leaves an attacker far more room than honest updates need.

Under a plain or masked mean, nothing else limits the weight of one hospital.
"""

import math
from collections.abc import Iterator, Sequence
from decimal import ROUND_CEILING, Context
from statistics import median
from typing import Final

from tclearn.config.constraints.guide import may_add_guide
from tclearn.config.scenario import Scenario
from tclearn.config.schema.sections import ProofSection
from tclearn.fl.models.model import parameter_count

from ...coalition.learning.plan import TrainingPlan
from ...coalition.learning.training.update_log import UpdateRow

LOOSE_FACTOR: Final = 4
"""A bound is loose if it is more than this many times the median honest norm."""


def warn_of_loose_bound(
    scenario: Scenario, plan: TrainingPlan, updates: Sequence[UpdateRow]
) -> Iterator[str]:
    """Yield a warning with the typical honest norm and a better setting, if the bound is loose."""
    proof = scenario.proof
    is_filtered = scenario.selection is not None or scenario.admission is not None
    is_plain_mean = scenario.training.scheme == "fedavg" and plan.takes_mean and not is_filtered
    honest_norms = [row.origin.norm for row in updates if not row.origin.poisoned]
    norms = [norm for norm in honest_norms if 0 < norm < math.inf]
    if proof is None or scenario.has_guide or not is_plain_mean or not norms:
        return
    typical = median(norms)
    needed = typical
    if plan.privacy is not None and plan.privacy.level == "hospital":
        needed = plan.privacy.longest(parameter_count(plan.model))  # a lower bound is refused
    bound = math.hypot(*(layer.norm_bound for layer in proof.layers)) or proof.norm_bound
    if bound > LOOSE_FACTOR * needed:
        verb = "is" if proof.adaptive is None else "starts at"
        guide = ", or set proof.guide to root" if may_add_guide(scenario) else ""
        yield (
            f"the norm bound {verb} {bound:g}, but the median honest update has a norm of "
            f"{typical:.2g}, so one attacker can weigh as much as {bound / typical:,.0f} "
            f"hospitals: {_advise(proof, _round_up(needed))}{guide}"
        )


def _advise(proof: ProofSection, bound: float) -> str:
    """The settings that lower the bound, with those that must follow it."""
    advice = f"set proof.norm_bound to {bound:g}"
    adaptive = proof.adaptive
    if adaptive is not None and adaptive.floor > bound / adaptive.factor:
        advice += f" and proof.adaptive.floor to {bound / adaptive.factor / 2:.1g}"
    if proof.layers:
        advice += ", and lower the bounds in proof.layers to fit"
    return advice


def _round_up(number: float) -> float:
    """Round up to two significant digits."""
    return float(Context(prec=2, rounding=ROUND_CEILING).create_decimal(number))
