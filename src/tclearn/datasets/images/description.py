"""Reads `dataset.json`, in which a data set names its labels and channels.

Sources: Antonelli et al., "The Medical Segmentation Decathlon", 2022; the documentation of nnU-Net,
"dataset format" and "region-based training".
"""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, Final

from tclearn.fl.errors import DataError
from tclearn.text import fold_text, format_names, normalise_text

from ..files.contents import read_bytes
from .formats import COLOUR

DESCRIPTION: Final = "dataset.json"

_BYTES_MAX: Final = 2**24


@dataclass(frozen=True, slots=True)
class Description:
    """What the owners of a data set declare about it."""

    labels: Mapping[int, str] = field(default_factory=dict)
    """Names for the values in masks."""
    regions: Mapping[str, tuple[int, ...]] = field(default_factory=dict)
    """The values of each structure that is scored, if some structure has several."""
    channels: tuple[str, ...] = ()
    """The name of each channel."""


def read_descriptions(paths: Sequence[Path]) -> Description:
    """Read the descriptions of all sites as one.

    Raises:
        DataError: A description cannot be read, or the descriptions contradict each other.
    """
    labels: dict[int, str] = {}
    regions: dict[str, tuple[int, ...]] = {}
    channels: tuple[str, ...] = ()
    for path in paths:
        description = _read_description(path)
        for value, name in description.labels.items():
            if fold_text(labels.setdefault(value, name)) != fold_text(name):
                raise DataError(
                    f"{path}: label {value} is {name!r} here and {labels[value]!r} at another "
                    "site; number the labels alike"
                )
        for name, values in description.regions.items():
            if regions.setdefault(name, values) != values:
                raise DataError(
                    f"{path}: the region {name!r} is {list(values)} here and "
                    f"{list(regions[name])} at another site; number the labels alike"
                )
        channels = channels or description.channels
        if description.channels and [*map(fold_text, description.channels)] != [
            *map(fold_text, channels)
        ]:
            raise DataError(
                f"{path}: the channels are {format_names(description.channels)} here and "
                f"{format_names(channels)} at another site; order and name them alike"
            )
    return Description(labels, regions, channels)


def read_label_names(paths: Sequence[Path]) -> Description:
    """Read only the label names, without channels or regions; raises like `read_descriptions`."""
    labels: dict[int, str] = {}
    for path in paths:
        labels = {**_read_description(path, with_channels=False).labels, **labels}
    return Description(labels)


def _read_description(path: Path, *, with_channels: bool = True) -> Description:
    try:
        tree = json.loads(read_bytes(path, _BYTES_MAX))
        entries = [_read_entry(*entry) for entry in tree.get("labels", {}).items()]
        channels = _read_channels(tree) if with_channels else ()
    except ValueError, TypeError, AttributeError, RecursionError:
        raise DataError(
            f'{path}: expected JSON with "labels": {{"background": 0, "liver": 1, …}}, and '
            'optionally "channel_names": {"0": "CT", …}; correct or remove it'
        ) from None
    labels = {values[0]: name for name, values in entries if len(values) == 1}
    regions = {}
    if any(len(values) > 1 for _, values in entries):
        regions = {name: values for name, values in entries if values != (0,)}
    return Description(labels, regions, channels)


def _read_entry(key: str, value: Any) -> tuple[str, tuple[int, ...]]:
    """Read a label as the Decathlon writes it (`"1": "liver"`), or nnU-Net (`"liver": 1`)."""
    if isinstance(value, str) and key.strip().removeprefix("-").isdecimal():
        return normalise_text(value), (int(key),)
    values = value if isinstance(value, list) else [value]
    return normalise_text(key), tuple(sorted(set(map(_read_value, values))))


def _read_value(value: Any) -> int:
    """Read a number, or a colour such as `#ff0000`."""
    if isinstance(value, str) and value.startswith("#"):
        red, green, blue = bytes.fromhex(value[1:])
        return red if red == green == blue else COLOUR + int(value[1:], 16)
    return int(value) if isinstance(value, int) else int(str(value))


def _read_channels(tree: Any) -> tuple[str, ...]:
    """Read `channel_names`, which the Decathlon and the first nnU-Net call `modality`."""
    names = tree.get("channel_names", tree.get("modality", []))
    if isinstance(names, dict):
        names = [names[key] for key in sorted(names, key=int)]
    return tuple(map(normalise_text, [names] if isinstance(names, str) else names))
