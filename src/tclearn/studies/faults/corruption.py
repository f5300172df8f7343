"""Corruption during a run: an attacker steals one key after another while a partition lasts.

A *twin* is a second instance of a hospital that signs with the same key. Below, n is the number of
hospitals and q the quorum size.

All hospitals begin honestly, and one side of the partition decides. With each stolen key the
attacker runs a twin on the other side. It needs 2q - n twins before the partition heals, because
the other side then learns the first decision.
"""

from pydantic import Field

from tclearn.config.faults import Split, Twin, twin_of
from tclearn.config.scenario import Scenario
from tclearn.config.schema.fields import PositiveDurationUs, Section
from tclearn.simulation.adversaries.expansion import expand_split


class CorruptionSection(Section):
    """The pace of a `split` whose hospitals are corrupted during the run."""

    every_us: PositiveDurationUs = Field(alias="every")
    """The time needed to corrupt one more hospital."""

    heal_us: PositiveDurationUs = Field(alias="heal")
    """The time at which the attacker's partition heals."""

    @property
    def in_time(self) -> int:
        """How many hospitals can be corrupted before the partition heals."""
        return (self.heal_us - 1) // self.every_us


def corrupt_gradually(scenario: Scenario, corruption: CorruptionSection) -> Scenario:
    """Expand the last fault, a split, so that each twin is isolated until its key is stolen."""
    *others, split = scenario.faults
    assert isinstance(split, Split)  # noqa: S101  # the plan refuses any other fault
    attacked = scenario.model_copy(update={"faults": expand_split(split, scenario)})
    if not attacked.faults:  # no set of hospitals splits this coalition
        return scenario
    *lies, cut = attacked.faults
    cuts = [cut.model_copy(update={"heal_us": corruption.heal_us})]
    twins = [twin_of(fault.hospital) for fault in lies if isinstance(fault, Twin)]
    for number, twin in enumerate(twins, 1):
        rest = tuple(instance for instance in attacked.instances if instance != twin)
        isolated = {"groups": ((twin,), rest), "heal_us": number * corruption.every_us}
        cuts.append(cut.model_copy(update=isolated))
    return scenario.model_copy(update={"faults": (*others, *lies, *cuts)})
