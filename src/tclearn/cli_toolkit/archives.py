"""Unpacks arguments that are ``tclearn pack`` archives, so that commands see only directories."""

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
"""Marks a read-only path parameter that may name an archive, or a file inside one."""


@contextmanager
def open_archives(
    function: Callable[..., Output], options: Mapping[str, Any]
) -> Iterator[Callable[[], Output]]:
    """Unpack the archives among `options`, and yield a callable that runs the command.

    The archives stay unpacked until the context exits, because the output may read them lazily.
    """
    parameters = inspect.signature(function).parameters
    unpacked_options = dict(options)
    with Unpacked() as unpacked:
        for name, value in options.items():
            if value and MAY_BE_PACKED in getattr(parameters[name].annotation, "__metadata__", ()):
                paths = [value] if isinstance(value, Path) else value
                paths = [_open(unpacked, path) for path in paths]
                unpacked_options[name] = paths[0] if isinstance(value, Path) else paths
        if unpacked_options == options:
            yield lambda: function(**options)
        else:
            yield lambda: _restore_output_paths(function(**unpacked_options))


def _open(unpacked: Unpacked, path: Path) -> Path:
    if find_archive(path) is None:
        return path
    with progress_bar() as bar:
        return unpacked.open(path, lambda done, total: bar.step("unpacking", done, total))


def _restore_output_paths(output: Output) -> Output:
    """Replace temporary paths in the output with the archive paths that the user gave."""
    parts, data = (map_text(part, restore_paths) for part in output.parts), output.data
    if data is None:
        return replace(output, parts=parts)
    return replace(
        output, parts=parts, data=lambda: _restore_json_paths(data() if callable(data) else data)
    )


def _restore_json_paths(value: object) -> object:
    if isinstance(value, dict):
        return {_restore_json_paths(key): _restore_json_paths(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return list(map(_restore_json_paths, value))
    return restore_paths(value) if isinstance(value, str) else value
