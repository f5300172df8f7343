"""A trained model together with its preprocessing: it takes patients as they were measured."""

import math
import warnings
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from os import PathLike
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, cast

import numpy as np
import torch
from numpy.typing import NDArray
from torch import nn

from tclearn.fl.columns.missing_values import MissingValues
from tclearn.fl.columns.rules import ColumnRule
from tclearn.fl.data import FittedPreprocessing
from tclearn.fl.data.model_inputs import ModelInputs, extract_inputs
from tclearn.fl.data.normalisation import CONSTANT_BELOW
from tclearn.fl.errors import DataError
from tclearn.fl.evaluation.cut_off import add_risk_offset
from tclearn.fl.tasks import is_built_in
from tclearn.fl.training.process_settings import TURN, borrowed_settings, on_one_thread

from ..files.suffixes import TABLE_SUFFIXES, suffix_of
from ..images.pixels import Channels
from ..images.sources import read_paths
from ..semantics import CURRENT_SEMANTICS
from ..tables.spec import TableSpec
from .new_images import list_images, read_new_image, restore_mask
from .new_tables import read_new_table
from .threads import map_batches
from .unlike_images import describe_differences, describe_mask_values

if TYPE_CHECKING:
    from ..cells.table import Table

_NAN: Final = float("nan")
_BLOCK_SIZE: Final = 2**16
"""The number of input values in a batch of `predict`, chosen to fit the processor's cache."""
_WIDE_ROWS: Final = 16
"""The fewest rows in a batch of wide rows, since each batch has to read all the weights."""
_BATCH_SIZE_MAX: Final = 2**20
"""The number of input values beyond which a batch has fewer rows than `_WIDE_ROWS`."""

Patients = Mapping[str, Any] | str | PathLike[str] | Iterable[str | PathLike[str]]
"""A data frame, one patient's values by column, or the path of a table, images or a folder."""


def _per_image_moments(
    values: torch.Tensor, present: torch.Tensor
) -> tuple[torch.Tensor, torch.Tensor]:
    """The mean and the deviation of each channel of each image, [n, channels, 1] each."""
    count = present.double().sum(2, keepdim=True).clamp(min=1)
    mean = torch.where(present, values, 0).sum(2, keepdim=True) / count
    squares = torch.where(present, values - mean, 0).square().sum(2, keepdim=True)
    deviation = (squares / count).sqrt()
    return mean, torch.where(deviation > CONSTANT_BELOW * mean.abs(), deviation, 1)


def _check_series(shape: list[int], channels: int, steps: int) -> None:
    has_one_order = 1 in (channels, steps) and shape[1:] == [channels, steps]
    if shape[1:] != [steps, channels] and not has_one_order:
        advice = "; exchange the last two axes" if shape[1:] == [channels, steps] else ""
        raise DataError(
            f"expected time series [n, {steps} steps, {channels} channels], found {shape}{advice}"
        )


def _order_axes(images: torch.Tensor, shape: list[int]) -> torch.Tensor:
    """Return images with their channels first, or raise `DataError` for a wrong size."""
    channels, *sides = shape
    found = list(images.shape[1:])
    if found == shape or (channels == 1 and found == sides):
        return images
    if found == [*sides, channels]:  # colours last, as in MedMNIST
        return images.movedim(-1, 1)
    expected = ", ".join(map(str, shape))
    raise DataError(f"expected input [n, {expected}] of images, found {list(images.shape)}")


def _avoid_markers(values: NDArray[np.float64], markers: Sequence[float]) -> NDArray[np.float64]:
    """Move values that equal a missing-value marker by one float32 step, to keep `>999`."""
    with np.errstate(over="ignore"):
        rounded = np.array(values, np.float32)
    is_marker = np.isin(rounded, np.array(markers, np.float32))
    return np.where(is_marker, np.nextafter(rounded, np.inf), values)


def _split_batches(rows: torch.Tensor) -> Sequence[torch.Tensor]:
    """Split rows into batches, avoiding a last one of one row, on which `squeeze()` may fail."""
    count, width = rows.shape
    size = max(2, math.ceil(_BLOCK_SIZE / width), min(_WIDE_ROWS, _BATCH_SIZE_MAX // width))
    return torch.tensor_split(rows, list(range(size, count - 1, size)))


class PreprocessingModel(nn.Module):
    """Imputes, one-hot encodes and scales measurements, then applies the model.

    The input is float[n, columns], with NaN for a missing value and the code of a category;
    `tensor` builds it from a data frame. The output is the model's own, such as a logit for each
    class; `preprocessing["outputs"]` describes it.
    """

    risk_offset: float = 0.0
    """What `predict` adds to the log odds of a private model, to correct its mean risk."""

    index: torch.Tensor
    missing_codes: torch.Tensor
    category: torch.Tensor
    impute: torch.Tensor
    is_missing: torch.Tensor
    mean: torch.Tensor
    deviation: torch.Tensor

    def __init__(self, fitted: ModelInputs | FittedPreprocessing, model: nn.Module) -> None:
        super().__init__()
        inputs = fitted if isinstance(fitted, ModelInputs) else extract_inputs(fitted)
        self.preprocessing: Mapping[str, Any] = inputs.description
        """Every parameter of the preprocessing, as JSON values."""
        columns, features = self.preprocessing["columns"], self.preprocessing["features"]
        self.columns: Sequence[str] = inputs.columns
        """The input columns, in order."""
        self.classes: tuple[str, ...] = tuple(self.preprocessing["classes"])
        """The class of each score; empty for other tasks."""
        self.categories: Mapping[str, Mapping[str, float]] = {
            column["name"]: column["categories"] for column in columns if "categories" in column
        }
        """The code of each category, by column. Distinct numbers are their own codes."""
        self.disclosed: Mapping[str, int] = inputs.disclosed
        """By column, how many of those categories are rare; only for runs that did not pool
        them."""
        self.model: nn.Module = model
        """The trained model, which takes preprocessed features."""
        self._other_codes = {
            at: column["other"] for at, column in enumerate(columns) if "other" in column
        }
        """The code of the pooled rare categories, by the position of their column."""
        self._task = inputs.task
        self._file_options = inputs.file_options
        self._has_image_files = inputs.has_image_files
        self._image_column = inputs.image_column
        self._image_profile = inputs.image_profile
        self._rules, self._all_categories = inputs.rules, inputs.categories
        codes = [columns[feature["column"]].get("missing", []) for feature in features]
        most = max([1, *map(len, codes)])
        padded = [[*markers, *[_NAN] * (most - len(markers))] for markers in codes]
        self._register("missing_codes", padded, torch.float32)
        self._register("index", [feature["column"] for feature in features], torch.int64)
        self._register("category", [feature.get("equals", _NAN) for feature in features])
        self._register(
            "impute", [feature.get("impute", feature.get("mean", _NAN)) for feature in features]
        )
        self._register("is_missing", ["is_missing" in feature for feature in features], torch.bool)
        self._register("mean", [feature.get("mean", 0.0) for feature in features])
        self._register("deviation", [feature.get("deviation", 1.0) for feature in features])

    def __getstate__(self) -> dict[str, Any]:
        """Omit the names of rare categories from a pickle, as they could identify a patient."""
        named = {at: tuple(self.categories[self.columns[at]]) for at in self._all_categories}
        rules = {
            at: rule.restricted_to(named[at]) if at in named else rule
            for at, rule in self._rules.items()
        }
        return {**vars(self), "_all_categories": named, "_rules": rules}

    def _register(self, name: str, values: Any, kind: torch.dtype = torch.float64) -> None:
        self.register_buffer(name, torch.as_tensor(values, dtype=kind))

    def forward(self, measured: torch.Tensor) -> torch.Tensor:
        """Return the scores of patients as they were measured.

        Raises:
            DataError: The number of columns is wrong, or the axes of images or time series are.
        """
        scores: torch.Tensor = self.model(self._prepare(self._flatten(measured)))
        return scores

    def _flatten(self, measured: torch.Tensor) -> torch.Tensor:
        shape = self.preprocessing["image_shape"]
        if measured.ndim == len(shape) + 1 == 3:
            _check_series(list(measured.shape), *shape)
            measured = measured.movedim(-1, 1)
        elif measured.ndim > 2 and len(shape) > 2:
            measured = _order_axes(measured, shape)
        if measured.ndim < 2 or measured.flatten(1).shape[1] != len(self.columns):
            input_shape = list(measured.shape)
            raise DataError(f"expected input [n, {len(self.columns)}], found {input_shape}")
        return measured.flatten(1)

    def _prepare(self, rows: torch.Tensor) -> torch.Tensor:
        prepare = self._standardise if "normalise" in self.preprocessing else self._prepare_columns
        return prepare(rows)

    def predict(self, measured: torch.Tensor | NDArray[Any] | Patients) -> Any:
        """Return probabilities, risks, masks, or values in their own unit, as the task has it.

        It takes the input of the model, or whatever `tensor` takes. The result is a tensor with a
        row for each patient. The mask of an image file has that file's size and orientation, so
        masks of different sizes come as a list of tensors. A folder gives a row for each image
        below it, sorted by path.

        The result does not depend on torch's number of threads. A large network uses that many
        cores, each for batches of its own.
        """
        for remark in describe_mask_values(self._image_profile):
            warnings.warn(remark, stacklevel=2)
        with on_one_thread() as thread_count:
            if images := self._list_images(measured):
                rows = self._predict_images(images, thread_count)
                self._warn_of_differences(images)
                return torch.stack(rows) if len({row.shape for row in rows}) == 1 else rows
            batches = _split_batches(self._flatten(self._read_rows(measured)))
            return self._predict_all(batches, thread_count)

    def _read_rows(self, measured: torch.Tensor | NDArray[Any] | Patients) -> torch.Tensor:
        # A data frame is not registered as a Mapping.
        if isinstance(measured, str | PathLike) or hasattr(measured, "keys"):
            measured = self.tensor(cast("Patients", measured))
        if isinstance(measured, np.ndarray):
            measured = measured.copy()  # torch takes no view with a negative stride
        try:
            return torch.as_tensor(measured)
        except (TypeError, ValueError, RuntimeError) as error:
            expected = "a data frame, one patient, a path or an array of numbers"
            raise DataError(f"expected {expected}: {error}") from None

    def _predict_all(self, batches: Iterable[torch.Tensor], thread_count: int) -> torch.Tensor:
        """Run the model on all batches, and convert its outputs into the task's predictions.

        A built-in task converts each batch, which saves memory; a custom one gets all rows at once.
        """
        is_custom = not is_built_in(self._task)

        def compute(model: nn.Module, rows: torch.Tensor) -> torch.Tensor:
            outputs = add_risk_offset(model(self._prepare(rows).contiguous()), self.risk_offset)
            return outputs if is_custom else self._task.predict(outputs)

        results = torch.cat(map_batches(compute, self.model, batches, thread_count))
        if not is_custom:
            return results
        with TURN, borrowed_settings():  # custom code gets seeded generators and a run's settings
            return self._task.predict(results)

    def _list_images(self, given: Any) -> list[Channels]:
        """Return the image files that are given, by themselves or in the column of a table."""
        if not self._has_image_files:
            return []
        column = self._image_column
        if (
            column
            and isinstance(given, str | PathLike)
            and suffix_of(Path(given)) in TABLE_SUFFIXES
        ):
            table = read_new_table(Path(given), self._describe_table(column))
            given = read_paths(table, column, TableSpec(""))
        elif column and hasattr(given, "keys") and column in given:
            given = given[column]
        # Only in a folder of images and masks can each channel have a file of its own.
        may_be_split = not (column or self.classes)
        return list_images(given, self.preprocessing["image_shape"][0] if may_be_split else 1)

    def _read_image(self, files: Channels) -> torch.Tensor:
        shape, pixel_max = self.preprocessing["image_shape"], self.preprocessing["divide_by"]
        inverts = self._image_profile.inverts_white_zero
        pixels = read_new_image(files, shape, pixel_max, inverts=inverts)
        return torch.from_numpy(pixels.astype(np.float32))

    def _warn_of_differences(self, images: Sequence[Channels]) -> None:
        shape = self.preprocessing["image_shape"]
        remarks = describe_differences(
            images,
            self._image_profile,
            shape,
            self.preprocessing["divide_by"],
            predicts_masks=self.preprocessing["outputs"]["shape"][1:] == shape[1:],
        )
        for remark in remarks:
            warnings.warn(remark, stacklevel=3)

    def _predict_images(self, images: Sequence[Channels], thread_count: int) -> list[torch.Tensor]:
        batches = (self._flatten(self._read_image(files)[None]) for files in images)
        rows = list(self._predict_all(batches, thread_count))
        if list(rows[0].shape) == self.preprocessing["image_shape"][1:]:
            for number, files in enumerate(images):
                rows[number] = torch.from_numpy(restore_mask(rows[number].numpy(), files[0]))
        return rows

    def _standardise(self, images: torch.Tensor) -> torch.Tensor:
        """Do what `ImageScaling` does, in torch, so that it can be exported."""
        channels, scaling = self.preprocessing["image_shape"][0], self.preprocessing["normalise"]
        values = (
            torch.unflatten(images, 1, (channels, -1)).double() / self.preprocessing["divide_by"]
        )
        present = ~torch.isnan(values)
        if limits := scaling.get("depth_limits"):
            peak = torch.where(present, values, 0).amax((1, 2), keepdim=True)
            for limit in limits:
                values = torch.where(peak < limit, 4 * values, values)

        def per_channel(key: str, default: float) -> torch.Tensor:
            numbers = scaling.get(key, [None] * channels)
            column = [[default if number is None else number] for number in numbers]
            return torch.tensor(column, dtype=torch.float64, device=images.device)

        if "low" in scaling:
            values = torch.maximum(values, per_channel("low", -math.inf))
            values = torch.minimum(values, per_channel("high", math.inf))
        mean = per_channel("mean", _NAN)
        deviation = per_channel("deviation", _NAN)
        if None in scaling.get("mean", [None]):
            image_mean, image_deviation = _per_image_moments(values, present)
            mean = torch.where(mean.isnan(), image_mean, mean)
            deviation = torch.where(deviation.isnan(), image_deviation, deviation)
        return torch.where(present, (values - mean) / deviation, 0).flatten(1).float()

    def _prepare_columns(self, measured: torch.Tensor) -> torch.Tensor:
        values = measured.T.index_select(0, self.index).T  # `tensor` stores whole columns
        missing = torch.isnan(values)
        if any(column.get("missing") for column in self.preprocessing["columns"]):
            missing = missing | (values.to(torch.float32).unsqueeze(2) == self.missing_codes).any(2)
        for at, column in enumerate(self.preprocessing["columns"]):
            for low, high in column.get("missing_ranges", ()):
                cells = measured[:, at : at + 1].to(torch.float32)
                missing = missing | ((self.index == at) & (cells >= low) & (cells <= high))
        one_hot = (values == self.category.to(values.dtype)).to(torch.float64)
        values = values.to(torch.float64) / self.preprocessing["divide_by"]
        values = torch.where(missing, self.impute, values)
        values = torch.where(torch.isnan(self.category), values, one_hot)
        values = torch.where(self.is_missing, missing.to(torch.float64), values)
        if self._other_codes:
            values = self._pool(values, one_hot, missing)
        features = ((values - self.mean) / self.deviation).to(torch.float32)
        if (clip := self.preprocessing["clip"]) is not None:
            features = features.clamp(-clip, clip)
        return features.contiguous()

    def _pool(
        self, values: torch.Tensor, one_hot: torch.Tensor, missing: torch.Tensor
    ) -> torch.Tensor:
        """Compute the "other" features: 1 where a row's category has no feature of its own."""
        features = self.preprocessing["features"]
        is_other = torch.tensor(
            ["is_other" in feature for feature in features], device=values.device
        )
        for column in self._other_codes:
            in_column = self.index == column
            is_named = torch.where(in_column & ~is_other, one_hot, 0).sum(1, keepdim=True) > 0
            values = torch.where(in_column & is_other, (~is_named & ~missing).double(), values)
        return values

    def tensor(self, frame: Patients) -> torch.Tensor:
        """Return the input for a data frame, one patient, the path of a table, or image files.

        One patient is a mapping from columns to values. Columns are found by their names, and each
        cell is read by itself, as the training data were.

        Raises:
            DataError: The file cannot be read, a column is missing, a cell of a numeric column is
                not a number, or no cell of a categorical one is a category of the training data.
        """
        from .frames import NewRows, read_new_categories, read_new_numbers  # loads Arrow

        if images := self._list_images(frame):
            pixels = torch.stack([self._read_image(files) for files in images])
            self._warn_of_differences(images)
            return pixels
        if isinstance(frame, str | PathLike):
            rows = NewRows.of_table(self._read_table(Path(frame)))
        else:
            rows = NewRows.of_frame(cast("Mapping[str, Any]", frame))
        features = self.preprocessing["features"]
        typical = {
            feature["column"]: feature["impute"] for feature in features if "impute" in feature
        }
        columns = np.empty((0, 0))
        for index, name in enumerate(self.columns):
            rule = self._rules.get(index, ColumnRule(MissingValues(())))
            heading = rows.find(name, self.columns)
            if name in self.categories:
                known, codes = self._all_categories[index], self.categories[name]
                other = self._other_codes.get(index)
                values = read_new_categories(rows, heading, known, rule, codes, other)
            else:
                values = read_new_numbers(rows, heading, rule, typical.get(index, 0))
                if rule.limits:
                    values = _avoid_markers(values, list(rule.gaps.numbers))
            if index == 0:  # each column is stored at once, so the next can reuse its memory
                columns = np.empty((len(self.columns), len(values)))
            if len(values) != columns.shape[1]:
                raise DataError(
                    "the columns of the frame differ in length; give each one value per row"
                )
            columns[index] = values
        return torch.from_numpy(columns).T

    def _read_table(self, path: Path) -> "Table":
        if self.preprocessing["image_shape"]:
            raise DataError(
                f"{path}: the model was trained on arrays, not on image files; give it an array"
            )
        return read_new_table(path, self._describe_table(self.columns[0]))

    def _describe_table(self, column: str) -> TableSpec:
        """Return how the training files were read, for a new table that has this column."""
        has_codebooks = all(rule.codebook is not None for rule in self._rules.values())
        # A model without codebooks predates all of these switches. The last three are newer still.
        semantics = replace(
            CURRENT_SEMANTICS,
            uses_codebooks=has_codebooks,
            keeps_scores_numeric=has_codebooks,
            keeps_decimals_per_file=has_codebooks,
            decodes_statistical_text=has_codebooks,
            keeps_long_durations=has_codebooks,
            reads_cells_as_shown="cells" in self._file_options,
            reads_exact_decimals="decimals" in self._file_options,
            keeps_long_decimals="long_decimals" in self._file_options,
        )
        return TableSpec(
            column,
            encoding=self._file_options.get("encoding"),
            sheet=self._file_options.get("sheet"),
            semantics=semantics,
        )
