"""Reads a scenario or study into a `Document`, from a name, a path, YAML text or a mapping.

This is the only step that reads and parses the file.

`loading.scenario.scenario_from` and `studies.definition.source.study_from` turn it into a checked
value.
"""

import re
from collections.abc import Mapping
from difflib import get_close_matches
from os import PathLike
from pathlib import Path
from typing import Any, Final, Literal, TypeAlias

from tclearn import system
from tclearn.formatting.shell import command_line

from .errors import ScenarioError, sanitise_input
from .library import SCENARIOS, STUDIES, is_shipped
from .overrides.python_overrides import as_text
from .parsing.document import Document, read_document
from .parsing.yaml_loader import read_yaml_text
from .schema.fields import NAME_PATTERN

Source: TypeAlias = str | Path | Mapping[str, Any]
"""A library name, a path, YAML text, or keys and values."""
Kind: TypeAlias = Literal["scenario", "study"]

UNNAMED: Final = "notebook"
"""The name of a scenario or study given as keys and values without one."""

_LIBRARIES: Final[Mapping[Kind, Path]] = {"scenario": SCENARIOS, "study": STUDIES}


def open_document(name: str | Path, kind: Kind | None = "scenario") -> Document:
    """Read a file or an entry of the library. With `kind` None, it may be of either kind.

    Raises:
        ScenarioError: The document does not exist, is not a YAML mapping, or is of the other kind.
    """
    path, label = _locate(str(name), kind or "scenario")
    document = read_document(read_yaml_text(path, label), label, kind or "scenario", path.parent)
    actual = document_kind(document)
    if kind and actual and actual != kind:
        command = command_line(["tclearn", "study" if actual == "study" else "run", str(name)])
        raise ScenarioError(f"{name} is a {actual}; run it with: {command}")
    return document


def read_python_source(
    source: Source, kind: Kind = "scenario", beside: str | Path = UNNAMED
) -> Document:
    """Read what a Python caller gives. Source code inside a mapping is saved as `beside`.py."""
    if isinstance(source, Mapping):
        document = read_document(as_text({kind: UNNAMED, **source}, beside), f"the {kind}", kind)
        document.lines.clear()  # the caller wrote no lines
        return document
    if is_named(source):
        return open_document(source, kind)
    if not isinstance(source, str):  # callers in notebooks are not type-checked
        raise ScenarioError(
            f"the {kind}: expected a name, a path, YAML text or a mapping, found "
            f"{type(source).__name__}"
        )
    return read_document(source, f"the {kind}", kind)


def is_named(source: Source) -> bool:
    """Whether a source is a name or a path, and so can appear in a command."""
    if isinstance(source, str):
        return "\n" not in source and ": " not in source
    return isinstance(source, PathLike)


def document_kind(document: Document) -> Kind | None:
    """Return what a document declares itself to be; None if neither or both."""
    is_study = "study" in document.tree
    if is_study == isinstance(document.tree.get("scenario"), str):
        return None
    return "study" if is_study else "scenario"


def _similar_files(path: Path) -> list[str]:
    """The YAML file with the most similar name in the folder of a missing one, if any."""
    try:
        names = sorted(file.name for file in path.parent.glob("*.y*ml"))
    except OSError, ValueError:
        return []
    near = get_close_matches(path.stem, {Path(name).stem for name in names}, n=1, cutoff=0.8)
    return [str(path.parent / name) for name in names if Path(name).stem in near]


def _locate(name: str, kind: Kind) -> tuple[Path, str]:
    """The path of a file, and its name in messages."""
    names = {path.stem: path for path in _LIBRARIES[kind].glob("*.yaml")}
    if name in names:
        return names[name], names[name].name
    path, other = Path(name), STUDIES if kind == "scenario" else SCENARIOS
    if is_shipped(name, other) and not path.is_file():
        return other / f"{name}.yaml", f"{name}.yaml"
    if name and path.exists():
        return path, name
    if system.is_denied(path):
        raise ScenarioError(f"{sanitise_input(name)}: no permission to open its folder")
    if files := _similar_files(path):
        raise ScenarioError(
            f"{sanitise_input(name)}: no such file; did you mean {sanitise_input(files[0])}?"
        )
    near = get_close_matches(path.stem, names, n=3)
    advice = (
        f"did you mean {' or '.join(repr(name) for name in near)} of the library?"
        if near
        else f"the library has {', '.join(sorted(names))}"
    )
    what = kind if re.match(NAME_PATTERN, name) else "file"
    raise ScenarioError(f"{sanitise_input(name)}: no such {what}; {advice}")
