"""What a statistician would fit to a table: a ridge model with a cross-validated penalty.

It shares no code with tclearn. Scikit-learn has no Cox model, so SciPy fits that one.
"""

import math
import warnings
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, Final

import numpy as np
import pandas as pd
from numpy.typing import NDArray
from scipy.optimize import minimize
from sklearn import linear_model, metrics, model_selection  # type: ignore[import-untyped]

Array = NDArray[Any]
_Loss = Callable[[Array, float], tuple[float, Array]]
_FOLDS: Final = 3


def encode_features(columns: pd.DataFrame, categories: Sequence[str]) -> Array:
    """Return standardised features, with indicators of categories and of missing values."""
    numbers = pd.get_dummies(columns.astype(dict.fromkeys(categories, "category"))).astype(float)
    gaps = numbers.isna().loc[:, numbers.isna().any()].astype(float)
    numbers = numbers.fillna(numbers.median()).join(gaps.add_suffix(" missing"))
    return ((numbers - numbers.mean()) / numbers.std()).fillna(0).clip(-10, 10).to_numpy()


@dataclass(frozen=True, slots=True)
class Reference:
    """A table on any of whose rows a model can be fitted and scored."""

    task: str
    features: Array
    """float64[n, d]."""
    truth: Array
    """The class of each row, or its targets: one number, or time and event."""

    def predict(self, training_rows: Array, rows: Array) -> Array:
        """Fit a model, and return its risks by class, its estimates, or its log hazards."""
        features, truth = self.features[training_rows], self.truth[training_rows]
        if self.task == "survival":
            return np.asarray(self.features[rows] @ _fit_cox(features, truth))
        if self.task == "regression":
            ridge = linear_model.RidgeCV(np.logspace(-1, 4, 11)).fit(features, truth[:, 0])
            return np.asarray(ridge.predict(self.features[rows]))

        risks = np.zeros((len(rows), self.truth.max() + 1))
        classes, counts = np.unique(truth, return_counts=True)
        if len(classes) == 1:
            risks[:, classes] = 1
            return risks
        model = linear_model.LogisticRegression(alpha=10)
        if counts.min() >= _FOLDS:
            folds = model_selection.StratifiedKFold(_FOLDS, shuffle=True, random_state=0)
            model = linear_model.LogisticRegressionCV(
                alphas=np.logspace(3, -1, 9), cv=folds, scoring="neg_log_loss"
            )
        with warnings.catch_warnings(action="ignore"):  # of future defaults
            risks[:, classes] = model.fit(features, truth).predict_proba(self.features[rows])
        return risks

    def score(self, metric: str, predictions: Array, rows: Array) -> float:
        """Return the score of the predictions for some rows in percent; NaN if it is undefined."""
        truth = self.truth[rows]
        if metric == "accuracy":
            return 100 * float(np.mean(predictions.argmax(axis=1) == truth))
        if metric == "c-index":
            events = truth[:, 1] == 1
            is_earlier = truth[events, :1] < truth[:, 0]
            signs = np.sign(predictions[events, None] - predictions)[is_earlier]
            return 50 + 50 * float(signs.mean()) if len(signs) else math.nan
        if metric == "squared error":  # negated, so that higher is better
            return -float(metrics.mean_squared_error(truth, predictions))
        if metric == "brier skill":  # against the best constant, which is the rates of these rows
            flags = np.eye(predictions.shape[1])[truth]
            return 100 * float(1 - np.square(predictions - flags).mean() / flags.var(axis=0).mean())
        values = np.unique(truth)
        if len(values) < 2:
            return math.nan
        if metric == "r2":
            return 100 * float(metrics.r2_score(truth, predictions))
        areas = [metrics.roc_auc_score(truth == label, predictions[:, label]) for label in values]
        return 100 * float(np.mean(areas))

    def lead(self, metric: str, predictions: Array, rival_predictions: Array, rows: Array) -> float:
        """Return by how much some predictions beat others for the same rows."""
        return self.score(metric, predictions, rows) - self.score(metric, rival_predictions, rows)


def _fit_cox(features: Array, truth: Array) -> Array:
    """Return the coefficients, with the penalty that has the best cross-validated likelihood."""
    folds = np.arange(len(truth)) % _FOLDS
    whole = _make_cox_loss(features, truth)
    parts = [
        _make_cox_loss(features[folds != fold], truth[folds != fold]) for fold in range(_FOLDS)
    ]

    def fit(loss: _Loss, penalty: float) -> Array:
        start = np.zeros(features.shape[1])
        return np.asarray(minimize(loss, start, args=(penalty,), method="L-BFGS-B", jac=True).x)

    def validate(penalty: float) -> float:
        fits = [(part, fit(part, penalty)) for part in parts]
        return sum(whole(weights, 0)[0] - part(weights, 0)[0] for part, weights in fits)

    return fit(whole, min((1, 10, 100, 1000), key=validate))


def _make_cox_loss(features: Array, truth: Array) -> _Loss:
    """Return the penalised negative log partial likelihood (Breslow), and its gradient."""
    order = np.argsort(-truth[:, 0])
    features, times, events = features[order], truth[order, 0], truth[order, 1]
    last_at_risk = np.searchsorted(-times, -times, "right") - 1

    def loss(weights: Array, penalty: float) -> tuple[float, Array]:
        hazards = np.exp(features @ weights)
        totals = hazards.cumsum()[last_at_risk]
        means = (features * hazards[:, None]).cumsum(axis=0)[last_at_risk] / totals[:, None]
        value = events @ np.log(totals / hazards) + penalty / 2 * weights @ weights
        return value, events @ (means - features) + penalty * weights

    return loss
