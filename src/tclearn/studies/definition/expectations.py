"""Checks the axes, values and measures of a study's expectations before it runs."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from tclearn.config.constraints.checks import Path as YamlPath
from tclearn.config.constraints.checks import Problem, suggest_known
from tclearn.config.errors import sanitise_input
from tclearn.config.parsing.yaml_loader import dotted

from ..errors import StudyError
from ..measures import MEASURES, measures_of
from .axes import FAULTY_AXIS
from .claims import Expectation, Label, ThresholdClaim
from .source import StudyFile

Axes = Mapping[str, Sequence[Label]]
"""The values of each axis of a study, by the axis's name."""


def check_expectations(
    expectations: Sequence[Expectation],
    axes: Sequence[tuple[str, Sequence[Label]]],
    file: StudyFile,
) -> None:
    """Check that a study's expectations name only axes, values and measures that exist.

    An expectation may name a value that an override removed from its axis; it is then skipped.

    Raises:
        StudyError: An axis, a value or a measure does not exist.
    """
    labels_by_axis = dict(axes)
    for index, expectation in enumerate(expectations):
        for path, sentence in _find_problems(("expect", index), expectation, labels_by_axis, file):
            place = file.document.place(path)
            raise StudyError(f"{place}: {dotted(path)}: {sentence}")


def _find_problems(
    path: YamlPath, expectation: Expectation, axes: Axes, file: StudyFile
) -> Iterator[Problem]:
    if isinstance(expectation.thresholds, ThresholdClaim):
        family_axes = {name: values for name, values in axes.items() if name != FAULTY_AXIS}
        where_path: YamlPath = (*path, "thresholds", "where")
        yield from _find_axis_problems(where_path, expectation.thresholds.where, family_axes, file)
    yield from _find_axis_problems((*path, "where"), expectation.where, axes, file)
    yield from _find_measure_problems((*path, "of"), expectation.of, file)
    for key in ("less_than", "more_than"):
        reference = getattr(expectation, key)
        if reference is not None:
            yield from _find_axis_problems((*path, key, "where"), reference.where, axes, file)
            yield from _find_measure_problems((*path, key, "of"), reference.of, file)


def _find_axis_problems(
    path: YamlPath, where: Mapping[str, Any], axes: Axes, file: StudyFile
) -> Iterator[Problem]:
    for axis, selection in where.items():
        if axis not in axes:
            advice = suggest_known(axis, axes) if axes else "the study has none"
            yield (*path, axis), f"no axis; {advice}"
            continue
        place: YamlPath = ("faulty",) if axis == FAULTY_AXIS else ("sweep", axis)
        if file.document.set_on_command_line(place):
            continue
        for value in selection if isinstance(selection, tuple) else (selection,):
            if value not in axes[axis]:
                labels = ", ".join(map(str, axes[axis][:8]))
                yield (
                    (*path, axis),
                    f"no value of the axis: {sanitise_input(str(value))}; it has {labels}",
                )


def _find_measure_problems(
    path: YamlPath, measure: str | None, file: StudyFile
) -> Iterator[Problem]:
    measures = measures_of(file.study.fidelity)
    if measure is not None and measure not in measures:
        problem = "unknown measure" if measure not in MEASURES else "no measure of this fidelity"
        yield path, f"{problem}: '{sanitise_input(measure)}'; {suggest_known(measure, measures)}"
