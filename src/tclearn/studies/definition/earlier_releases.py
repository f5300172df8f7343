"""Keeps the meaning of a ``study.yaml`` that a release up to 0.6.0 has stored."""

import json
from pathlib import Path

from tclearn.config.document import Document, is_file


def is_early_study(folder: Path) -> bool:
    """Whether a release up to 0.6.0 wrote a study's folder: its record has no `semantics`."""
    file = folder / "study.json"
    try:
        record = json.loads(file.read_bytes()) if is_file(file) else None
    except (OSError, ValueError, RecursionError):
        return False
    return isinstance(record, dict) and "identity" in record and "semantics" not in record


def spell_early_placements(document: Document) -> None:
    """Write their default placement into the axes that replace the section `faulty`."""
    sweep = document.tree.get("sweep")
    is_stored = Path(document.file).name == "study.yaml" and is_early_study(document.folder)
    if not is_stored or not isinstance(sweep, dict):
        return
    for points in sweep.values():
        for settings in points.values() if isinstance(points, dict) else ():
            if isinstance(settings, dict) and isinstance(faulty := settings.get("faulty"), dict):
                faulty.setdefault("placement", "last")
