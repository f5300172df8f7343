"""The YAML documents of scenarios and studies: locations, overrides and errors.

An error is one sentence with the file (or override), line and YAML path, the expected and the found
value, and a suggestion if a name is close.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from copy import deepcopy
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final
from warnings import warn

from pydantic import ValidationError

from tclearn.fl.readers.suffixes import DATA_SUFFIXES, FOLDER_SUFFIX
from tclearn.fl.readers.text import normalise_text

from ..constraints.checks import Path as YamlPath
from ..constraints.checks import Problem
from ..errors import DroppedSettingWarning, MisfitError, ScenarioError, sanitise_input
from ..overrides.kind_changes import KIND_KEYS, find_stale_keys, find_unfit_keys
from ..schema.data_section import DATA_SETS, find_source_keys
from ..schema.fields import describe_value
from ..schema.removal import NONE
from ..schema.sections import QUORUM
from ..schema.short_forms import expand_for_changes, expand_path, fit_steps, is_fault
from ..schema.withdrawals import without_ids
from ..user_code.plugin_refs import file_part
from .error_messages import describe_errors
from .grammar import Grammar, default_at
from .input_files import exists, is_folder
from .yaml_loader import DEPTH_MAX, Tree, advise_on_null, dotted, read_yaml

ERRORS_MAX: Final = 10
"""The most errors that are reported at once."""

VERBATIM_KEYS: Final = frozenset({"arguments", "description"})
"""Keys whose text is not normalised, because it is meant for user code or for readers."""

OVERRIDES_MAX: Final = 1000
"""The most overrides of one file."""


@dataclass(frozen=True, slots=True)
class Assignment:
    """A value that an override, an axis or a frame has put in the place of another."""

    author: str
    """Its origin in notes. Results store them, so it has no value and no name of a file."""
    path: YamlPath
    old: "Tree | None"
    new: Tree
    remedy: str = ""
    """What a note on dropped keys advises, if dotted keys would not keep them."""
    kept: tuple[str, ...] = ()
    """The keys of the old section `data` that stayed, because the new one had no source."""


@dataclass(frozen=True, slots=True)
class Document:
    """The values of a file and where each of them was written."""

    file: str
    """The name of the file in messages."""

    tree: dict[str, Tree] = field(default_factory=dict)

    lines: dict[YamlPath, int] = field(default_factory=dict)
    """The line of each key and list entry, from 1."""

    overrides: dict[YamlPath, str] = field(default_factory=dict)
    """The overrides, such as ``--set a.b=v``, by the path of their value."""

    replaced: "dict[str, Tree | None]" = field(default_factory=dict)
    """The file's own value of each top-level key that is overridden; None if it has none."""

    text: str = ""
    """The file as its author wrote it."""

    folder: Path = Path()
    """The folder that paths in the file are relative to."""

    origins: dict[str, Sequence[int]] = field(default_factory=dict)
    """For each list whose entries were repeated or dropped, the index at which each was written."""

    assignments: list[Assignment] = field(default_factory=list)
    """The changes to the values of the file, in order."""

    notes: list[str] = field(default_factory=list)
    """Sentences on values that were not taken as they are written."""

    sites: dict[str, str] = field(default_factory=dict)
    """The hospital of each site, by the spelling in the data."""

    def copy(self) -> "Document":
        """Return a document that can be changed without changing this one."""
        return replace(
            self,
            tree=deepcopy(self.tree),
            lines=dict(self.lines),
            overrides=dict(self.overrides),
            origins=dict(self.origins),
            assignments=list(self.assignments),
            notes=list(self.notes),
            sites=dict(self.sites),
        )

    def copy_places(self, written: YamlPath, home: YamlPath, value: object) -> None:
        """Record that the value at `home`, with all its parts, was written at another path."""
        for (step,) in matches(value, ("*",)):
            self.copy_places((*written, step), (*home, step), at(value, (step,)))
        if written in self.lines:
            self.lines[home] = self.lines[written]
        if written in self.overrides:
            self.overrides[home] = self.overrides[written]

    @contextmanager
    def locating(self) -> Iterator[None]:
        """Prefix a `MisfitError` with the line or the override that its value came from."""
        try:
            yield
        except MisfitError as error:
            path, sentence = error.args
            raise ScenarioError(f"{self.where(path)}: {sentence}") from None

    def where(self, path: YamlPath) -> str:
        """Return the beginning of a message on a value: its place, and its path as written."""
        return f"{self.place(path)}: {dotted(self.as_written(path))}"

    def as_written(self, path: YamlPath) -> YamlPath:
        """Return the path that a value had before entries of its list were repeated or dropped."""
        match path:
            case (str(section), int(index), *below) if index < len(self.origins.get(section, ())):
                return (section, self.origins[section][index], *below)
            case _:
                return path

    def place(self, path: YamlPath) -> str:
        """Return the line or override that set a value, or else its nearest ancestor."""
        for end in range(len(path), -1, -1):
            if path[:end] in self.overrides:
                return self.overrides[path[:end]]
            if path[:end] in self.lines:
                return f"{self.file}:{self.lines[path[:end]]}"
        return self.file

    def line(self, path: YamlPath) -> int:
        """Return the line for sorting; overrides come first."""
        place, _, line = self.place(path).rpartition(":")
        return int(line) if place == self.file else 0

    def set_on_command_line(self, path: YamlPath) -> bool:
        """Whether an override set this value or one of its ancestors."""
        return self.place(path).startswith("--set ")


def read_document(text: str, name: str, what: str, folder: Path = Path()) -> Document:
    """Parse YAML. Messages call the text `name`, and expect `what` as its first key.

    Raises:
        ScenarioError: The text is not YAML, or not a mapping.
    """
    document = Document(name, text=text, folder=folder)
    tree = read_yaml(text, lambda line: f"{name}:{line}", document.lines)
    if tree is None:
        raise ScenarioError(f"{name}: expected a {what}, found nothing; begin with '{what}: …'")
    if not isinstance(tree, dict):
        raise ScenarioError(
            f"{name}: expected keys and values such as '{what}: …', found {describe_value(tree)}"
        )
    document.tree.update(tree)
    return document


def _no_dots(_: YamlPath) -> bool:
    return False


def override(
    document: Document,
    settings: Sequence[str],
    grammar: Grammar,
    example: str,
    has_dots: Callable[[YamlPath], bool] = _no_dots,
) -> None:
    """Apply command-line overrides; missing parent sections are created from the defaults.

    Args:
        settings: Settings such as ``protocol.rule=majority``, with the value in YAML.
        grammar: The JSON Schema, which knows the defaults.
        example: A sample setting for error messages.
        has_dots: Whether the keys of the mapping at a path are dotted paths, as in a sweep.

    Raises:
        ScenarioError: A setting is malformed, or its path cannot be set.
    """
    if len(settings) > OVERRIDES_MAX:
        raise ScenarioError(f"--set: expected at most {OVERRIDES_MAX}, found {len(settings)}")
    for setting in settings:
        key, equals, text = setting.partition("=")
        key, text = normalise_text(key), '","' if text.strip() == "," else text.lstrip("\u00a0")
        place = f"--set {sanitise_input(without_ids(setting))}"
        if not (key and equals):
            raise ScenarioError(f"{place}: expected a path and a value, such as {example}")
        value = read_yaml(text, lambda _, place=place: place, {}, (key,))  # type: ignore[misc]  # a default binds it now
        if value is None:
            raise ScenarioError(f"{place}: {key}: no value; {advise_on_null(key, 'give one')}")
        if key in grammar["properties"]:
            document.replaced.setdefault(key, document.tree.get(key))
        put(document, key, value, place, grammar, has_dots, author=f"--set {sanitise_input(key)}")


def put(
    document: Document,
    key: str,
    value: Tree,
    place: str,
    grammar: Grammar,
    has_dots: Callable[[YamlPath], bool] = _no_dots,
    *,
    author: str | None = None,
) -> None:
    """Set one value at a dotted path, like `override`; errors name `place`, and notes `author`.

    Raises:
        ScenarioError: The path cannot be set.
    """
    _Setter(document, grammar, has_dots, place).set(expand_path(key, value), value, author or place)


class _Setter:
    """Walks down a document to set one value."""

    def __init__(
        self,
        document: Document,
        grammar: Grammar,
        has_dots: Callable[[YamlPath], bool],
        place: str,
    ) -> None:
        self._document = document
        self._grammar = grammar
        self._has_dots = has_dots
        self._place = place

    def set(self, key: str, value: Tree, author: str) -> None:
        """Set a value at a dotted path."""
        container: Tree = self._document.tree
        path: YamlPath = ()
        rest = key.split(".", DEPTH_MAX)
        while True:
            step, rest = self._first(container, path, rest)
            if isinstance(container, dict):
                rest = fit_steps(dotted((*path, step)), container.get(step), rest)
            if not rest:
                break
            path, container = self._step(container, (*path, step))
        given = deepcopy(value)
        kept: dict[str, Tree] = {}
        if isinstance(container, list):
            index = self._index(container, path, step)
            old: Tree | None = container[index]
            path, container[index] = (*path, index), value
        elif isinstance(container, dict):
            self._expand(container, path, {step: value})
            old = container.get(step)
            if (*path, step) in (("data",), ("scenario", "data")):
                kept = find_source_keys(old, value)
            if kept and isinstance(value, dict):
                value = kept | value
            if step in ("hospital", "hospitals") and is_fault(dotted(path)):
                container.pop("hospitals" if step == "hospital" else "hospital", None)
            if step == "source":
                self._drop_kept_keys(container, path)
            if (*path[-1:], step) == ("protocol", "quorum"):
                self._drop_rule(container, path, value)
            before, container[step] = dict(container), value
            self._drop_stale_keys(before, container, path, step)
            path = (*path, step)
        else:
            raise self._no_container(container, path)
        change = Assignment(author, path, deepcopy(old), given, kept=tuple(kept))
        self._document.assignments.append(change)
        # What is kept has its former place, which is also the base of a relative path.
        places = {(*path, name): self._document.place((*path, name)) for name in kept}
        for below in [
            recorded for recorded in self._document.lines if recorded[: len(path)] == path
        ]:
            del self._document.lines[below]
        self._document.overrides[path] = self._place
        self._document.overrides.update(places)

    def _expand(self, section: dict[str, Tree], path: YamlPath, change: dict[str, Tree]) -> None:
        """Write out a short form of which a part is about to change."""
        long = dict(expand_for_changes(dotted(path), section, change))
        if long.get("file") != section.get("file"):
            # Where the file was named decides which folder its path is relative to.
            short_key = "attack" if "attack" in section else "kind"
            tables: list[dict[YamlPath, Any]] = [self._document.lines, self._document.overrides]
            for places in tables:
                if (*path, short_key) in places:
                    places[*path, "file"] = places[*path, short_key]
        section.clear()
        section.update(long)

    def _drop_kept_keys(self, section: dict[str, Tree], path: YamlPath) -> None:
        """Treat a section that gets its source afterwards as if it had come with it."""
        kept: list[str] = []
        for change in self._document.assignments:
            if change.path == path:
                kept = list(change.kept)
            elif change.path[: len(path)] == path:
                kept = [key for key in kept if key != change.path[len(path)]]
        for key in kept:
            section.pop(key, None)

    def _drop_rule(self, protocol: dict[str, Tree], path: YamlPath, quorum: Tree) -> None:
        """Let a new quorum replace the file's rule, and a removed one take its own rule along."""
        is_replaced = quorum != NONE or protocol.get("rule") == QUORUM
        if is_replaced and (*path, "rule") not in self._document.overrides:
            protocol.pop("rule", None)

    def _drop_stale_keys(
        self, before: dict[str, Tree], after: dict[str, Tree], path: YamlPath, step: str
    ) -> None:
        """Drop the keys of the former choice at `step`, unless the user has just set them."""
        if step in KIND_KEYS:
            stale = find_stale_keys(before, after, path, self._grammar)
        else:
            stale = find_unfit_keys(after, (*path, step), self._grammar)
        stale = [key for key in stale if (*path, key) not in self._document.overrides]
        for key in stale:
            del after[key]
        warn_of_dropped(self._place, path, stale)

    def _first(self, container: Tree, path: YamlPath, rest: list[str]) -> tuple[str, list[str]]:
        """Return the next step and the rest; among dotted keys the longest existing one wins."""
        if isinstance(container, dict) and self._has_dots(path):
            for end in range(len(rest), 0, -1):
                if ".".join(rest[:end]) in container:
                    return ".".join(rest[:end]), rest[end:]
            return ".".join(rest), []
        return rest[0], rest[1:]

    def _step(self, container: Tree, path: YamlPath) -> tuple[YamlPath, Tree]:
        """Go one key or index down, to the last step of a path."""
        *above, step = path
        if isinstance(container, list):
            index = self._index(container, tuple(above), str(step))
            return (*above, index), container[index]
        if not isinstance(container, dict):
            raise self._no_container(container, tuple(above))
        key = str(step)
        if container.get(key, NONE) == NONE:
            default = default_at(path, self._grammar)
            container[key] = deepcopy(default) if isinstance(default, (dict, list)) else {}
            self._document.overrides[path] = self._place
        return path, container[key]

    def _index(self, entries: list[Tree], path: YamlPath, step: str) -> int:
        where = f"{self._place}: {dotted(path)}"
        if not entries:
            raise ScenarioError(f"{where}: the list is empty; it has no entry to set")
        if not (step.isascii() and step.isdigit() and len(step) < 10 and int(step) < len(entries)):
            expected = f"an index from 0 to {len(entries) - 1}"
            raise ScenarioError(f"{where}: expected {expected}, found '{step}'")
        return int(step)

    def _no_container(self, actual: Tree, path: YamlPath) -> ScenarioError:
        return ScenarioError(
            f"{self._place}: {dotted(path)}: expected a mapping or a list, found "
            f"{describe_value(actual)}"
        )


def warn_of_dropped(place: str, section: YamlPath, keys: Sequence[str]) -> None:
    """Say which keys of a section, if any, the setting at `place` has dropped."""
    if keys:
        names = ", ".join(dotted((*section, key)) for key in keys)
        warn(f"{place} drops {names}", DroppedSettingWarning, stacklevel=2)


def anchor_paths(
    document: Document, files: Mapping[YamlPath, tuple[str, ...]], folder: Path
) -> None:
    """Make the paths of files absolute, and normalise all other text.

    Args:
        files: The fields that may contain the path of a file, each with its suffixes.
        folder: The base of paths in the file; paths in overrides use the working directory.

    Raises:
        ScenarioError: The name of a parent folder is not printable text.
    """
    for pattern, suffixes in files.items():
        for path in matches(document.tree, pattern):
            section: Any = at(document.tree, path[:-1])
            value = section[path[-1]]
            file, name = file_part(value) if isinstance(value, str) else ("", "")
            base = Path() if document.set_on_command_line(path) else folder
            names_folder = FOLDER_SUFFIX in suffixes and _names_folder(base, file)
            if names_folder or file.lower().endswith(suffixes):
                absolute = str(_resolve_path(base, file)) + FOLDER_SUFFIX * names_folder
                if value.isprintable() and not absolute.isprintable():
                    raise ScenarioError(
                        f"{document.place(path)}: {dotted(path)}: the name of its folder is not "
                        f"printable text: {sanitise_input(str(Path(absolute).parent))}; "
                        "rename the folder"
                    )
                section[path[-1]] = absolute + name
    for key, value in document.tree.items():
        document.tree[key] = _normalise(key, value)


def _names_folder(base: Path, value: str) -> bool:
    """Whether a source of data is a folder; the name of a built-in data set never is one."""
    if not value or value.lower().endswith(DATA_SUFFIXES) or value in DATA_SETS:
        return False
    return value.endswith(FOLDER_SUFFIX) or is_folder(_resolve_path(base, value))


def _resolve_path(folder: Path, value: str) -> Path:
    """Resolve a path: expand `~`, and match names that store `é` as two characters."""
    path = (folder / (Path(value).expanduser() if value.startswith("~/") else value)).absolute()
    if value.isascii() or exists(path):
        return path
    there = Path(path.anchor)
    for part in path.parts[1:]:
        if not exists(there / part):
            with suppress(OSError):
                alike = (
                    each.name
                    for each in there.iterdir()
                    if normalise_text(each.name) == normalise_text(part)
                )
                part = next(alike, part)
        there /= part
    return there


def _normalise(key: object, value: Tree) -> Tree:
    """Normalise the text in a value, except paths and the keys in `VERBATIM_KEYS`."""
    if key in VERBATIM_KEYS:
        return value
    if isinstance(value, dict):
        return {name: _normalise(name, each) for name, each in value.items()}
    if isinstance(value, list):
        return [_normalise(key, each) for each in value]
    if isinstance(value, str) and (text := normalise_text(value)) != value:
        return value if Path(value).root else text
    return value


def remap_entries(document: Document, section: str, origins: Sequence[int]) -> None:
    """Note where the entries of a rebuilt list were written; `origins` has their last indices."""
    for places in (document.lines, document.overrides):
        _move(places, section, origins)
    earlier = document.origins.get(section)
    document.origins[section] = [earlier[each] for each in origins] if earlier else origins


def _move(places: dict[YamlPath, Any], section: str, origins: Sequence[int]) -> None:
    below: dict[object, dict[YamlPath, Any]] = {}
    for path in [path for path in places if path[:1] == (section,) and len(path) > 1]:
        below.setdefault(path[1], {})[path[2:]] = places.pop(path)
    for index, origin in enumerate(origins):
        places.update({(section, index, *rest): at for rest, at in below.get(origin, {}).items()})


def matches(tree: Any, pattern: YamlPath) -> Iterator[YamlPath]:
    """Yield the paths of a tree that follow a pattern, in which ``*`` is any entry."""
    if not pattern:
        yield ()
        return
    step = pattern[0]
    if isinstance(tree, dict):
        steps: Sequence[str | int] = list(tree) if step == "*" else [step] if step in tree else []
    elif isinstance(tree, (list, tuple)):
        indices = range(len(tree))
        steps = indices if step == "*" else [i for i in indices if i == step]
    else:
        return
    for key in steps:
        for path in matches(tree[key], pattern[1:]):
            yield (key, *path)


def at(tree: Any, path: YamlPath) -> Any:
    """Return the value at a path."""
    for step in path:
        tree = tree[step]
    return tree


def find(tree: Any, path: YamlPath) -> Any:
    """Return the value at a path, or None."""
    return next((at(tree, found) for found in matches(tree, path)), None)


def report(document: Document, error: ValidationError, grammar: Grammar) -> str:
    """Format the errors of a document, one for each mistake, in the order of their lines."""
    return join_errors(document.file, report_problems(document, describe_errors(error, grammar)))


def report_problems(document: Document, problems: Iterable[Problem]) -> list[str]:
    """Return a message for each mistake, in the order of their lines."""
    mistakes: dict[tuple[str, str], dict[str, None]] = {}
    for path, sentence in sorted(problems, key=lambda problem: document.line(problem[0])):
        mistake = _identify_mistake(document.as_written(path), sentence)
        mistakes.setdefault(mistake, {})[f"{document.where(path)}: {sentence}"] = None
    return [
        f"{first} (and {len(others)} more in this list)" if others else first
        for first, *others in mistakes.values()
    ]


def join_errors(file: str, lines: Sequence[str]) -> str:
    """Join the first messages on a file, and count the others."""
    if len(lines) > ERRORS_MAX:
        lines = [*lines[:ERRORS_MAX], f"{file}: {len(lines) - ERRORS_MAX} more"]
    return "\n".join(lines)


def _identify_mistake(path: YamlPath, sentence: str) -> tuple[str, str]:
    """Return what the errors share if several entries of one list are wrong in the same way."""
    without_indices = re.sub(r"(\.[0-9]+)+$", "", dotted(path))
    without_values = re.sub(r"'[^']*'|(, found|;) .*", "", sentence)
    return without_indices, without_values


def without_none(value: Any) -> Any:
    """Remove None values recursively."""
    if isinstance(value, dict):
        return {key: without_none(item) for key, item in value.items() if item is not None}
    if isinstance(value, list):
        return [without_none(item) for item in value if item is not None]
    return value


def canonical(value: Any) -> Any:
    """Replace floats by their shortest round-trip decimal; no float enters a digest."""
    if isinstance(value, dict):
        return {key: canonical(item) for key, item in value.items()}
    if isinstance(value, (list, tuple)):
        return [canonical(item) for item in value]
    return repr(value + 0.0) if isinstance(value, float) else value
