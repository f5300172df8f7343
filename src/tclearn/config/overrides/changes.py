"""Sets values in a parsed scenario or study: for `--set`, a study's sweep, and its other keys."""

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from copy import deepcopy
from typing import Any, Final, NamedTuple
from warnings import warn

from tclearn.formatting.settings import cite_setting, is_advising_python
from tclearn.text import normalise_text

from ..errors import DroppedSettingWarning, ScenarioError, sanitise_input
from ..mistakes import Mistake, Place
from ..mistakes import Path as YamlPath
from ..overrides.kind_changes import (
    KIND_KEYS,
    find_implied_kind,
    find_required_defaults,
    find_stale_keys,
    find_unfit_keys,
)
from ..overrides.merging import list_edits
from ..parsing.document import Assignment, Document, find, refuse_all
from ..parsing.grammar import JsonSchema, default_at
from ..parsing.selectors import find_hospital_key, read_hospitals
from ..parsing.spelling import spell_choice, spell_out, spell_value
from ..parsing.stored_scenarios import spell_earlier_defaults
from ..parsing.yaml_loader import DEPTH_MAX, Tree, advise_on_null, dotted, read_yaml
from ..scenario import BY_SITE
from ..schema.data_section import find_source_keys
from ..schema.fields import describe_value
from ..schema.removal import NONE
from ..schema.sections import QUORUM
from ..schema.short_forms import expand_for_changes, expand_setting, find_root, fit_steps, is_fault
from ..schema.withdrawals import without_ids

OVERRIDES_MAX: Final = 1000
"""The most overrides of one file."""

_TAGGED_KEY: Final = re.compile(
    r"[^=]*\b(?:downlinks|places|quorum_sets|uplinks)\.[^.=]+=[^=\[{\n]+(?==)"
    r"|[^=]*\bconflicts\.[^.=]+=[^=\[{]+(?== *\[)"
)
"""The key of a setting that contains a tag, such as `network.uplinks.zone=far`. The value of a
conflict may itself be a tag, so there only a list in brackets shows where the key ends."""


def _no_dots(_: YamlPath) -> bool:
    return False


class Override(NamedTuple):
    """One setting of the command line."""

    key: str
    value: Tree
    place: Place
    author: str
    """What notes call the setting: the option and its key, as the user typed it."""


def split_setting(setting: str) -> tuple[str, str, str]:
    """Split a setting into its key, the `=` that follows it (if any), and its value."""
    if tagged := _TAGGED_KEY.match(setting):
        return tagged[0], "=", setting[tagged.end() + 1 :]
    return setting.partition("=")


def read_overrides(
    settings: Sequence[str], example: str, qualify: Callable[[str], str] = str
) -> Iterator[Override]:
    """Parse settings such as ``protocol.rule=majority``, whose values are YAML.

    `qualify` may rewrite a setting before it is parsed; messages still quote the original.

    Raises:
        ScenarioError: A setting is malformed; the message shows the `example`.
    """
    if len(settings) > OVERRIDES_MAX:
        name = "settings" if is_advising_python() else "--set"
        raise ScenarioError(f"{name}: expected at most {OVERRIDES_MAX}, found {len(settings)}")
    for setting in settings:
        key, equals, text = split_setting(qualify(setting))
        key, text = normalise_text(key), '","' if text.strip() == "," else text.lstrip("\u00a0")
        typed = cite_setting(sanitise_input(without_ids(setting)))
        if not (key and equals):
            raise ScenarioError(f"{typed}: expected a path and a value, such as {example}")
        value = read_yaml(text, lambda _, typed=typed: typed, {}, (key,))  # type: ignore[misc]  # a default binds it now
        if value is None:
            raise ScenarioError(f"{typed}: {key}: no value; {advise_on_null(key, 'give one')}")
        author = f"--set {sanitise_input(normalise_text(split_setting(setting)[0]))}"
        yield Override(key, value, Place(typed, is_override=True), author)


def override(
    document: Document,
    overrides: Iterable[Override],
    grammar: JsonSchema,
    has_dots: Callable[[YamlPath], bool] = _no_dots,
) -> None:
    """Apply the overrides of a command line in order, each as `put` does."""
    overrides = list(overrides)
    document.changing_keys.update(find_root(change.key) for change in overrides)
    for key, value, place, author in overrides:
        if key in grammar["properties"]:
            document.replaced.setdefault(key, document.tree.get(key))
        put(document, key, value, place, grammar, has_dots, author=author)


def put(
    document: Document,
    key: str,
    value: Tree,
    place: Place,
    grammar: JsonSchema,
    has_dots: Callable[[YamlPath], bool] = _no_dots,
    *,
    author: str | None = None,
    merges: bool = True,
) -> None:
    """Set a value at a dotted key, and expand its short forms.

    Missing sections start from their defaults.

    Args:
        has_dots: Whether the keys of the mapping at a path are dotted paths, as in a sweep.
        author: What notes call the change; by default its place.
        merges: False to let any mapping replace its section.

    Raises:
        ScenarioError: The path cannot be set.
    """
    setter = Setter(document, grammar, place, has_dots)
    set_value = setter.set if merges and not document.has_earlier_axes else setter.replace
    for full_key, part in expand_setting(key, value).items():
        set_value(full_key.split(".", DEPTH_MAX), part, author or str(place))
    # The next change may concern a part of this value.
    spell_out(document, grammar, only=find_root(key))
    if document.has_earlier_axes:
        spell_earlier_defaults(document.tree)


class Setter:
    """Walks down a document to set one value."""

    def __init__(
        self,
        document: Document,
        grammar: JsonSchema,
        place: Place,
        has_dots: Callable[[YamlPath], bool] = _no_dots,
    ) -> None:
        self._document = document
        self._grammar = grammar
        self._has_dots = has_dots
        self._place = place

    def set(self, steps: Sequence[str], value: Tree, author: str) -> None:
        """Set a value at the end of some keys and indices; a mapping is merged, see `merging`."""
        container, path, step = self._walk(steps)
        edits = self._list_edits(container, path, step, value)
        if not edits:
            self._replace(container, path, step, value, author)
        # All keys are marked as overrides first, so that setting one cannot discard another.
        self._document.overrides.update(dict.fromkeys(edits, self._place))
        for key, part in edits.items():
            self.replace([*map(str, key)], part, author)

    def replace(self, steps: Sequence[str], value: Tree, author: str) -> None:
        """Like `set`, but a mapping takes the place of its section."""
        self._replace(*self._walk(steps), value, author)

    def _list_edits(
        self, container: Tree, path: YamlPath, step: str, value: Tree
    ) -> dict[YamlPath, Tree]:
        """Return the values to set, by path, to merge a mapping into its section.

        The result is empty if `value` replaces the old value instead.
        """
        if not isinstance(value, dict):
            return {}
        if self._has_dots(path) or self._has_dots((*path, step)):
            return {}  # axes and labels have an order, as the entries of a list do
        key = self._index(container, path, step) if isinstance(container, list) else step
        target = (*path, key)
        origin = Document(self._document.file, overrides={(): self._place})
        spelled = spell_value(value, target, origin, self._grammar)
        edits = dict(list_edits(find(container, (key,)), spelled, target, self._grammar))
        return {} if target in edits else edits

    def _walk(self, steps: Sequence[str]) -> tuple[Tree, YamlPath, str]:
        """Return the container of a value, the container's path, and the value's key or index."""
        container: Tree = self._document.tree
        path: YamlPath = ()
        rest = list(steps)
        while True:
            step, rest = self._split_first_step(container, path, rest)
            if isinstance(container, dict):
                step = self._find_key(path, step)
                rest = fit_steps(dotted((*path, step)), container.get(step), rest)
            if not rest:
                return container, path, step
            path, container = self._step(container, (*path, step))

    def _replace(
        self, container: Tree, path: YamlPath, step: str, value: Tree, author: str
    ) -> None:
        # A choice such as `kind` decides which other keys stay, so it is expanded first.
        if isinstance(container, dict) and isinstance(value, str):
            step, value = spell_choice(container, (*path, step), value, self._grammar)

        given = deepcopy(value)
        kept: dict[str, Tree] = {}
        if isinstance(container, list):
            index = self._index(container, path, step)
            old: Tree | None = container[index]
            path, container[index] = (*path, index), value
        elif isinstance(container, dict):
            self._expand(container, path, {step: value})
            self._take_implied_kind(container, path, step)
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
            self._fit_other_keys(before, container, path, step)
            path = (*path, step)
        else:
            raise self._not_a_container_error(container, path)
        change = Assignment(
            author=author,
            path=path,
            old=deepcopy(old),
            new=given,
            kept=tuple(kept),
            is_override=self._place.is_override,
        )
        self._document.assignments.append(change)
        # Kept keys retain their source location, which is the base of a relative path.
        places = {(*path, name): self._document.place((*path, name)) for name in kept}
        for below in [
            recorded for recorded in self._document.lines if recorded[: len(path)] == path
        ]:
            del self._document.lines[below]
        self._document.overrides[path] = self._place
        self._document.overrides.update(places)

    def _find_key(self, path: YamlPath, key: str) -> str:
        """Return `key` as the mapping at a path spells it, if that is keyed by hospitals."""
        scenario: Tree = self._document.tree
        if path[:1] == ("scenario",):  # in a study
            scenario, path = self._document.tree["scenario"], path[1:]
        # Unless they are written and stay, only the final check knows the hospitals.
        written = find(scenario, ("hospitals",))
        are_known = (
            written not in (None, BY_SITE) and "hospitals" not in self._document.changing_keys
        )
        return find_hospital_key(scenario, path, key, read_hospitals(written) if are_known else ())

    def _expand(self, section: dict[str, Tree], path: YamlPath, change: dict[str, Tree]) -> None:
        """Expand a short form, such as `kind: nets.py:Small`, if a part of it will change."""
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
        """Drop the keys that a replaced `data` section inherited, once it has its own source."""
        kept: list[str] = []
        for change in self._document.assignments:
            if change.path == path:
                kept = list(change.kept)
            elif change.path[: len(path)] == path:
                kept = [key for key in kept if key != change.path[len(path)]]
        for key in kept:
            section.pop(key, None)

    def _drop_rule(self, protocol: dict[str, Tree], path: YamlPath, quorum: Tree) -> None:
        """Drop the file's rule if a quorum size is set, and the `quorum` rule if it is unset."""
        is_replaced = quorum != NONE or protocol.get("rule") == QUORUM
        if is_replaced and (*path, "rule") not in self._document.overrides:
            protocol.pop("rule", None)

    def _take_implied_kind(self, section: dict[str, Tree], path: YamlPath, step: str) -> None:
        """Switch a section to its default kind if the key being set needs that kind, and warn.

        For example, `model.hidden` turns a logistic model into an MLP. A kind that an override has
        chosen stays.
        """
        for key, kind in find_implied_kind(section, (*path, step), self._grammar).items():
            if self._document.overrides.keys().isdisjoint([path, (*path, key)]):
                before, section[key] = dict(section), kind
                name = dotted((*path, key)).removeprefix("scenario.")  # as in a study's --set
                warn(f"{self._place} changes {name} to {kind}", DroppedSettingWarning, stacklevel=2)
                self._fit_other_keys(before, section, path, key)

    def _fit_other_keys(
        self, before: dict[str, Tree], after: dict[str, Tree], path: YamlPath, step: str
    ) -> None:
        """Add and drop a section's keys to suit the new value of its key `step`, and warn.

        Keys that an override has set are never dropped.
        """
        if step in KIND_KEYS:
            if added := find_required_defaults(after, path, self._grammar):
                after |= added
                values = ", ".join(f"{key}: {value}" for key, value in added.items())
                note = f"{self._place} uses the defaults {values}, unless you set them"
                warn(note, DroppedSettingWarning, stacklevel=2)
            stale = find_stale_keys(before, after, path, self._grammar)
        elif (*path[-1:], step) == ("training", "epochs") and not self._document.has_earlier_axes:
            # `steps` would replace it, except in a custom loop.
            has_steps, has_loop = (after.get(key, NONE) != NONE for key in ("steps", "loop"))
            stale = ["steps"] if has_steps and not has_loop else []
        else:
            stale = find_unfit_keys(after, (*path, step), self._grammar)
        stale = [key for key in stale if (*path, key) not in self._document.overrides]
        for key in stale:
            del after[key]
        if stale:
            names = ", ".join(dotted((*path, key)) for key in stale)
            warn(f"{self._place} drops {names}", DroppedSettingWarning, stacklevel=2)

    def _split_first_step(
        self, container: Tree, path: YamlPath, rest: list[str]
    ) -> tuple[str, list[str]]:
        """Split the steps of a path into the next key and the remaining steps.

        In a mapping whose keys contain dots, the longest existing key is taken.
        """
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
            raise self._not_a_container_error(container, tuple(above))
        key = str(step)
        if container.get(key, NONE) == NONE:
            default = default_at(path, self._grammar)
            container[key] = deepcopy(default) if isinstance(default, (dict, list)) else {}
            self._document.overrides[path] = self._place
        elif path[-2:] == ("data", "label") and isinstance(container[key], str):
            container[key] = {"column": container[key]}
        return path, container[key]

    def _index(self, entries: list[Tree], path: YamlPath, step: str) -> int:
        if not entries:
            raise self._refuse(path, "the list is empty; it has no entry to set")
        if not (step.isascii() and step.isdigit() and len(step) < 10 and int(step) < len(entries)):
            expected = f"an index from 0 to {len(entries) - 1}"
            raise self._refuse(path, f"expected {expected}, found '{sanitise_input(step)}'")
        return int(step)

    def _not_a_container_error(self, actual: Tree, path: YamlPath) -> ScenarioError:
        return self._refuse(path, f"expected a mapping or a list, found {describe_value(actual)}")

    def _refuse(self, path: YamlPath, message: str) -> ScenarioError:
        return refuse_all(self._document.file, [Mistake(path, message, place=self._place)])
