"""Finds the library's scenarios and studies by name, without parsing them."""

import json
import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

SCENARIOS: Final = Path(__file__).parents[1] / "library"
"""The folder of the scenarios: `scenarios/` of the repository."""

STUDIES: Final = SCENARIOS / "studies"
"""The folder of the studies."""

SCENARIO_SCHEMA: Final = SCENARIOS / "schema" / "scenario.schema.json"
"""The JSON Schema of scenario files, as `scenario.load.json_schema` gives it."""

STUDY_SCHEMA: Final = SCENARIOS / "schema" / "study.schema.json"
"""That of study files, as `studies.schema.json_schema` gives it."""


@dataclass(frozen=True, slots=True)
class LibraryEntry:
    """A scenario or a study that ships with tclearn."""

    name: str
    """Its name."""

    description: str
    """Its one-line description."""

    path: Path
    """Its file."""


def entries(library: Path) -> Sequence[LibraryEntry]:
    """Return the entries of a library, sorted by name."""
    found = []
    for path in sorted(library.glob("*.yaml"), key=lambda path: path.stem):
        line = re.search(r"^description: (.*)$", path.read_text("utf-8"), re.MULTILINE)
        written = line[1] if line else ""
        # A quoted scalar of YAML in double quotes is a string of JSON, too.
        description = json.loads(written) if written.startswith('"') else written
        found.append(LibraryEntry(path.stem, description, path))
    return tuple(found)


def read_schema(path: Path) -> dict[str, Any]:
    """Read a shipped schema, which is faster than generating it."""
    schema: dict[str, Any] = json.loads(path.read_bytes())
    return schema


def is_shipped(name: str, library: Path) -> bool:
    """Whether a library has an entry of this name."""
    return any(path.stem == name for path in library.glob("*.yaml"))
