"""Finds the checkpoints that a user's code names beside its `__file__`, without running it."""

import ast
from collections.abc import Iterable
from itertools import product
from pathlib import Path, PurePosixPath
from typing import Final

from .document import is_folder
from .plugin_refs import is_plugin
from .plugin_siblings import holds_file
from .plugins import read_content, read_siblings

SUFFIXES: Final = (".pt", ".pth", ".pth.tar", ".ckpt", ".safetensors", ".bin", ".npy")
"""None is a format of a scenario's data, which must stay where they are."""


def find_checkpoints(file: Path, arguments: Iterable[object]) -> list[str]:
    """Return the paths of the checkpoints from the folder of a user's file.

    A string of the code, of a sibling or among the constructor's `arguments` names a checkpoint.
    Another one may name its folder, as in `HERE / "weights" / "body.pt"`.
    """
    if not is_plugin(file.name):
        return []
    sources = {file.name: read_content(file), **read_siblings(file)}
    starts = {PurePosixPath(path).parent for path, code in sources.items() if b"__file__" in code}
    values = [*arguments, *(each for code in sources.values() for each in _list_constants(code))]
    texts = {each.lstrip("/") for each in values if isinstance(each, str) and each.isprintable()}
    names = [text for text in texts if text.lower().endswith(SUFFIXES)]
    if not names:
        return []
    folders = (start / text for start, text in product(starts, {"", *texts}))
    paths = {
        folder / name for folder in folders if is_folder(file.parent / folder) for name in names
    }
    return sorted(path for path in map(str, paths) if holds_file(file.parent, path))


def _list_constants(source: bytes) -> list[object]:
    try:
        tree = ast.parse(source)
    except (SyntaxError, ValueError, RecursionError):
        return []  # a sibling that is never imported may be broken
    return [each.value for each in ast.walk(tree) if isinstance(each, ast.Constant)]
