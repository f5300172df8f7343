"""Records conditions other than the axes that may explain a result, such as who was faulty.

Reports state these conditions next to the numbers, so that a table is not misread. The *placement*
is the rule that chose the faulty hospitals. A scenario's *own faults* are those in the scenario
file, as opposed to those that the study adds.
"""

from collections.abc import Iterator
from dataclasses import replace

from tclearn.config.faults import Delay, Poison, Slow
from tclearn.config.scenario import Scenario
from tclearn.config.schema.units import PPM
from tclearn.simulation.adversaries.reach import is_halted_by_split, lacks_partition

from ..definition.family import Cell
from ..definition.schema import SEARCHES
from ..definition.theory import predict_cell, predict_fewest
from ..execution.cell import build_scenario, choose_ledger, parse_roles
from ..execution.task import CellTask, replication_seed
from ..faults.placement import target_groups
from ..measures import SAFETY
from ..results_schema import AssumedVerdicts, CellResult, ThresholdResult
from .lower_halts import may_leaders_outlast


def add_circumstances(result: CellResult, cell: Cell) -> CellResult:
    """Add the placement, the scenario's own faults and the validation settings to a result."""
    task = cell.task
    updates: dict[str, object] = {}
    if task.faulty and not task.finds_own_hospitals:
        updates["placement"] = _name_placement(task)
        if cell.question.kind == "rate" and _is_independent_of_placement(result, cell):
            updates["placement_matters"] = False

    if "faulty" in cell.axes and task.fault is not None:
        updates["fault"] = sorted({fault.kind for fault in parse_roles(task.fault, task.scenario)})
        updates["theory_fewest"] = predict_fewest(task, cell.question.of)

    # If the study adds no faulty hospitals, it is about the scenario's faults: no caveat is needed.
    counts_faulty = "faulty" in cell.axes or not cell.is_control
    if counts_faulty and (own_faults := _list_own_faults(task)):
        updates["own_faults"] = own_faults
    if partition := _judge_partition(result, cell):
        updates["partition"] = partition
    if task.fidelity == "protocol":
        updates["verdicts"] = _list_verdicts(task)
        if _halts_with_ledger(result, cell):
            updates["needs_ledger"] = True
    else:
        updates["validation_metric"] = task.scenario.validation.score
    return result.model_copy(update=updates)


def add_placement(threshold: ThresholdResult, task: CellTask) -> ThresholdResult:
    """Record which hospitals or groups were faulty."""
    if task.finds_own_hospitals:
        return threshold
    return threshold.model_copy(update={"placement": _name_placement(task), "by": task.by})


def _list_scenarios(result: CellResult, task: CellTask) -> Iterator[Scenario]:
    """The scenarios of a cell's runs; only one if all have the same faulty hospitals."""
    is_drawn = task.chance is not None or task.placement == "random"
    for index in range(result.replications if is_drawn else 1):
        yield build_scenario(task, replication_seed(task.seed, index))


def _halts_with_ledger(result: CellResult, cell: Cell) -> bool:
    task = cell.task
    if task.adversaries or cell.question.of != "termination":
        return False
    ledger_requirements = (
        choose_ledger(task, scenario) for scenario in _list_scenarios(result, task)
    )
    return bool(result.count_failures("termination")) and "end" in ledger_requirements


def _judge_partition(result: CellResult, cell: Cell) -> str | None:
    """Say if a `lasting` partition explains a halt, or a `missing` one the absence of forks.

    The result is None otherwise. It is stored as `CellResult.partition`.
    """
    task = cell.task
    of = cell.question.of
    if task.adversaries or of not in ("agreement", "termination"):
        return None
    scenarios = _list_scenarios(result, task)
    kinds = {(task.fault or {}).get("kind"), *(fault.kind for fault in task.scenario.faults)}
    if of == "termination":
        may_be_split = "split" in kinds and result.count_failures(of)
        return "lasting" if may_be_split and any(map(is_halted_by_split, scenarios)) else None
    if result.count_failures(of) or kinds.isdisjoint({"equivocate", "twin"}):
        return None
    return "missing" if any(map(lacks_partition, scenarios)) else None


def _name_placement(task: CellTask) -> str | list[str]:
    if isinstance(task.placement, tuple):
        return list(task.placement)
    targets_groups = task.by is not None and task.placement == "targeted"
    if targets_groups and target_groups(task.scenario, task.by, task.purpose) is None:
        return "largest"
    return task.placement


def _is_independent_of_placement(result: CellResult, cell: Cell) -> bool:
    """Whether all runs had the outcome that theory predicts for any choice of faulty hospitals."""
    rate = result.estimate.value
    if rate not in (0, 1) or result.estimate.theory != rate:
        return False
    if predict_cell(replace(cell, task=replace(cell.task, placement="random"))) != rate:
        return False
    # Theory ignores the time limit, but successive faulty leaders may use it up.
    has_held = not result.count_failures(cell.question.of)
    needs_time = cell.question.of not in SAFETY
    return not (has_held and needs_time and may_leaders_outlast(cell.task))


def _list_own_faults(task: CellTask) -> dict[str, list[str]]:
    """List the hospitals of the scenario's own faults by kind.

    Delayed and slow hospitals are left out, and so are those that the study makes faulty anyway.
    """
    if task.adversaries and SEARCHES.issuperset(task.adversaries):
        return {}  # the searches run without them
    faults = [fault for fault in task.scenario.faults if not isinstance(fault, Delay | Slow)]
    counted = _find_counted(task) if faults else set()
    by_kind: dict[str, list[str]] = {}
    for fault in faults:
        uncounted = [hospital for hospital in fault.subjects if hospital not in counted]
        if uncounted or not fault.subjects:
            by_kind[fault.kind] = list(dict.fromkeys([*by_kind.get(fault.kind, ()), *uncounted]))
    return by_kind


def _find_counted(task: CellTask) -> set[str]:
    """The hospitals that the study makes faulty with every seed."""
    if task.chance or task.finds_own_hospitals or task.placement in ("random", "largest"):
        return set()
    faults = build_scenario(task, task.seed).faults
    # An added fault may equal the one that it has replaced.
    added = (fault for fault in faults if all(fault is not own for own in task.scenario.faults))
    return {hospital for fault in added for hospital in fault.subjects}


def _list_verdicts(task: CellTask) -> AssumedVerdicts:
    faults = task.scenario.faults
    if task.fault is not None and (task.faulty or task.chance):
        faults += parse_roles(task.fault, task.scenario)
    has_poison = any(isinstance(fault, Poison) for fault in faults)
    poisoned = task.poisoned_ppm / PPM if has_poison else None
    return {"asked": task.judged, "good": task.good_ppm / PPM, "poisoned": poisoned}
