"""Decides whether a mapping that is set on a section is merged into it or replaces it.

The rule is the same for `--set`, a study's sweep and a study's base scenario.

The mapping changes only the keys that it has. It replaces the section if it is empty, or if it
needs nothing of the section and is of another kind or name. A mapping that is one value, such as an
entry of a list, replaces that value.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Final

from ..mistakes import Path as YamlPath
from ..parsing.document import find
from ..parsing.grammar import JsonSchema, default_at, list_keys, list_schemas
from ..parsing.yaml_loader import Tree, dotted
from ..schema.data_section import DATA_SETS
from ..schema.removal import NONE
from ..schema.short_forms import expand_for_changes, expand_section, is_fault
from .kind_changes import KIND_KEYS, is_complete

_FAULT_FORMS: Final = (*KIND_KEYS, "roles")
"""The keys that tell faults apart; a study's fault may have `roles` instead of a kind."""

_VALUES: Final = re.compile(r"(\bdata\.(global|test)|\.trigger|\bquestion\.against)$")
"""Matches the keys whose mapping is never merged: it selects rows or cells, or is a trigger."""


def list_edits(
    old: object, new: Tree, path: YamlPath, grammar: JsonSchema
) -> Iterator[tuple[YamlPath, Tree]]:
    """Yield the values to replace, each with its path, in order to set `new` on the value `old`."""
    if not isinstance(new, dict) or not _is_merged(old, new, path, grammar):
        yield path, new
        return
    for key, value in new.items():
        step = int(key) if _is_index(key, path, grammar) else key
        yield from list_edits(find(old, (step,)), value, (*path, step), grammar)


def _is_merged(old: object, new: dict[str, Tree], path: YamlPath, grammar: JsonSchema) -> bool:
    if not new:
        return False
    if any(_is_index(key, path, grammar) for key in new):
        return True
    stands_alone = is_complete(expand_section(dotted(path), new), path, grammar)
    if isinstance(old, dict):
        return not stands_alone or not (_is_value(new, path) or _is_other(old, new, path, grammar))
    # An absent section starts from its default, unless the mapping can take its place.
    return old in (None, NONE) and not (stands_alone and default_at(path, grammar))


def _is_value(new: Mapping[str, Tree], path: YamlPath) -> bool:
    """Whether a mapping is one value, whose keys make sense only together."""
    if path[-2:-1] == ("quorum_sets",):
        return "threshold" in new and len(new) > 1
    return isinstance(path[-1], int) or _VALUES.search(dotted(path)) is not None


def _is_other_data(old: Mapping[str, Tree], new: Mapping[str, Tree]) -> bool:
    """Whether a new `data` section names another data set than the old section's file.

    The old keys, which describe the columns of that file, then no longer apply.
    """
    source = new.get("source", old.get("source"))
    if source == old.get("source") or old.get("source") in (None, *DATA_SETS):
        return False
    return source in DATA_SETS or "label" in new or "targets" in new


def _is_other(
    old: dict[str, Tree], new: Mapping[str, Tree], path: YamlPath, grammar: JsonSchema
) -> bool:
    """Whether a mapping has another kind or name than the section."""
    if path[-1] == "data":
        return _is_other_data(old, new)
    # Under `arguments` or `tags`, the author chooses the keys, so none of them is special.
    declared = set(list_keys(list_schemas(path, grammar)))
    keys = _FAULT_FORMS if is_fault(dotted(path)) else declared & {*KIND_KEYS, "name"}
    long = expand_for_changes(dotted(path), old, new)
    return any(
        new[key] != long.get(key, default_at((*path, key), grammar)) for key in keys if key in new
    )


def _is_index(key: str, path: YamlPath, grammar: JsonSchema) -> bool:
    """Whether a key is the number of an entry in the list at a path."""
    is_number = key.isascii() and key.isdigit() and len(key) < 10
    return is_number and bool(list_schemas((*path, int(key)), grammar))
