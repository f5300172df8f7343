"""A scikit-learn pipeline that reads a raw table, and the scores of any model's predictions."""

import numpy as np
import pandas as pd
from sklearn import compose, impute, linear_model, metrics, model_selection, pipeline, preprocessing

from .drawing import Array, Table


def predict_by_reference(table: Table, train: pd.DataFrame) -> Array:
    """Fit an ordinary pipeline on raw rows, and return its predictions for the fresh sample."""
    numbers, groups = (list(train.filter(regex=start)) for start in ("^(lab|flag)", "^group"))
    filled = impute.SimpleImputer(strategy="median", add_indicator=True)
    encode = compose.make_column_transformer(
        (pipeline.make_pipeline(filled, preprocessing.StandardScaler()), numbers),
        (preprocessing.OneHotEncoder(handle_unknown="ignore", sparse_output=False), groups),
    )
    x, y = encode.fit_transform(train), train["outcome"].to_numpy()
    folds = list(model_selection.GroupKFold(4).split(x, y, train["patient_id"]))
    fresh, penalties = encode.transform(table.fresh), np.logspace(0, 3, 7)
    if table.task == "regression":
        ridge = linear_model.RidgeCV(penalties, cv=folds, scoring="neg_mean_squared_error")
        return np.asarray(ridge.fit(x, y).predict(fresh))
    if table.task == "survival":  # a constant hazard is a Poisson rate, weighted by the time
        years, grid = train["time"].to_numpy() / 365, {"alpha": penalties / len(x)}
        search = model_selection.GridSearchCV(linear_model.PoissonRegressor(), grid, cv=folds)
        return np.asarray(search.fit(x, y / years, sample_weight=years).predict(fresh))
    tuning = {"alphas": penalties[::-1], "cv": folds, "scoring": "neg_log_loss"}
    model = linear_model.LogisticRegressionCV(**tuning, max_iter=500)
    return np.asarray(model.fit(x, y).predict_proba(fresh))


def measure(table: Table, predicted: Array) -> tuple[float, Array]:
    """Return the score in points, and the relative error of each class's mean risk."""
    y = table.fresh["outcome"].to_numpy()
    if table.task == "regression":
        return 100 * metrics.r2_score(y, predicted.ravel()), np.zeros(1)
    if table.task == "survival":
        first, second = np.random.default_rng(0).integers(len(y), size=(2, 1_000_000))
        time, risk = table.fresh["time"].to_numpy(), predicted.ravel()
        is_ordered = (y[first] == 1) & (time[first] < time[second])
        return 50 + 50 * np.sign(risk[first] - risk[second])[is_ordered].mean(), np.zeros(1)
    truth = np.eye(predicted.shape[1])[y]
    return 100 * metrics.roc_auc_score(truth, predicted), predicted.mean(0) / truth.mean(0) - 1
