"""Reads and writes study files in one call, without planning their cells."""

from collections.abc import Sequence
from pathlib import Path

from tclearn.config.library import STUDIES, LibraryEntry, entries
from tclearn.config.parsing.yaml_loader import as_yaml
from tclearn.config.source import open_document
from tclearn.studies.definition.source import WHAT, StudyFile, resolved, study_from


def load(source: str | Path, overrides: Sequence[str] = ()) -> StudyFile:
    """Read a study file or a study of the library, with overrides such as ``replications=5``.

    Raises:
        ScenarioError: The file or an override is invalid; each problem has a line in the message.
    """
    return study_from(open_document(source, WHAT), overrides)


def library() -> Sequence[LibraryEntry]:
    """Return the studies that ship with tclearn, by name."""
    return entries(STUDIES)


def resolved_yaml(file: StudyFile) -> str:
    """Write a study with its defaults spelled out; it loads back to an equal study."""
    return as_yaml(resolved(file))
