"""Follows every reference from an object, also private attributes and closures."""

import gc
from collections import deque
from collections.abc import Callable, Iterator
from types import FunctionType, ModuleType

import numpy as np
import torch

OBJECTS_MAX = 200_000


def walk(root: object, stops_at: Callable[[object], bool]) -> Iterator[tuple[object, str]]:
    """Yield each object that `root` reaches, with the types on a shortest path to it.

    An object at which the walk stops is yielded, but its references are not followed.
    Modules, classes and the globals of functions are not followed: they lead to the whole process.
    """
    seen = {id(root): root}  # holding the objects keeps their ids from being used again
    queue = deque([(root, type(root).__name__)])
    while queue:
        assert len(seen) < OBJECTS_MAX
        current, path = queue.popleft()
        yield current, path
        if stops_at(current):
            continue
        for each in _referents(current):
            if id(each) not in seen:
                seen[id(each)] = each
                queue.append((each, f"{path} > {type(each).__name__}"))


def _referents(value: object) -> list[object]:
    if isinstance(value, type | ModuleType):
        return []
    if isinstance(value, FunctionType):
        return [value.__closure__, value.__defaults__, value.__kwdefaults__, value.__dict__]
    # The garbage collector does not know that a view keeps the whole array.
    if isinstance(value, np.ndarray):
        return [value.base, *(value.flat if value.dtype == object else ())]
    if isinstance(value, torch.Tensor):
        # Without the copy, the array would lead to a new tensor, and so on for ever.
        return [value._base, value.detach().numpy().copy()]
    return gc.get_referents(value)
