"""Warns of settings under which tolerated attackers can spoil every decryption of a sum."""

from collections.abc import Iterator

from tclearn.config.scenario import Scenario
from tclearn.formatting.humanize import plural
from tclearn.ledger.format.selection import count_tolerated

from ...coalition.aggregation.decryption import count_spoilers_min
from ...coalition.learning.combination.sum_sizes import count_encrypted_min, has_joint_key
from ...coalition.learning.plan import TrainingPlan
from ...coalition.wire.joint_key import count_attempts


def warn_of_false_shares(scenario: Scenario, plan: TrainingPlan) -> Iterator[str]:
    """Warn if a tolerated number of attackers could block threshold decryption with false shares.

    That is so if a leader cannot try enough sets of key holders to find one without a liar.
    """
    section, norm = scenario.protection, plan.norm
    if section is None or norm is None or not has_joint_key(scenario):
        return
    holder_count = len(scenario.hospitals)
    tolerated = count_tolerated(holder_count)

    def count_spoilers(openers: int) -> int:
        attempts_max = count_attempts(norm.rule, scenario.rounds, holder_count, openers)
        return count_spoilers_min(holder_count, openers, attempts_max)

    default = count_encrypted_min(scenario)
    openers = section.openers or default
    if (spoiler_count := count_spoilers(openers)) > tolerated:
        return
    remedy = "masks withstand them: set protection.aggregation: masking"
    if count_spoilers(default) > tolerated:
        remedy = f"write protection.openers: {default}, which may withstand fewer colluders"
    yield (
        f"with {openers} decryptors among {holder_count} hospitals, "
        f"{plural(spoiler_count, 'attacker')} could cost rounds by sending false decryption "
        f"shares; {remedy}"
    )
