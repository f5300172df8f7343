"""Describes the input, output and decision cut-off of an exported model, as lines of text."""

from collections.abc import Mapping
from typing import Any

from tclearn.simulation.runs.summary_parts.performance import describe_cut_off, describe_risk_offset


def cut_off_facts(
    cut_off: Mapping[str, Any] | None, preprocessing: Mapping[str, Any] | None
) -> list[tuple[str, str]]:
    """Describe the cut-off of an exported model of two classes."""
    if cut_off is not None:
        above = describe_cut_off(cut_off["probability"])
        facts = [("cut-off", f"{cut_off['positive']} above the {above}")]
        if offset := cut_off.get("risk_offset"):
            facts.append(("risk offset", f"not in the files; add {describe_risk_offset(offset)}"))
        return facts
    if preprocessing is not None and len(preprocessing["classes"]) == 2:
        needs = "that needs the data of the run, and --allow-code for a custom model"
        return [("cut-off", f"none was chosen on G; {needs}")]
    return []


def input_facts(preprocessing: Mapping[str, Any] | None) -> list[tuple[str, str]]:
    """Describe the input and output of an exported model."""
    if preprocessing is None:
        return [("input", "unknown: the run's data are missing or changed, so nothing is scaled")]
    shape = preprocessing["image_shape"]
    count = len(preprocessing["columns"])
    columns = (
        f"{'time series' if len(shape) == 2 else 'images'} of {' x '.join(map(str, shape))}, "
        "channels first, flattened"
        if shape
        else f"{count} columns"
    )
    classes = preprocessing["classes"]
    outputs = preprocessing["outputs"]
    size = " x ".join(map(str, outputs["shape"]))
    output = f"{outputs['task']}, {size} per row: {outputs['meaning']}"
    return [
        ("input", f"{columns}; the card and --json give order and preprocessing"),
        ("output", f"scores for {', '.join(classes)}" if classes else output),
    ]
