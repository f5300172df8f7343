"""The fitted preprocessing, without any patient's row, which turns new data into a model's inputs.

A run stores it, so that predictions and exports need no training data, and decide nothing anew.
"""

import itertools
import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Any, Final

import numpy as np

from ..columns.missing_values import as_number
from ..columns.rules import ColumnRule
from ..tasks import Task
from .image_profile import ImageProfile
from .normalisation import DEPTH_LIMITS, ImageScaling
from .preprocessing import DEVIATIONS_MAX, FittedPreprocessing

FEATURES_MAX: Final = 2**18
"""The most features of images that are scaled per pixel for which a run stores `ModelInputs`."""


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class ModelInputs:
    """How the cells of a new patient are read, and become the features of a trained model."""

    description: dict[str, Any]
    """The public part, as JSON values; docs/reference/exports.md has its keys."""
    columns: Sequence[str]
    """The names of the input columns, in order."""
    rules: Mapping[int, ColumnRule]
    """How the cells of a table were read, by the number of the column."""
    file_options: Mapping[str, str]
    """The options with which the training files were read.

    They are `encoding` and `sheet`, as far as they were declared, and `cells`, `decimals` and
    `long_decimals` under the switches of `Semantics` that models store.
    """
    categories: Mapping[int, tuple[str, ...]]
    """All categories of each categorical column. They are private: a rare one may identify a
    patient."""
    disclosed: Mapping[str, int]
    """For each column, how many rare categories `description` reveals by name; empty if rare
    categories are pooled as "other"."""
    task: Task
    """What the outputs mean, with its constants from the shared validation set G."""
    has_image_files: bool = False
    """Whether the run read image files. If not, it is unknown how to convert a file to an input."""
    image_column: str | None = None
    """The column with the paths of the image files, if a table listed them."""
    image_profile: ImageProfile = field(default_factory=ImageProfile)
    """The resolution, bit depth and mask values of the original image files."""

    @property
    def feature_count(self) -> int:
        """The number of values that the model takes for one row."""
        return len(self.description["features"] or self.columns)


def with_image_files(inputs: ModelInputs, column: str | None) -> ModelInputs:
    """Mark the inputs as coming from image files, and describe the equivalent array layout."""
    _, *sides = inputs.description["image_shape"]
    size = " x ".join(map(str, sides))
    if len(sides) == 3:
        layout = (
            "a volume is [channels, x, y, z] in the orientation RAS, as nibabel's "
            f"as_closest_canonical turns it, cropped or padded with NaN around its centre to {size}"
        )
    else:
        layout = (
            "a picture is [channels, height, width], upright by its EXIF tag, with colours as RGB "
            f"and values of 0 to {inputs.description['divide_by']}, resized bilinearly to {size}"
        )
    description = {**inputs.description, "layout": layout}
    return replace(inputs, description=description, has_image_files=True, image_column=column)


def extract_inputs(fitted: FittedPreprocessing) -> ModelInputs:
    """Return what a model needs of a preprocessing, without the rows that it was fitted on."""
    return describe_inputs(fitted, fitted.dataset.task, fitted.dataset.output_shape)


def describe_inputs(
    fitted: FittedPreprocessing, task: Task, output_shape: tuple[int, ...]
) -> ModelInputs:
    """Build the `ModelInputs` of a fitted preprocessing, given the task and the output shape.

    Unlike `extract_inputs`, it needs no rows.
    """
    data = fitted.dataset
    return ModelInputs(
        description=_describe(fitted, task, output_shape),
        columns=data.feature_names,
        rules=data.rules,
        file_options=data.file_options,
        categories=data.categories,
        disclosed=fitted.disclosed,
        task=task,
        image_profile=data.image_profile,
    )


def _describe(
    fitted: FittedPreprocessing, task: Task, output_shape: tuple[int, ...]
) -> dict[str, Any]:
    """Return, as JSON values, everything needed to apply a model; see docs/reference/exports.md.

    Only categories that the model has a feature for are named: the others are a hospital's secret.
    """
    data = fitted.dataset
    by_column = data.feature_names if fitted.images is None else ()
    columns: list[dict[str, Any]] = [{"name": name} for name in by_column]
    for index, rule in data.rules.items():
        has_no_numbers = index in data.categories or (rule.dates is not None and rule.is_strict)
        declared = {
            "missing": [] if has_no_numbers else sorted(rule.gaps.numbers),
            "missing_ranges": [] if has_no_numbers else [*map(list, rule.missing_ranges)],
            "missing_texts": sorted(rule.gaps.texts),
            "unit": rule.unit,
            "dates": rule.dates,
            "limits": rule.limits,
            "decimal": rule.decimal,
        }
        columns[index] |= {key: value for key, value in declared.items() if value}
    numeric_codes = {
        index: _as_numeric_codes(names, data.rules.get(index))
        for index, names in data.categories.items()
    }
    features: list[dict[str, Any]] = []
    for derived in fitted.columns or ():
        feature: dict[str, Any] = {"column": derived.index}
        if derived.category is not None:
            names = data.categories[derived.index]
            codes = columns[derived.index].setdefault("categories", {})
            numbers = numeric_codes[derived.index]
            code = len(codes) if numbers is None else numbers[derived.category]
            feature["equals"] = codes[names[derived.category]] = code
        elif derived.other_than is not None:
            feature["is_other"] = True
            # If categories keep their numbers as codes, a marker such as -9 must stay missing.
            has_markers = numeric_codes[derived.index] is not None and derived.index in data.rules
            markers = data.rules[derived.index].gaps.numbers if has_markers else ()
            _add_other(columns[derived.index], sorted(markers))
            # A program that does not know `is_other` would take the code for a measurement.
            feature["equals"] = columns[derived.index]["other"]
        elif derived.is_missing_indicator:
            feature["is_missing"] = True
        elif derived.instead is not None:
            feature["impute"] = derived.instead
        features.append(feature)
    features = features or [{"column": index} for index in range(len(columns))]
    if fitted.replacements is not None:
        for feature, replacement in zip(features, fitted.replacements.tolist(), strict=True):
            feature["impute"] = replacement
    if fitted.scale is not None:
        for feature, mean, deviation in zip(features, *fitted.scale, strict=True):
            feature.update(mean=float(mean), deviation=float(deviation))
    return {
        "columns": columns,
        "classes": list(data.class_names) if data.targets is None else [],
        "outputs": {
            "task": task.name,
            "shape": list(output_shape),
            "meaning": task.meaning,
            "targets": list(data.target_names),
        },
        "image_shape": list(data.image_shape),
        **({"layout": _describe_layout(*data.image_shape)} if data.is_time_series else {}),
        "divide_by": data.pixel_max,
        "features": features,
        "clip": None if fitted.scale is None else DEVIATIONS_MAX,
        **({} if fitted.images is None else {"normalise": _describe_scaling(fitted.images)}),
    }


def _add_other(column: dict[str, Any], markers: list[float]) -> None:
    """Give a column's pooled "other" category an unused negative code, and note its `markers`."""
    used_codes = {*column.setdefault("categories", {}).values(), *markers}
    column["other"] = next(code for code in itertools.count(-1, -1) if code not in used_codes)
    if markers:
        column["missing"] = markers


def _describe_layout(channels: int, steps: int) -> str:
    return (
        f"a flat row holds all steps of one channel after the other: for time series [n, {steps} "
        f"steps, {channels} channels], give series.transpose(0, 2, 1).reshape(n, -1)"
    )


def _describe_scaling(scaling: ImageScaling) -> dict[str, Any]:
    if scaling.moments is None:
        return {"per": "image"}
    statistics = dict(zip(("mean", "deviation"), scaling.moments, strict=True))
    if scaling.bounds is not None:
        statistics.update(zip(("low", "high"), scaling.bounds, strict=True))
    lists = {
        key: [value if math.isfinite(value) else None for value in values.ravel().tolist()]
        for key, values in statistics.items()
    }
    depths = {"depth_limits": list(DEPTH_LIMITS)} if scaling.stretches else {}
    return {"per": "channel", **lists, **depths}


def _as_numeric_codes(categories: Sequence[str], rule: ColumnRule | None) -> list[float] | None:
    """The categories as numbers, if all are numbers that stay apart in the float32 of ONNX."""
    numbers = [number for name in categories if (number := as_number(name)) is not None]
    if rule is not None and not rule.gaps.numbers.isdisjoint(numbers):
        return None  # the code 099 would pass for the marker 99
    with np.errstate(over="ignore"):
        rounded = np.array(numbers, np.float64).astype(np.float32)
    return numbers if len(set(rounded[np.isfinite(rounded)])) == len(categories) else None
