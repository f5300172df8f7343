"""Warns about study settings that have less effect on the runs than their author may expect."""

from collections.abc import Iterator, Sequence

from tclearn.config.faults import Crash, Firewall, Partition, Silence
from tclearn.config.mistakes import Problem
from tclearn.simulation.adversaries.expansion import find_unusable
from tclearn.simulation.adversaries.fault_model import crashing_hospitals

from ..execution.cell import SPLIT, parse_roles
from ..execution.task import CellTask
from .axes import Axis
from .family import Family
from .fidelity import states_verdicts
from .schema import SEARCHES, Study


def list_unheeded(
    study: Study, axes: Sequence[Axis], families: Sequence[Family]
) -> Iterator[Problem]:
    """Yield each key that does less than its author may think, with the reason."""
    # A calibration gives both probabilities, whether or not its user needs them.
    lenient = [family for family in families if family.task.poisoned_ppm]
    is_written = study.calibration is None and states_verdicts(study, axes)
    if lenient and is_written and not any(map(_judges_poison, lenient)):
        advice = "add a fault of the kind poison, or set verdicts.good"
        yield (
            ("verdicts", "poisoned"),
            f"has no effect, as no poisoned model is checked; {advice}",
        )

    tasks = [family.task for family in families]
    searched = [task.scenario for task in tasks if SEARCHES.intersection(task.adversaries)]
    if any(crashing_hospitals(scenario.faults) for scenario in searched):
        problem = (
            "the searches 'guided' and 'exploration' ignore the scenario's crashed and silent "
            "hospitals, and may make them lie; the other adversaries respect those faults"
        )
        yield ("question", "adversaries"), problem
    if any(map(_omits_searches, families)):
        problem = (
            "the searches 'guided' and 'exploration' are left out where a hospital is down, "
            "because they would ignore that; name them alone to search with all hospitals"
        )
        yield ("question", "adversaries"), problem
    split = [task.scenario for task in tasks if _splits(task)]
    if any(crashing_hospitals(scenario.faults) - find_unusable(scenario) for scenario in split):
        problem = (
            "a split ignores a crash or silence that lasts only part of the run, "
            "so it may miss a fork by other hospitals"
        )
        yield ("scenario", "faults"), problem

    yield from _list_relayed(tasks)
    if _resplits_full_batches(tasks):
        problem = (
            "each hospital sets patients aside for validation, so different splits train on "
            "different patients; with 0 %, their full batches add up to the same data"
        )
        yield ("data", "local_fraction"), problem


def _list_relayed(tasks: Sequence[CellTask]) -> Iterator[Problem]:
    """Warn about faults on a sparse network that leave a hospital still relaying messages."""
    routed = [task for task in tasks if task.scenario.network.graph != "complete"]
    # Whoever compares both settings knows the difference.
    always_relays = all(task.scenario.network.relays_when_crashed for task in routed)
    if always_relays and any(_has_fault(task, Crash) for task in routed):
        problem = "crashed hospitals still relay messages; with false, a crash can cut the graph"
        yield ("network", "relays_when_crashed"), problem
    if any(_has_fault(task, Silence, Partition, Firewall) for task in routed):
        problem = (
            "a silence, partition or firewall stops messages by their sender and receiver, "
            "and not at the hospitals that relay them"
        )
        yield ("network", "graph"), problem


def _has_fault(task: CellTask, *kinds: type) -> bool:
    faults = task.scenario.faults
    if task.fault and not task.finds_own_hospitals:
        faults += parse_roles(task.fault, task.scenario)
    return any(isinstance(fault, kinds) for fault in faults)


def _resplits_full_batches(tasks: Sequence[CellTask]) -> bool:
    """Whether the study compares FedSGD across data splits that leave different rows for training.

    In theory FedSGD does not depend on the split, but each hospital holds out validation rows.
    """
    scenarios = [task.scenario for task in tasks if task.fidelity != "protocol"]
    splits = {
        (len(scenario.hospitals), scenario.data.partition, scenario.data.alpha)
        for scenario in scenarios
        if scenario.training.batch_size == "all"
        and (scenario.training.steps or scenario.training.epochs) == 1
        if scenario.data.local_fraction_ppm
    }
    return len(splits) > 1


def _judges_poison(family: Family) -> bool:
    """Whether a cell of a family has verdicts, and a hospital that spoils its candidates."""
    task = family.task
    kinds: set[str] = {fault.kind for fault in task.scenario.faults}
    if task.fault and (task.chance or any(family.counts or ())):
        kinds.add(task.fault.get("kind", ""))
    return task.judged and not kinds.isdisjoint({"poison", "frame"})


def _omits_searches(family: Family) -> bool:
    is_asked = not SEARCHES.isdisjoint(family.question.adversaries)
    is_omitted = is_asked and SEARCHES.isdisjoint(family.task.adversaries)
    return is_omitted and bool(find_unusable(family.task.scenario))


def _splits(task: CellTask) -> bool:
    return SPLIT in (*task.adversaries, (task.fault or {}).get("kind"))
