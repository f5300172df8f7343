"""Keeps the meaning of a ``study.yaml`` that a release up to 0.6.0 has stored."""

import json
from pathlib import Path
from typing import Any

from tclearn.config.parsing.document import Document, at, find, is_file, matches
from tclearn.config.schema.data_section import DataSection


def is_early_study(folder: Path) -> bool:
    """Whether a release up to 0.6.0 wrote a study's folder: its record has no `semantics`."""
    file = folder / "study.json"
    try:
        record = json.loads(file.read_bytes()) if is_file(file) else None
    except (OSError, ValueError, RecursionError):
        return False
    return isinstance(record, dict) and "identity" in record and "semantics" not in record


def spell_early_axes(document: Document) -> None:
    """Write their former defaults into the axes that replace the section `faulty` or `data`.

    The document gets a note if some cells therefore have other data than the scenario.
    """
    if Path(document.file).name != "study.yaml" or not is_early_study(document.folder):
        return
    for faulty in _list_on_axes(document, "faulty"):
        faulty.setdefault("placement", "last")

    default = DataSection().source
    source = find(document.tree, ("scenario", "data", "source"))
    semantics = find(document.tree, ("scenario", "data", "semantics"))
    sections = _list_on_axes(document, "data")
    is_swapped = source not in (None, default) and any("source" not in data for data in sections)
    for data in sections:
        data.setdefault("source", default)
        if semantics is not None:
            data.setdefault("semantics", semantics)
    if is_swapped:
        document.notes.append(
            f"an axis that sets 'data' without a source takes {default}, as in the release that "
            "stored this study; a dotted key such as data.partition keeps data.source"
        )


def _list_on_axes(document: Document, section: str) -> list[dict[str, Any]]:
    paths = matches(document.tree, ("sweep", "*", "*", section))
    values = (at(document.tree, path) for path in paths)
    return [value for value in values if isinstance(value, dict)]
