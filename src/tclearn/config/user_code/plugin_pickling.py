"""Keeps a user's objects picklable after the call that has made them.

pickle looks a class up in `sys.modules`, and refuses it if another class has its name there. That
happens as soon as a later call executes the user's file again.
"""

import sys
from collections.abc import Iterable, Mapping
from types import ModuleType
from typing import Any

from .permission import code_executed


def keep_picklable(objects: Iterable[object]) -> None:
    """Make objects of user-defined classes restore their modules in `sys.modules` when pickled."""
    # The name of a sibling begins with that of its file.
    prefixes = tuple(module.__name__ for module in code_executed().values())
    modules = {
        name: module for name, module in sys.modules.copy().items() if name.startswith(prefixes)
    }
    for kind in set(map(type, objects)):
        if kind.__module__ in modules:
            _restore_before_pickling(kind, modules)


def _restore_before_pickling(kind: Any, modules: Mapping[str, ModuleType]) -> None:
    reduce = kind.__reduce_ex__

    def restore_and_reduce(self: object, protocol: int) -> object:
        sys.modules.update(modules)
        return reduce(self, protocol)

    kind.__reduce_ex__ = restore_and_reduce
