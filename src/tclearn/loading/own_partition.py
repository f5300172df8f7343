"""Calls the function `partition(labels, count, rng)` of a user's file, and checks its result."""

from dataclasses import replace
from functools import partial
from typing import Any

import numpy as np

from tclearn.config.user_code.plugins import Plugin, load_plugin, seeded_for_code
from tclearn.fl.data.dataset import Labels
from tclearn.fl.data.partition import SAMPLES_MIN, Custom


def make_custom_partition(reference: str, alpha: float | None) -> Custom:
    """Return the partition of `mine.py` or `mine.py:name`; no code runs until it is used.

    The function gets `alpha` by keyword if it has such a parameter, unless that is None.
    """
    return Custom(partial(_assign, reference, alpha))


def remark_on_unused_alpha(reference: str) -> str | None:
    """Return a warning if a custom partition ignores `data.alpha`. This runs the user's file."""
    function = load_plugin(reference, "partition", fresh=True)
    if "alpha" in function.read_signature().parameters:
        return None
    return f"'data.alpha' has no effect, because {function.name} has no parameter 'alpha'"


def _assign(
    reference: str, alpha: float | None, labels: Labels, count: int, rng: np.random.Generator
) -> Labels:
    # A new copy of the module has kept nothing from earlier calls, which an audit could not repeat.
    function = load_plugin(reference, "partition", fresh=True)
    parameter = function.read_signature().parameters.get("alpha")
    if alpha is None and parameter is not None and parameter.default is parameter.empty:
        function.fail(f"{function.name} has a parameter 'alpha'; set data.alpha")
    keywords = {} if alpha is None or parameter is None else {"alpha": alpha}
    bound = replace(function, made=partial(function.made, **keywords))
    with seeded_for_code(int(rng.integers(2**63))):
        result = bound(labels, count, rng)
    return _read_hospitals(function, result, len(labels), count)


def _read_hospitals(function: Plugin, result: Any, patient_count: int, count: int) -> Labels:
    """The result of a user's function as the hospital of each patient."""
    expected = f"a hospital from 0 to {count - 1} for each of the {patient_count} labels"
    try:
        numbers = np.asarray(result)
    except TypeError, ValueError, RuntimeError:  # such as a list of rows for each hospital
        function.refuse(expected, f"a {type(result).__name__} that is no array of numbers")
    if numbers.dtype.kind not in "biuf":
        function.refuse(expected, f"{result!r:.60}")
    if numbers.shape != (patient_count,):
        function.refuse(expected, f"an array of shape {list(numbers.shape)}")
    if len(invalid := numbers[~np.isin(numbers, np.arange(count))]):
        function.refuse(expected, f"{invalid[0]}")

    hospitals = numbers.astype(np.int64)
    sizes = np.bincount(hospitals, minlength=count)
    if sizes.min() < SAMPLES_MIN:
        function.refuse(
            f"at least {SAMPLES_MIN} patients for each of the {count} hospitals",
            f"{sizes.min()} for hospital {sizes.argmin()} (counted from 0)",
        )
    return hospitals
