"""Finds the keys to drop or add when an override changes a section's kind.

For example, `model.kind=cnn` drops `hidden`.
"""

from collections.abc import Mapping
from typing import Final

from ..mistakes import Path as YamlPath
from ..parsing.grammar import JsonSchema, default_at, list_keys, list_schemas
from ..parsing.yaml_loader import Tree
from ..schema.data_section import ALPHA_PARTITIONS

KIND_KEYS: Final = ("kind", "attack", "distribution")
"""The keys whose value decides which other keys a mapping may have."""
_PLUGIN_KINDS: Final = ("module", "own")
"""The kinds that can be abbreviated to the path of a Python file."""
_TARGET_KEYS: Final = frozenset({"trigger", "called"})
"""The keys that declare what a custom attack plants. It does not inherit them from a built-in
attack, because its code may do something else."""

_DEPENDENT_KEYS: Final[Mapping[YamlPath, Mapping[str, tuple[str, ...]]]] = {
    ("data", "partition"): {"alpha": (*ALPHA_PARTITIONS, "own"), "wards": ("by-site",)},
    ("protocol", "name"): {"authority": ("authority",)},
    ("protocol", "rule"): {"quorum": ("quorum",), "quorum_sets": ("quorum-sets",)},
    ("protection", "aggregation"): {"openers": ("he-threshold",), "holder": ("he-single-key",)},
}
"""For each choice other than a kind, the keys that depend on it, with the values that allow
each. `own` stands for any Python file."""


def find_unfit_keys(
    section: Mapping[str, Tree], choice: YamlPath, grammar: JsonSchema
) -> list[str]:
    """The keys of a section that the choice at a path, such as `data.partition`, does not allow."""
    *path, chosen = choice
    return [
        key
        for key, allowing in _DEPENDENT_KEYS.get(choice[-2:], {}).items()
        if not _allows({"enum": allowing}, section[str(chosen)])
        and section.get(key) not in (None, default_at((*path, key), grammar))
    ]


def find_stale_keys(
    before: Mapping[str, Tree], after: Mapping[str, Tree], path: YamlPath, grammar: JsonSchema
) -> list[str]:
    """The keys of a mapping that its former kind had, and its present one does not."""
    old, new = list_keys_of_kind(before, path, grammar), list_keys_of_kind(after, path, grammar)
    if _is_custom_attack(after) and not _is_custom_attack(before):
        new -= _TARGET_KEYS
    return [key for key in after if key in old - new] if new else []


def _is_custom_attack(mapping: Mapping[str, Tree]) -> bool:
    return _allows({"const": "own"}, mapping.get("attack", ""))


def find_implied_kind(
    section: Mapping[str, Tree], key: YamlPath, grammar: JsonSchema
) -> dict[str, Tree]:
    """Return the section's default kind if a key fits that kind, but not the present one.

    For `model.hidden` on a logistic model, this is ``{"kind": "mlp"}``; usually it is empty.
    """
    path, name = key[:-1], key[-1]
    default = default_at(path, grammar)
    if not isinstance(default, dict):
        return {}
    present = list_keys_of_kind(section, path, grammar)
    if not present or name not in list_keys_of_kind(default, path, grammar) - present:
        return {}
    return {kind: default[kind] for kind in KIND_KEYS if kind in default}


def find_required_defaults(
    section: Mapping[str, Tree], path: YamlPath, grammar: JsonSchema
) -> dict[str, Tree]:
    """Return the values of the default section that a section of this kind needs, and lacks.

    For example, a new latency distribution takes a missing `mean` or `deviation` from the default.
    """
    default = default_at(path, grammar)
    if not isinstance(default, dict):
        return {}
    variants = _list_variants(section, path, grammar)
    required = {key for variant in variants for key in variant.get("required", ())}
    return {key: value for key, value in default.items() if key in required - section.keys()}


def list_keys_of_kind(mapping: Mapping[str, Tree], path: YamlPath, grammar: JsonSchema) -> set[str]:
    """The keys that a mapping may have, given its kind."""
    variants = _list_variants(mapping, path, grammar)
    return {key for variant in variants for key in variant["properties"]}


def is_complete(mapping: Mapping[str, Tree], path: YamlPath, grammar: JsonSchema) -> bool:
    """Whether a mapping has all keys that its kind requires."""
    if not list_keys(list_schemas(path, grammar)):
        return True  # the author names its keys
    variants = _list_variants(mapping, path, grammar)
    return any(set(variant.get("required", ())) <= mapping.keys() for variant in variants)


def _list_variants(
    mapping: Mapping[str, Tree], path: YamlPath, grammar: JsonSchema
) -> list[JsonSchema]:
    """The schemas at a path that fit the kind of a mapping."""
    return [
        variant
        for variant in list_schemas(path, grammar)
        if "properties" in variant
        and all(
            _allows(variant["properties"][key], mapping[key])
            for key in KIND_KEYS
            if key in variant["properties"] and key in mapping
        )
    ]


def _allows(schema: JsonSchema, value: Tree) -> bool:
    words = schema.get("enum", [schema.get("const")])
    is_plugin = isinstance(value, str) and ".py" in value
    return value in words or (is_plugin and any(kind in words for kind in _PLUGIN_KINDS))
