"""Scores a vault, a store of encrypted patient visits, with a logistic model trained later.

A visit holds raw measurements, because the scaling of a future model is unknown. The researcher
folds imputation and scaling into the weights instead, so a score is a weighted sum of *terms*.

Each term of a visit is one ciphertext, with its value in the slot of that visit. The ciphertexts of
all visits add up, and one product per term scores them all without rotations.
"""

import math
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import reduce
from typing import Any, Final, Literal, NamedTuple

import numpy as np

from tclearn.crypto.homomorphic.ckks import (
    CkksEvaluator,
    CkksKey,
    CkksParameters,
    Encrypted,
    encrypt_to,
)
from tclearn.datasets.cells.codes import match_categories
from tclearn.fl.columns.missing_values import MissingValues
from tclearn.fl.columns.rules import ColumnRule, DateOrder
from tclearn.fl.errors import DataError

from .errors import VaultError

PARAMETERS: Final = CkksParameters(degree=8192, depth=1, scale_bits=40, integer_bits=20)
TERMS_MAX: Final = 241
"""Terms of a visit or a model: 120 numeric columns, in a file below 64 MiB."""
VALUE_MAX: Final = 5_000_000
WEIGHT_MAX: Final = 30_000
_SHIFT: Final = 16
"""Values are divided and weights multiplied by this, so that both fit the integer bits."""


class Term(NamedTuple):
    """One input of a visit's score. Its name is public, and does not depend on the measurement."""

    kind: Literal["one", "value", "present", "equals"]
    """The constant 1, a number (0 if missing), whether a cell is filled, or a one-hot entry."""
    column: str = ""
    category: str = ""


ONE: Final = Term("one")
Ciphertexts = tuple[tuple[Term, bytes], ...]


@dataclass(frozen=True, slots=True)
class ModelColumn:
    """How the training data of a model were read in one column. It is public."""

    name: str
    missing: tuple[str, ...] = ()
    """The markers of a missing value."""
    categories: tuple[str, ...] = ()
    """The categories that the model names; empty for a numeric column."""
    limits: bool = False
    unit: str | None = None
    dates: DateOrder | None = None
    pools: bool = False
    """Whether the model has a feature for all categories that it does not name."""
    bounds: tuple[str, str] | None = None
    """The least and the greatest number that the model does not clip, as text, because the files
    have no floats. None if it clips nothing, and in files up to release 0.15."""

    @property
    def is_categorical(self) -> bool:
        """Whether the column is categorical, even if the model names none of its categories."""
        return self.pools or bool(self.categories)

    @property
    def rule(self) -> ColumnRule:
        """The rule for reading the column's cells; an empty cell is always missing."""
        return ColumnRule(MissingValues(("", *self.missing)), self.limits, self.unit, self.dates)

    def is_missing_code(self, cell: str) -> bool:
        """Whether a cell that a visit holds as a number means "missing" to the model."""
        return bool(cell) and not self.is_categorical and cell in self.rule.gaps

    def is_clipped(self, cell: str) -> bool:
        """Whether the model would clip a cell's number, which a weighted sum cannot do."""
        with suppress(ValueError):  # a missing value or a category
            low, high = map(float, self.bounds or ("-inf", "inf"))
            return not low <= float(cell) <= high
        return False


def model_columns(preprocessing: Mapping[str, Any]) -> tuple[ModelColumn, ...]:
    """Return the columns of a preprocessing as in `datasets.prediction.pipeline`."""
    bounds = _find_bounds(preprocessing)
    return tuple(
        ModelColumn(
            name=column["name"],
            missing=tuple(column.get("missing_texts", ())),
            categories=tuple(column.get("categories", ())),
            limits=column.get("limits", False),
            unit=column.get("unit"),
            dates=column.get("dates"),
            pools="other" in column,
            bounds=bounds.get(index),
        )
        for index, column in enumerate(preprocessing["columns"])
    )


def _find_bounds(preprocessing: Mapping[str, Any]) -> dict[int, tuple[str, str]]:
    """The `bounds` of each numeric column, by its position."""
    clip, bounds = preprocessing["clip"], {}
    for feature in preprocessing["features"]:
        if clip is not None and not _is_flag(feature):
            mean, reach = feature.get("mean", 0.0), clip * feature.get("deviation", 1.0)
            unit = preprocessing["divide_by"]
            bounds[feature["column"]] = str(unit * (mean - reach)), str(unit * (mean + reach))
    return bounds


def _is_flag(feature: Mapping[str, Any]) -> bool:
    return not feature.keys().isdisjoint(("is_other", "equals", "is_missing"))


def respell_categories(visit: Ciphertexts, columns: Sequence[ModelColumn]) -> Ciphertexts:
    """Return a visit whose categories are spelled as the model's: `true` for its `TRUE`."""
    spellings: dict[Term, Term] = {}
    for column in columns:
        stored = [term for term, _ in visit if term[:2] == ("equals", column.name)]
        names = [term.category for term in stored]
        with suppress(DataError):  # `score_visits` refuses a column in which nothing matches
            matches = match_categories("", names, column.categories, column.rule.gaps, exact=True)
            spellings |= {
                term: term._replace(category=matches.get(term.category, term.category))
                for term in stored
            }
    return tuple((spellings.get(term, term), ciphertext) for term, ciphertext in visit)


def fold_weights(
    weights: Sequence[float], bias: float, preprocessing: Mapping[str, Any]
) -> dict[Term, float]:
    """Fold a model's preprocessing into its weights, and return the weight of each `Term`.

    The features are those of `PreprocessingModel`. A flag has two values, so it is clipped exactly.
    The clipping of a number is not linear, so the score is the model's only within the `bounds` of
    each column.
    """
    clip = preprocessing["clip"] or math.inf
    folded = defaultdict(float, {ONE: bias})
    for weight, feature in zip(weights, preprocessing["features"], strict=True):
        column = preprocessing["columns"][feature["column"]]
        name, mean = column["name"], feature.get("mean", 0.0)
        at_zero, at_one = (np.array([0, 1]) - mean) / feature.get("deviation", 1.0)
        if _is_flag(feature):
            at_zero, at_one = np.clip([at_zero, at_one], -clip, clip)
        slope = weight * float(at_one - at_zero)
        if "is_other" in feature:  # present, and equal to no named category
            folded[Term("present", name)] += slope
            for category in column["categories"]:
                folded[Term("equals", name, category)] -= slope
            if_missing = 0.0
        elif "equals" in feature:
            category = next(k for k, v in column["categories"].items() if v == feature["equals"])
            folded[Term("equals", name, category)] += slope
            if_missing = 0.0
        elif "is_missing" in feature:
            if_missing = 1.0
        else:
            folded[Term("value", name)] += slope / preprocessing["divide_by"]
            if_missing = feature.get("impute", mean)
        folded[ONE] += weight * float(at_zero) + slope * if_missing
        folded[Term("present", name)] -= slope * if_missing
    return dict(folded)


def encrypt_values(values: Mapping[Term, float], slot: int, key: CkksKey) -> Ciphertexts:
    """Encrypt one visit: the owner's part."""
    terms = {ONE: 1.0, **values}
    _check(terms, "value", VALUE_MAX)
    return tuple(
        (term, key.encrypt(np.append(np.zeros(slot), value / _SHIFT)))
        for term, value in terms.items()
    )


def encrypt_weights(weights: Mapping[Term, float], public_key: bytes) -> Ciphertexts:
    """Encrypt a model for all visits of one vault: the researcher's part."""
    _check(weights, "weight", WEIGHT_MAX)
    return tuple(
        (term, encrypt_to(PARAMETERS, public_key, np.full(PARAMETERS.slots, weight * _SHIFT)))
        for term, weight in weights.items()
    )


def score_visits(
    visits: Iterable[Ciphertexts], weights: Ciphertexts, evaluator: CkksEvaluator
) -> bytes:
    """Return the encrypted log-odds, one slot per visit: the cloud's part.

    A column that only some visits have counts as missing in the others.

    Raises:
        VaultError: No visit has a term that the model needs.
    """
    sums: dict[Term, Encrypted] = {}
    for visit in visits:
        for term, ciphertext in visit:
            value = evaluator.read(ciphertext)
            sums[term] = evaluator.add(sums[term], value) if term in sums else value
    for term, _ in weights:
        if term not in sums:
            what = f"category {term.category!r} in" if term.category else "numeric"
            raise VaultError(f"the model needs the {what} column {term.column!r}; no visit has it")
    products = (evaluator.multiply(sums[term], evaluator.read(weight)) for term, weight in weights)
    return evaluator.write(reduce(evaluator.add, products))


def plaintexts(value: float, weight: float) -> tuple[float, float]:
    """Return a value and a weight scaled by `_SHIFT`, as they are just before encryption."""
    return value / _SHIFT, weight * _SHIFT


def _check(terms: Mapping[Term, float], what: str, limit: float) -> None:
    if len(terms) > TERMS_MAX:
        raise VaultError(
            f"{len(terms)} terms exceed the limit of {TERMS_MAX} "
            f"({TERMS_MAX // 2} numeric columns); use fewer columns"
        )
    for term, number in terms.items():
        if not abs(number) <= limit:
            raise VaultError(
                f"column {term.column!r}: a {what} exceeds the limit of {limit:,}; "
                "use another unit, or leave the column out"
            )
