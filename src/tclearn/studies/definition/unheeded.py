"""Finds the verdicts and outages that a study states, but that its runs do not heed."""

from collections.abc import Iterator, Sequence

from tclearn.config.constraints.checks import Problem
from tclearn.config.faults import Crash, Silence
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.adversaries.expansion import find_unusable

from ..execution.cell import SPLIT
from ..execution.task import CellTask
from .family import Family
from .schema import SEARCHES, Study


def list_unheeded(study: Study, families: Sequence[Family]) -> Iterator[Problem]:
    """Yield each key that does less than its author may think, with the reason."""
    # A calibration gives both probabilities, whether or not its user needs them.
    lenient = [family for family in families if family.task.poisoned_ppm]
    if lenient and study.calibration is None and not any(map(_judges_poison, lenient)):
        advice = "add a fault of the kind poison, or set verdicts.good"
        yield ("verdicts", "poisoned"), f"has no effect, as no poisoned model is judged; {advice}"

    tasks = [family.task for family in families]
    if any(SEARCHES.intersection(task.adversaries) and _find_outages(task) for task in tasks):
        problem = (
            "the searches 'guided' and 'exploration' ignore the scenario's crashed and silent "
            "hospitals, and may make them lie; the other adversaries heed those faults"
        )
        yield ("question", "adversaries"), problem
    if any(map(_omits_searches, families)):
        problem = (
            "the searches 'guided' and 'exploration' are left out where a hospital is down, "
            "because they would ignore that; name them alone to search with all hospitals"
        )
        yield ("question", "adversaries"), problem
    if any(_splits(task) and _find_outages(task) - find_unusable(task.scenario) for task in tasks):
        problem = (
            "a split ignores a crash or silence that lasts only part of the run, "
            "so it may miss a fork by other hospitals"
        )
        yield ("scenario", "faults"), problem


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


def _find_outages(task: CellTask) -> set[NodeId]:
    return {fault.hospital for fault in task.scenario.faults if isinstance(fault, Crash | Silence)}


def _splits(task: CellTask) -> bool:
    return SPLIT in (*task.adversaries, (task.fault or {}).get("kind"))
