"""The axes of a study: their syntax, the settings of each value, and all combinations."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import product
from typing import Any, Final

from tclearn.config.mistakes import Path as YamlPath
from tclearn.config.mistakes import Problem
from tclearn.config.schema.fields import LINE_MAX, describe_value
from tclearn.config.schema.short_forms import expand_path

from .claims import Label

AXES_MAX: Final = 8
"""The most axes that a study may have."""

POINTS_MAX: Final = 1000
"""The most values of one axis."""

FAULTY_AXIS: Final = "faulty"
"""The name of the axis that counts the faulty hospitals."""

_COUNT_KEY: Final = "faulty.count"


@dataclass(frozen=True, slots=True)
class Setting:
    """A value at a path of the scenario or of the study."""

    path: str
    """The dotted path of the key that is set, such as `protocol.name`."""
    value: Any
    """The value that is set, as the study file gives it."""
    origin: YamlPath
    """The place of the setting in the study file, for error messages."""


@dataclass(frozen=True, slots=True)
class Point:
    """One value of an axis."""

    label: Label
    """The name of this value of the axis in results and messages."""
    settings: tuple[Setting, ...]
    """The keys that this value of the axis sets."""


@dataclass(frozen=True, slots=True)
class Axis:
    """A parameter that differs between cells."""

    name: str
    """The name of the axis: a dotted path of the scenario, or a name that the author chose."""
    points: tuple[Point, ...]
    """The values of the axis, in the order of the file."""

    @property
    def labels(self) -> tuple[Label, ...]:
        """The labels of the axis's values, in order."""
        return tuple(point.label for point in self.points)

    @property
    def sets_only_faults(self) -> bool:
        """Whether the values of the axis differ only in their faults and faulty hospitals."""
        paths = (setting.path for point in self.points for setting in point.settings)
        return all(path.startswith(("faults", "faulty")) for path in paths)


def read_axes(
    sweep: Mapping[str, Any], written: Mapping[str, Any] | None = None
) -> tuple[Axis, ...]:
    """Return the axes of a study, in the order of the file.

    Args:
        sweep: The `sweep` section, with absolute paths of files.
        written: That section as its author wrote it, from which the cells get their labels.
    """
    named = sweep if written is None else written
    return tuple(
        Axis(name, tuple(_list_points(name, points, named[name]))) for name, points in sweep.items()
    )


def _list_points(
    axis: str, points: Mapping[str, Any] | Sequence[Any], written: Mapping[str, Any] | Sequence[Any]
) -> Iterator[Point]:
    if isinstance(points, Mapping):
        for label, settings in points.items():
            origin: YamlPath = ("sweep", axis, label)
            yield Point(
                label,
                tuple(
                    Setting(path.removeprefix("scenario."), value, (*origin, path))
                    for path, value in settings.items()
                ),
            )
    else:
        for index, (value, label) in enumerate(zip(points, written, strict=True)):
            yield Point(
                label, (Setting(axis.removeprefix("scenario."), value, ("sweep", axis, index)),)
            )


def resolve_axis(typed: str, value: object, axes: Sequence[Axis]) -> str:
    """Return the name of the axis that a key means in any spelling, or else the key."""

    def spell(key: str) -> str:
        return (
            _COUNT_KEY if key == FAULTY_AXIS else expand_path(key.removeprefix("scenario."), value)
        )

    if any(axis.name == typed for axis in axes):
        return typed
    for axis in axes:
        if spell(axis.name) == spell(typed) and value in axis.labels:
            return axis.name
    return FAULTY_AXIS if typed == _COUNT_KEY else typed


def list_settings(axes: Sequence[Axis]) -> list[Setting]:
    """Return the settings of all values of all axes."""
    return [setting for axis in axes for point in axis.points for setting in point.settings]


def combinations(axes: Sequence[Axis]) -> Iterator[tuple[Point, ...]]:
    """Yield every combination of the axes' values; the last axis varies fastest."""
    yield from product(*(axis.points for axis in axes))


def count_combinations(axes: Sequence[Axis]) -> int:
    """Count the combinations of the axes' values."""
    count = 1
    for axis in axes:
        count *= len(axis.points)
    return count


def name_cell(axes: Mapping[str, Label]) -> str:
    """Name a cell in a message."""
    return ", ".join(f"{axis}={format_label(value)}" for axis, value in axes.items())


def format_label(value: object) -> str:
    """Write the value of an axis as a study file has it."""
    return str(value).lower() if isinstance(value, bool) else str(value)


def shorten_axis(axis: str, among: Iterable[str] = ()) -> str:
    """Shorten an axis to its last key for a heading, unless that is ambiguous `among` the axes.

    `protocol.name` is headed `protocol`.
    """
    short = axis.removesuffix(".name").removesuffix(".kind").rpartition(".")[2]
    is_ambiguous = any(other != axis and shorten_axis(other) == short for other in among)
    return axis if is_ambiguous else short


def matches(axes: Mapping[str, Any], where: Mapping[str, Any]) -> bool:
    """Whether a cell's `axes` have the value, or one of the values, that `where` asks of each."""
    return all(
        _is_same(axes.get(axis), wanted)
        if not isinstance(wanted, tuple)
        else any(_is_same(axes.get(axis), option) for option in wanted)
        for axis, wanted in where.items()
    )


def _is_same(value: object, wanted: object) -> bool:
    return value == wanted and isinstance(value, bool) == isinstance(wanted, bool)


def problems_in_sweep(sweep: Mapping[str, Any]) -> Iterator[Problem]:
    """Yield the validation errors in the axes of a study file."""
    if len(sweep) > AXES_MAX:
        yield ("sweep",), f"expected at most {AXES_MAX} axes, found {len(sweep)}"
    for axis, points in sweep.items():
        path: YamlPath = ("sweep", axis)
        if axis == FAULTY_AXIS:
            yield path, "'faulty' is the axis of faulty hospitals; write it as 'faulty.count'"
        elif isinstance(points, Mapping):
            yield from _validate_variants(path, points)
        elif isinstance(points, (list, tuple)):
            yield from _validate_values(path, points)
        else:
            wanted = "expected a list of values, or labels with what each of them sets"
            yield path, f"{wanted}, found {describe_value(points)}"


def _validate_values(path: YamlPath, points: Sequence[object]) -> Iterator[Problem]:
    yield from _validate_count(path, len(points), "value")
    for index, value in enumerate(points):
        if not isinstance(value, (str, int, float)):
            wanted = "expected a number, text, true or false"
            advice = f"give it a label: 'NAME: {{LABEL: {{{path[-1]}: …}}}}'"
            yield (*path, index), f"{wanted}, found {describe_value(value)}; {advice}"
        elif any(value == other and type(value) is type(other) for other in points[:index]):
            yield (*path, index), f"{describe_value(value)} is listed twice"


def _validate_variants(path: YamlPath, points: Mapping[str, object]) -> Iterator[Problem]:
    yield from _validate_count(path, len(points), "label")
    for label, settings in points.items():
        if not isinstance(settings, Mapping):
            wanted = "expected a list of values, or labels such as 'federated: {protocol: scp}'"
            yield (*path, label), f"{wanted}, found {describe_value(settings)}"
        if not label or len(label) > LINE_MAX or not label.isprintable():
            yield (*path, label), f"expected a label of 1 to {LINE_MAX} printable characters"


def _validate_count(path: YamlPath, count: int, what: str) -> Iterator[Problem]:
    if not count:
        yield path, f"the axis is empty; give at least one {what}, or remove it"
    elif count > POINTS_MAX:
        yield path, f"expected at most {POINTS_MAX} {what}s, found {count}"
