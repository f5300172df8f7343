"""Finds the watermarks of data in leaked files and in trained models."""

from collections.abc import Sequence
from pathlib import Path
from typing import Final

import numpy as np

from tclearn.datasets.arrays import read_arrays
from tclearn.fl.columns.rules import DecimalSeparator

from .data_files import (
    find_images,
    is_arrays,
    read_cells,
)
from .errors import MarkError
from .methods.images import trace_images
from .methods.learnable import trace_training
from .methods.signs import Match
from .methods.tables import trace_table
from .suspects import load

PROBES_MAX: Final = 1000
"""The maximum number of images used to probe a model."""


def trace_file(
    file: Path,
    secret: bytes,
    destinations: Sequence[str],
    *,
    original: Path | None,
    size: str | None,
    decimal: DecimalSeparator | None,
) -> tuple[Match, ...]:
    """Compare a table or images with the copy of each recipient."""
    if not is_arrays(file):
        return _trace_cells(file, original, secret, destinations, decimal)
    images = find_images(file, read_arrays(file))
    if len({each.shape[1:] for each in images.values()}) > 1:
        raise MarkError(f"{file} contains images of several sizes; give one size at a time")
    return trace_images(
        np.concatenate(list(images.values())), secret, destinations, _parse_size(size)
    )


def trace_model(
    model: Path, file: Path, secret: bytes, destinations: Sequence[str]
) -> tuple[Match, ...]:
    """Measure how far a model has learned the watermark in each recipient's images."""
    suspect = load(model)
    images = np.concatenate(list(find_images(file, read_arrays(file)).values()))[:PROBES_MAX]
    return trace_training(suspect.spec, suspect.weights, images, secret, destinations)


def _trace_cells(
    file: Path,
    original: Path | None,
    secret: bytes,
    destinations: Sequence[str],
    decimal: DecimalSeparator | None,
) -> tuple[Match, ...]:
    if original is None:
        raise MarkError(
            "tracing a table requires the original without a watermark; give it with --original"
        )
    reference = read_cells(original, decimal)
    leaked = read_cells(file, like=reference)
    suspect = np.full((len(leaked.values), len(reference.table.names)), np.nan)
    for column, name in enumerate(reference.table.names):
        if name in leaked.table.names:
            suspect[:, column] = leaked.values[:, leaked.table.names.index(name)]
    return trace_table(reference.values, suspect, secret, destinations)


def _parse_size(text: str | None) -> tuple[int, int] | None:
    """Read `HEIGHTxWIDTH`."""
    if text is None:
        return None
    height, _, width = text.partition("x")
    if not (height.isdecimal() and width.isdecimal() and len(text) < 20):
        raise MarkError(f"--size {text}: expected a height and a width, such as 28x28")
    return int(height), int(width)
