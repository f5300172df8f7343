"""Imports for a user's file, without randomness and clocks that a replay could not repeat.

A run depends only on its scenario and seed, and all hospitals must compute the same results. In the
modules below, some functions therefore raise an error that names the calling line. Code inside the
imported modules is not checked. For that, and for other functions, the caller seeds the generators.
"""

import builtins
import random
from collections.abc import Callable, Mapping, Set
from types import ModuleType
from typing import Any, Final

_REFUSED: Final[Mapping[str, Set[str]]] = {
    "numpy": set(),
    "numpy.random": {
        "beta",
        "binomial",
        "bytes",
        "chisquare",
        "choice",
        "exponential",
        "gamma",
        "normal",
        "permutation",
        "poisson",
        "rand",
        "randint",
        "randn",
        "random",
        "random_sample",
        "ranf",
        "sample",
        "seed",
        "shuffle",
        "standard_normal",
        "uniform",
    },
    "os": {"urandom", "getrandom"},
    "random": {
        "SystemRandom",
        "betavariate",
        "choice",
        "choices",
        "expovariate",
        "gammavariate",
        "gauss",
        "getrandbits",
        "lognormvariate",
        "normalvariate",
        "paretovariate",
        "randbytes",
        "randint",
        "random",
        "randrange",
        "sample",
        "seed",
        "shuffle",
        "triangular",
        "uniform",
        "vonmisesvariate",
        "weibullvariate",
    },
    "secrets": {"choice", "randbelow", "randbits", "token_bytes", "token_hex", "token_urlsafe"},
    "time": {"time", "time_ns", "monotonic", "monotonic_ns"},
    "uuid": {"uuid1", "uuid4"},
}
"""The nondeterministic functions of each module."""


class NondeterminismError(Exception):
    """User code called a function that a replay could not repeat."""


class _SeededRandom(random.Random):
    """`random.Random`, which needs a seed. It is a class, for type hints and subclasses."""

    def __init__(self, x: Any = ...) -> None:
        super().__init__(_check_seed("random.Random", x))

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), (0,), self.getstate()


class _Repeatable(ModuleType):
    """A module as a user's file sees it."""

    def __init__(self, module: ModuleType) -> None:
        super().__init__(module.__name__)
        self.__dict__["_module"] = module

    def __getattr__(self, name: str) -> Any:
        module: ModuleType = self.__dict__["_module"]
        attribute = getattr(module, name)
        if name in _REFUSED[module.__name__]:
            return _forbid(f"{module.__name__}.{name}")
        if attribute is random.Random:
            return _SeededRandom
        if (module.__name__, name) == ("numpy.random", "default_rng"):
            return lambda seed=...: attribute(_check_seed("numpy.random.default_rng", seed))
        return _repeatable(attribute) if isinstance(attribute, ModuleType) else attribute


def repeatable_builtins() -> dict[str, Any]:
    """The built-in names for a user's file, with an `__import__` that guards these modules."""

    def imported(name: str, *how: Any, **more: Any) -> Any:
        return _repeatable(builtins.__import__(name, *how, **more))

    return {**vars(builtins), "__import__": imported}


def _repeatable(module: ModuleType) -> ModuleType:
    return _Repeatable(module) if module.__name__ in _REFUSED else module


def _forbid(name: str) -> Callable[..., Any]:
    def refuse(*_: Any, **__: Any) -> Any:
        raise NondeterminismError(
            f"{name} gives a new result in every replay; use random.Random(seed)"
        )

    return refuse


def _check_seed(name: str, seed: Any) -> Any:
    """Refuse a missing seed. In place of None, draw one from the seeded global generator."""
    if seed is ...:
        _forbid(f"{name} without a seed")()
    return random.getrandbits(64) if seed is None else seed
