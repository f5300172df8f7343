"""Lets commands read a run from an archive of ``tclearn pack``, without knowing of it."""

import inspect
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from tclearn.formatting.parts import Output, map_text
from tclearn.osutil.unpacked import Unpacked, find_archive, restore_paths

from .bar import progress_bar

MAY_BE_PACKED: Final = object()
"""Marks a parameter whose paths are only read, and may lead to or through an archive."""


@contextmanager
def open_archives(
    function: Callable[..., Output], options: Mapping[str, Any]
) -> Iterator[Callable[[], Output]]:
    """Yield the call of a command. Its archives stay unpacked while the output is shown."""
    parameters = inspect.signature(function).parameters
    opened = dict(options)
    with Unpacked() as unpacked:
        for name, value in options.items():
            if value and MAY_BE_PACKED in getattr(parameters[name].annotation, "__metadata__", ()):
                paths = [value] if isinstance(value, Path) else value
                paths = [_open(unpacked, each) for each in paths]
                opened[name] = paths[0] if isinstance(value, Path) else paths
        if opened == options:
            yield lambda: function(**options)
        else:
            yield lambda: _name_archives(function(**opened))


def _open(unpacked: Unpacked, path: Path) -> Path:
    if find_archive(path) is None:
        return path
    with progress_bar() as bar:
        return unpacked.open(path, lambda done, total: bar.step("unpacking", done, total))


def _name_archives(output: Output) -> Output:
    """Put the user's paths in the place of temporary ones."""
    parts, data = (map_text(part, restore_paths) for part in output.parts), output.data
    if data is None:
        return replace(output, parts=parts)
    return replace(output, parts=parts, data=lambda: _restore(data() if callable(data) else data))


def _restore(value: object) -> object:
    if isinstance(value, dict):
        return {_restore(key): _restore(each) for key, each in value.items()}
    if isinstance(value, list | tuple):
        return list(map(_restore, value))
    return restore_paths(value) if isinstance(value, str) else value
