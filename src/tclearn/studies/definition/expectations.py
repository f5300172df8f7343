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
    expected: Sequence[Expectation], axes: Sequence[tuple[str, Sequence[Label]]], file: StudyFile
) -> None:
    """Check that a study's expectations name only axes, values and measures that exist.

    An expectation may name a value that an override removed from its axis; it is then skipped.

    Raises:
        StudyError: An axis, a value or a measure does not exist.
    """
    labels_by_axis = dict(axes)
    for index, each in enumerate(expected):
        for path, sentence in _breaks(("expect", index), each, labels_by_axis, file):
            place = file.document.place(path)
            raise StudyError(f"{place}: {dotted(path)}: {sentence}")


def _breaks(path: YamlPath, each: Expectation, axes: Axes, file: StudyFile) -> Iterator[Problem]:
    if isinstance(each.thresholds, ThresholdClaim):
        without = {name: values for name, values in axes.items() if name != FAULTY_AXIS}
        where: YamlPath = (*path, "thresholds", "where")
        yield from _breaks_in_where(where, each.thresholds.where, without, file)
    yield from _breaks_in_where((*path, "where"), each.where, axes, file)
    yield from _breaks_in_measure((*path, "of"), each.of, file)
    for key in ("less_than", "more_than"):
        other = getattr(each, key)
        if other is not None:
            yield from _breaks_in_where((*path, key, "where"), other.where, axes, file)
            yield from _breaks_in_measure((*path, key, "of"), other.of, file)


def _breaks_in_where(
    path: YamlPath, where: Mapping[str, Any], axes: Axes, file: StudyFile
) -> Iterator[Problem]:
    for axis, wanted in where.items():
        if axis not in axes:
            advice = suggest_known(axis, axes) if axes else "the study has none"
            yield (*path, axis), f"no axis; {advice}"
            continue
        place: YamlPath = ("faulty",) if axis == FAULTY_AXIS else ("sweep", axis)
        if file.document.set_on_command_line(place):
            continue
        for value in wanted if isinstance(wanted, tuple) else (wanted,):
            if value not in axes[axis]:
                has = ", ".join(map(str, axes[axis][:8]))
                yield (
                    (*path, axis),
                    f"no value of the axis: {sanitise_input(str(value))}; it has {has}",
                )


def _breaks_in_measure(path: YamlPath, of: str | None, file: StudyFile) -> Iterator[Problem]:
    measures = measures_of(file.study.fidelity)
    if of is not None and of not in measures:
        what = "unknown measure" if of not in MEASURES else "no measure of this fidelity"
        yield path, f"{what}: '{sanitise_input(of)}'; {suggest_known(of, measures)}"
