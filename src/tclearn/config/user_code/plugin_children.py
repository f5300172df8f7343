"""Lets the processes that a user's code starts, such as a DataLoader's, find that code's classes.

A process that is spawned, not forked, imports the modules of its arguments by name. A user's file
has a name that no folder holds, so a temporary folder offers a module that executes the file.
"""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from .permission import code_read
from .plugin_siblings import PACKAGE_SUFFIX
from .plugins import Plugin, module_name, read_content

_LOADER: Final = """\
from tclearn.config.user_code.permission import allow_code
from tclearn.config.user_code.plugins import load_plugin

allow_code(True, {sources!r})
load_plugin({reference!r}, repeatable={repeatable})
"""
"""The source of a stub module that executes the allowed files, which replaces the stub with the
user's module."""


@contextmanager
def importable_by_children(plugin: Plugin) -> Iterator[None]:
    """Let processes that are spawned meanwhile use a user's file and its siblings."""
    name = module_name(plugin.file, read_content(Path(plugin.file)))
    loader = _LOADER.format(
        sources=code_read(), reference=f"{plugin.file}:{plugin.name}", repeatable=plugin.repeatable
    )
    with TemporaryDirectory(prefix="tclearn-", ignore_cleanup_errors=True) as folder:
        for module in (name, name + PACKAGE_SUFFIX):
            Path(folder, f"{module}.py").write_text(loader, encoding="utf-8")
        sys.path.append(folder)  # which multiprocessing hands to each new process
        try:
            yield
        finally:
            sys.path.remove(folder)
            sys.path_importer_cache.pop(folder, None)
