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
"""The JSON Schema of scenario files, which `make docs` generates."""

STUDY_SCHEMA: Final = SCENARIOS / "schema" / "study.schema.json"
"""The JSON Schema of study files, which `make docs` generates."""


@dataclass(frozen=True, slots=True)
class LibraryEntry:
    """A scenario or a study that ships with tclearn."""

    name: str
    description: str
    path: Path


def entries(library: Path) -> Sequence[LibraryEntry]:
    """Return the entries of a library, sorted by name."""
    listing = []
    for path in sorted(library.glob("*.yaml"), key=lambda path: path.stem):
        line = re.search(r"^description: (.*)$", path.read_text("utf-8"), re.MULTILINE)
        raw_description = line[1] if line else ""
        # A quoted scalar of YAML in double quotes is a string of JSON, too.
        description = (
            json.loads(raw_description) if raw_description.startswith('"') else raw_description
        )
        listing.append(LibraryEntry(path.stem, description, path))
    return tuple(listing)


def read_schema(path: Path) -> dict[str, Any]:
    """Read a shipped schema, which is faster than generating it."""
    schema: dict[str, Any] = json.loads(path.read_bytes())
    return schema


def is_shipped(name: str, library: Path) -> bool:
    """Whether a library has an entry of this name."""
    return any(path.stem == name for path in library.glob("*.yaml"))
