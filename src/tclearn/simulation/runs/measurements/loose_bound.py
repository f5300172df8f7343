"""Warns of a norm bound that leaves an attacker far more room than honest updates need.

Under a plain or masked mean, nothing else limits the weight of one hospital.
"""

import math
from collections.abc import Iterator, Sequence
from statistics import median
from typing import Final

from tclearn.config.scenario import Scenario
from tclearn.fl.models.model import parameter_count

from ...coalition.learning.plan import TrainingPlan
from ...coalition.learning.training.update_log import UpdateRow

LOOSE_FACTOR: Final = 4
"""A bound is loose if it is more than this many times the median honest norm."""


def warn_of_loose_bound(
    scenario: Scenario, plan: TrainingPlan, updates: Sequence[UpdateRow]
) -> Iterator[str]:
    """Yield a warning with the typical honest norm, if the bound is loose."""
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
        yield (
            f"the norm bound {verb} {bound:g}, but the median honest update has a norm of "
            f"{typical:.2g}, so one attacker can weigh as much as {bound / typical:,.0f} "
            "hospitals"
        )
