"""Guards the imports of a user's file against randomness and clocks that a replay cannot reproduce.

A run depends only on its scenario and seed, and all hospitals must compute the same results. In the
modules below, some functions therefore raise an error that names the calling line. Code inside the
imported modules is not checked. For that, and for other functions, the caller seeds the generators.
"""

import builtins
import random
from collections.abc import Callable, Mapping, Set
from functools import cache, partial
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
    "uuid": {"uuid1", "uuid4", "uuid6", "uuid7", "uuid8"},
}
"""The nondeterministic functions of each module."""

_GENERATORS: Final[Mapping[str, Set[str]]] = {
    "numpy.random": {
        *("default_rng", "RandomState", "SeedSequence"),
        *("MT19937", "PCG64", "PCG64DXSM", "Philox", "SFC64"),
    },
    "random": {"Random"},
}
"""The constructors of random generators that would take a missing seed from the operating
system."""
_NEED_SEED: Final = frozenset({"numpy.random.default_rng", "random.Random"})
"""The constructors that reject a call without arguments. The others are seeded implicitly instead,
so that existing user code keeps working."""


class NondeterminismError(Exception):
    """User code called a function that a replay could not repeat."""


class _Repeatable(ModuleType):
    """A proxy of a module that blocks its nondeterministic functions."""

    def __init__(self, module: ModuleType) -> None:
        super().__init__(module.__name__)
        self.__dict__["_module"] = module

    def __getattr__(self, name: str) -> Any:
        module: ModuleType = self.__dict__["_module"]
        attribute = getattr(module, name)
        if name in _REFUSED[module.__name__]:
            return _forbid(f"{module.__name__}.{name}")
        if name in _GENERATORS.get(module.__name__, ()):
            return _guard_generator(f"{module.__name__}.{name}", attribute)
        return _repeatable(attribute) if isinstance(attribute, ModuleType) else attribute


def repeatable_builtins() -> dict[str, Any]:
    """The built-in names for a user's file, with an `__import__` that guards these modules."""

    def imported(name: str, *args: Any, **kwargs: Any) -> Any:
        return _repeatable(builtins.__import__(name, *args, **kwargs))

    return {**vars(builtins), "__import__": imported}


def _repeatable(module: ModuleType) -> ModuleType:
    return _Repeatable(module) if module.__name__ in _REFUSED else module


def _forbid(name: str) -> Callable[..., Any]:
    def refuse(*_: Any, **__: Any) -> Any:
        raise NondeterminismError(
            f"{name} gives a new result in every replay; use random.Random(seed)"
        )

    return refuse


@cache
def _guard_generator(name: str, make: Any) -> Any:
    """Wrap a constructor of random generators, so that it never takes a seed from the system.

    A class is wrapped in a class, for type hints, subclasses and `isinstance`.
    """
    make_seeded = partial(_make_seeded, name, make)
    if not isinstance(make, type):
        return make_seeded

    class Guard(type):
        def __call__(cls, *arguments: Any, **named: Any) -> Any:
            call = make_seeded if cls is guarded else super().__call__
            return call(*arguments, **named)

        def __instancecheck__(cls, instance: object) -> bool:
            return type.__instancecheck__(make if cls is guarded else cls, instance)

    guarded = Guard(make.__name__, (make,), {})
    return guarded


def _make_seeded(name: str, make: Callable[..., Any], *arguments: Any, **named: Any) -> Any:
    """Make a generator; a missing seed comes from the global generator, which is seeded."""
    given = (*arguments, *named.values())
    if not given and name in _NEED_SEED:
        _forbid(f"{name} without a seed")()
    if all(argument is None for argument in given):
        return make(random.getrandbits(32))
    return make(*arguments, **named)
