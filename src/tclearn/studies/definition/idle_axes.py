"""Refuses a study in which two values of an axis give the same runs.

Its table would show no difference between them, and so claim that the setting does not matter.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import combinations, compress
from typing import Any, Final

from tclearn.config.notes.choices import list_leaves
from tclearn.config.notes.conditions import CONDITIONS, IN_STUDIES, LEFT_OUT, Condition
from tclearn.config.notes.setting_notes import is_within
from tclearn.config.parsing.yaml_loader import dotted
from tclearn.formatting.humanize import join_names
from tclearn.loading.scenario import resolve_scenario

from ..errors import StudyError
from ..measures import Fidelity
from .axes import Axis, format_label
from .claims import Label
from .family import Family
from .fidelity import find_binding_key, list_measuring, list_possible
from .plan import StudyPlan

_PARTLY_IDLE: Final = "training.batch_size"
"""A key that never counts as ineffective here, because it also affects baselines and times."""

_CLOSEST_METRICS: Final = {
    "latency_us": "round_us",
    "first_us": "round_us",
    "end_us": "simulated_us",
    "culprits": "accused",
    "judgement": "containment",
}
"""For a metric of `protocol` fidelity, the closest one of a more complete simulation."""

_IdleKeys = dict[str, Condition]
"""The keys in which two scenarios differ, each with the reason why it has no effect."""


def check_axes(plan: StudyPlan) -> None:
    """Refuse an axis if two of its values give identical runs, except in a stored study.

    Raises:
        StudyError: There is such an axis.
    """
    file = plan.file
    study = file.study
    left_out = LEFT_OUT["full" if study.appendix else study.fidelity]  # an appendix makes full runs
    conditions = (*IN_STUDIES, *left_out, *CONDITIONS)
    for axis in file.axes:
        path = ("sweep", axis.name)
        if file.is_stored and not file.document.set_on_command_line(path):
            continue
        for labels, idle in _list_alike(axis, plan.families, conditions):
            cause = next(iter(idle.values()))
            # A key such as `proof` stands for all the keys of its section.
            keys = join_names([key for key in cause.keys.split() if _has_any(key, idle)])
            remedy = _advise(plan, left_out[cause]) if cause in left_out else cause.remedy
            first, second = (f"'{format_label(label)}'" for label in labels)
            sentence = (
                f"{first} and {second} would give the same runs, because changing {keys} has no "
                f"effect {cause.cause}; {remedy}"
            )
            raise file.document.refuse(path, sentence.replace("`", "'"), StudyError)


def _has_any(section: str, keys: Iterable[str]) -> bool:
    return any(is_within(key, section) for key in keys)


def _list_alike(
    axis: Axis, families: Sequence[Family], conditions: Sequence[Condition]
) -> Iterator[tuple[tuple[Label, Label], _IdleKeys]]:
    """Yield the pairs of values that give the same runs whatever the other axes are."""
    by_value = [
        [family for family in families if repr(family.axes.get(axis.name)) == repr(label)]
        for label in axis.labels
    ]
    firsts = [_flatten(group[0]) for group in by_value]
    for one, other in combinations(range(len(by_value)), 2):
        idle = _explain(
            by_value[one][0], by_value[other][0], firsts[one], firsts[other], conditions
        )
        rest = zip(by_value[one][1:], by_value[other][1:], strict=False)
        if idle and all(_explain(a, b, _flatten(a), _flatten(b), conditions) for a, b in rest):
            yield (axis.labels[one], axis.labels[other]), idle


def _flatten(family: Family) -> dict[str, Any]:
    leaves = list_leaves(resolve_scenario(family.task.scenario))
    return {dotted(path): value for path, value in leaves}


def _explain(
    one: Family,
    other: Family,
    values: Mapping[str, Any],
    other_values: Mapping[str, Any],
    conditions: Sequence[Condition],
) -> _IdleKeys:
    """Return the ineffective keys in which two families differ, each with the reason.

    The result is empty if the families also differ in anything that has an effect.
    """
    scenarios = one.task.scenario, other.task.scenario
    # The files of a task follow from its keys.
    twin = replace(other.task, scenario=scenarios[0], code=one.task.code, inputs=one.task.inputs)
    if (one.task, one.question, one.counts) != (twin, other.question, other.counts):
        return {}
    idle = {}
    for key in dict.fromkeys([*values, *other_values]):
        if values.get(key) == other_values.get(key):
            continue
        having = list(compress(scenarios, (key in values, key in other_values)))
        causes = (
            condition
            for condition in conditions
            if any(is_within(key, section) for section in condition.keys.split())
            and condition.keys != _PARTLY_IDLE
            and all(map(condition.applies, having))
        )
        if (cause := next(causes, None)) is None:
            return {}
        idle[key] = cause
    return idle


def _advise(plan: StudyPlan, simulating: Sequence[str]) -> str:
    """Suggest a fidelity from `simulating`, and another metric too if that fidelity needs one."""
    study, axes = plan.study, plan.file.axes
    possible = list_possible(study, axes, plan.families)
    if fidelity := next((name for name in simulating if name in possible), None):
        return f"write `fidelity: {fidelity}`"
    binding_key = find_binding_key(study, axes, plan.families)
    metric = _CLOSEST_METRICS.get(plan.families[0].question.of, "test_score")
    fitting: list[Fidelity] = [name for name in list_measuring([metric]) if name in simulating]
    if not fitting:
        metric, fitting = "round_us", ["full"]
    obstacle = "" if binding_key == "question" else f"change `{binding_key}`, and "
    return f"{obstacle}ask for a metric such as `{metric}`, with `fidelity: {fitting[0]}`"
