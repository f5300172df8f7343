"""Detects attacks on agreement that had enough hospitals, but no candidate or no time to act.

If the candidate or its verdicts come too late, all hospitals decide the same empty block. Such a
slot can neither fork nor adopt a bad model, however many hospitals lie.
"""

from collections.abc import Iterator, Sequence

from tclearn.config.faults import Bias, Fault, Partition, Twin, hospital_of
from tclearn.config.scenario import Scenario
from tclearn.config.schema.quorum_sets import declared_quorum_sets
from tclearn.config.user_code.plugin_refs import is_plugin
from tclearn.consensus.quorums.sets import QuorumSets, greatest_quorum
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.adversaries.expansion import expand_faults
from tclearn.simulation.adversaries.fault_log import FaultAccount
from tclearn.simulation.adversaries.fault_model import down_hospitals
from tclearn.simulation.adversaries.splitting import splits
from tclearn.simulation.consensus_only.outcome import TrialOutcome
from tclearn.simulation.consensus_only.trial import Trial
from tclearn.simulation.consensus_only.values import derive_slot_values

from ..measures import Row


def account_for_empty_slots(trial: Trial, outcome: TrialOutcome) -> Iterator[FaultAccount]:
    """If every slot decided the empty block, yield a record that the attack never acted.

    The attack is a `split` fault or a quorum of false acceptances.
    """
    if trial.mode == "bare" or not trial.faults:
        return
    decisions = [
        decision
        for instance, decided in outcome.decisions.items()
        if hospital_of(instance) not in outcome.lying
        for decision in decided
    ]
    if any(
        decision.value != derive_slot_values(decision.slot, salt=trial.salt).absent
        for decision in decisions
    ):
        return
    if not decisions and is_plugin(trial.protocol):
        return  # a user's protocol may withstand the attack by waiting for more than a quorum

    yield from _account_for_split(trial.faults, trial.quorum_sets)
    biases = (fault for fault in trial.faults if isinstance(fault, Bias))
    accepting = tuple(bias.hospital for bias in biases if bias.verdict == "accept")
    if greatest_quorum(frozenset(accepting), trial.quorum_sets):
        yield FaultAccount(kind="bias", hospitals=accepting, acted=False)


def account_for_time_limit(row: Row, run: Trial | Scenario) -> Iterator[FaultAccount]:
    """If the time limit came before a fork, yield a record that the `split` fault never acted."""
    if row.get("agreement") != "held" or row.get("termination") != "undecided":
        return
    if isinstance(run, Trial):
        protocol, faults, quorum_sets = run.protocol, run.faults, run.quorum_sets
    elif run.protocol.voters:
        return  # a split waits for a committee that it can fork, and the run records if none came
    else:
        protocol, faults = run.protocol.name, expand_faults(run).faults
        quorum_sets = declared_quorum_sets(run.protocol, run.hospitals)
    if protocol == "authority" or is_plugin(protocol):
        return  # a side may wait for ever, although it has a quorum
    down = down_hospitals(faults)
    running = {name: quorum_set for name, quorum_set in quorum_sets.items() if name not in down}
    yield from _account_for_split(faults, running)


def _account_for_split(faults: Sequence[Fault], sets: QuorumSets) -> Iterator[FaultAccount]:
    twins = tuple(fault.hospital for fault in faults if isinstance(fault, Twin))
    partitions = (fault for fault in faults if isinstance(fault, Partition))
    if any(_separates_quorums(partition, twins, sets) for partition in partitions):
        yield FaultAccount(kind="split", hospitals=twins, acted=False)


def _separates_quorums(partition: Partition, twins: tuple[NodeId, ...], sets: QuorumSets) -> bool:
    """Whether a partition lasts, and each of its sides has a quorum with an honest hospital."""
    sides = (set(sets).intersection(map(hospital_of, group)) for group in partition.groups)
    return partition.heal_us is None and all(
        splits(side.difference(twins), side.intersection(twins), sets, deletion=False)
        for side in sides
    )
