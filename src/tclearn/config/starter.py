"""Writes the starter scenario that `tclearn data check` proposes for a data set."""

import re
from collections.abc import Mapping
from typing import Any, Final

from tclearn.fl.data import Dataset
from tclearn.fl.data.spec import TableSpec
from tclearn.fl.tasks import CLASSIFICATION

from .fields import AUTO, NAME_PATTERN
from .scenario import BY_SITE
from .task_checks import IMAGES_AT_ONCE
from .yaml_loader import as_yaml

_LINE_CHARACTERS: Final = 88


def propose_scenario(dataset: Dataset, hospital_count: int | None, data: Mapping[str, Any]) -> str:
    """Return a scenario that trains on a data set; empty if there are too few patients.

    Args:
        dataset: The data, with their task.
        hospital_count: How many hospitals share them; None if each site is one.
        data: The section `data` of the scenario.
    """
    if hospital_count == 0:
        return ""
    plain = re.sub(r"[^a-z0-9]+", "-", dataset.name.lower()).strip("-")
    tree = {
        "scenario": plain if re.match(NAME_PATTERN, plain) else f"data-{plain}".rstrip("-")[:64],
        "hospitals": BY_SITE if hospital_count is None else hospital_count,
        "data": data,
        **_propose_learning(dataset),
    }
    return as_yaml(tree, width=_LINE_CHARACTERS, compact=True)


def _propose_learning(dataset: Dataset) -> dict[str, Any]:
    """Return the task of a scenario, and the sections that differ from the defaults."""
    task, adam = dataset.task, {"scheme": "fedavg", "optimizer": "adam"}
    sections: dict[str, Any] = {"task": task.name}
    if task is CLASSIFICATION:
        sections = {"validation": {"epsilon_global": AUTO, "epsilon_local": AUTO}}
    small_batches = {**adam, "batch_size": 2 if len(dataset.image_shape) > 3 else 8}
    if task.name == "segmentation":
        sections["model"] = {"kind": "unet"}
        sections["training"] = {**small_batches, "learning_rate": 0.01, "epochs": 3}
    elif dataset.normalisation is not None:
        sections["model"] = {"kind": "cnn"}
        sections["training"] = {**small_batches, "learning_rate": 0.001, "epochs": 1}
    elif task is not CLASSIFICATION:
        sections["model"] = {"kind": "logistic" if task.name == "survival" else "mlp"}
        sections["training"] = {**adam, "learning_rate": 0.01}
    if not dataset.has_masks and (dataset.normalisation is not None or dataset.is_many_images):
        sections.setdefault("validation", {})["batch_size"] = IMAGES_AT_ONCE
    return sections


def as_scenario_keys(spec: TableSpec) -> dict[str, Any]:
    """Return the column rules as scenario keys, omitting empty ones."""
    label: Any = spec.label
    if spec.positive:
        label = {"column": label, "positive": spec.positive, "negative": spec.negative}
    missing = {"values": spec.missing, "where": spec.missing_where, "drop_rows": spec.drop_rows}
    columns = {
        "drop": spec.drop,
        "categories": spec.categories,
        "limits": spec.limits,
        "units": spec.units,
        "dates": spec.dates,
    }
    keys = {
        "label": label,
        "targets": spec.targets,
        "test": spec.test,
        "site": spec.site,
        "patient": spec.patient,
        "missing": missing,
        "columns": columns,
        "merge": spec.merge,
        "decimal": spec.decimal,
        "encoding": spec.encoding,
        "sheet": spec.sheet,
    }
    return {key: value for key, each in keys.items() if (value := compact(each))}


def compact(value: Any) -> Any:
    """Return a value in its YAML form, without empty entries."""
    if isinstance(value, Mapping):
        return {key: short for key, each in value.items() if (short := compact(each))}
    return list(value) if isinstance(value, tuple) else value
