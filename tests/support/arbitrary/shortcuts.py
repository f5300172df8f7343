"""Computes each proof once, because the runs of a world prove the same updates again and again."""

from dataclasses import is_dataclass

from tclearn.crypto.digest import sha256
from tclearn.simulation.coalition.aggregation import encrypted
from tclearn.simulation.coalition.learning.training import prover
from tclearn.simulation.coalition.wire.joint_key import SumKeys

from .variants import list_parts

_RESULTS_MAX = 200
_PURE = ((prover, "prove_update"), (prover, "mask_update"), (encrypted, "check_holds_opening"))
"""The functions to cache. Apart from the randomness of ciphertexts, they are pure."""


def remember_proofs(patch):
    """From now on, equal calls of the costliest functions return the same result."""
    for module, name in _PURE:
        patch.setattr(module, name, _remembering(getattr(module, name)))


def _remembering(function):
    results = {}

    def remembered(*arguments):
        key = _identify(arguments)
        if key not in results:
            if len(results) >= _RESULTS_MAX:
                results.clear()
            results[key] = function(*arguments)
        return results[key]

    return remembered


def _identify(value):
    """A key that is equal for equal arguments, also for arrays and partial calls."""
    if isinstance(value, SumKeys):
        return id(value)  # the coalition holds them for all runs
    if hasattr(value, "tobytes"):
        return sha256(value.tobytes())
    if hasattr(value, "func"):
        return value.func, _identify(value.args)
    if is_dataclass(value) or isinstance(value, tuple | list | dict):
        return tuple((key, _identify(item)) for key, item, _ in list_parts(value))
    return getattr(value, "__func__", value)
