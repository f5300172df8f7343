"""Recognises scenario files stored by earlier releases, and upgrades them to the current form."""

from collections.abc import Collection, Mapping
from typing import Any, Final

from tclearn.datasets.semantics import (
    CURRENT_SEMANTICS,
    FIRST_WITH_AUTO_TIMEOUTS,
    LAST_WITH_PAST_RULES,
)

from ..mistakes import Path
from ..networks.network import IDEAL_NETWORK
from ..schema.fields import AUTO
from ..schema.timeouts import LEAST_LENGTHS
from ..user_code.plugin_refs import is_plugin
from .document import Document, find

_STORED_KEYS: Final[Mapping[Path, set[str]]] = {
    (): {"secrets", "task", "ledger", "notices", "withdraw", "costs"},
    ("protocol",): {"name", "quarantine_after", "quorum_sets", "round_timeout", "catch_up"},
    ("network",): {"graph", "bandwidth", "retransmit", "duplication", "order", "reordering"},
}
"""Groups of keys that tclearn stores together, but that users hardly ever write together. One
complete group identifies a stored file, because edits, overrides and axes may remove the others."""
EARLIER_DEFAULTS: Final[Mapping[str, Mapping[str, object]]] = {
    "combination": {"declared_faulty": 1},
    "data": {"local_fraction": "25 %"},
    "network": IDEAL_NETWORK,
}
"""By section, the defaults of releases up to 0.14 for the keys that have another one today."""
_SEMANTICS: Final = ("data", "semantics")
_FIRST_DATA_KEYS: Final = {"source", "partition", "global_fraction", "local_fraction"}
_FIRST_WITH_AUTO_SECRETS: Final = 14


def is_stored_scenario(tree: Mapping[str, Any]) -> bool:
    """Whether the values of a scenario come from a file that tclearn has stored."""
    return count_stored_groups(tree) > 0


def count_stored_groups(tree: Mapping[str, Any]) -> int:
    """Count the groups of `_STORED_KEYS` that a scenario has in full, as a stored file does."""
    sections = ((find(tree, path), keys) for path, keys in _STORED_KEYS.items())
    return sum(isinstance(section, dict) and keys <= section.keys() for section, keys in sections)


def spell_earlier_defaults(tree: dict[str, Any], overridden: Collection[Path] = ()) -> None:
    """Give the keys that a scenario of an earlier release lacks the defaults that they had.

    A section that an override has added or replaced is today's, and stays as it is.
    """
    for name, defaults in EARLIER_DEFAULTS.items():
        if isinstance(section := tree.get(name), dict) and (name,) not in overridden:
            tree[name] = {**defaults, **section}


def spell_auto_timeouts(tree: dict[str, Any]) -> None:
    """Replace timeouts at their minimum length by `auto`, in a file of release 0.6.0 or earlier.

    Those releases stored the minimum length where later ones store `auto`.
    """
    number = find(tree, _SEMANTICS)
    if number is None or (isinstance(number, int) and number < FIRST_WITH_AUTO_TIMEOUTS):
        for section in tree, tree.get("protocol"):
            if isinstance(section, dict):
                section |= {
                    key: AUTO for key, least in LEAST_LENGTHS.items() if section.get(key) == least
                }


def adopt_current_rules(document: Document, root: Path = ()) -> None:
    """Prepare the stored scenario at `root` to be run again, which uses today's rules.

    Raises:
        ScenarioError: The user asks for the rules of an earlier release.
    """
    tree: Any = find(document.tree, root)
    assigned = {change.path[len(root) :] for change in document.assignments}
    if tree.pop("salt", None) is not None:  # it belongs to one run, like that run's secret
        _unpin_secrets(tree, "random", assigned)

    number, current = find(tree, _SEMANTICS), CURRENT_SEMANTICS.number
    data = tree.get("data")
    is_spelled = isinstance(data, dict) and data.keys() >= _FIRST_DATA_KEYS
    if number is None and is_spelled and is_stored_scenario(tree):
        spell_earlier_defaults(tree, document.overrides)  # the first releases stored no number
    if not isinstance(number, int) or not 1 <= number < current:
        return
    if document.has_earlier_axes:
        return  # the cell is labelled with these rules; it can be shown, but not run
    if _SEMANTICS in assigned or not is_stored_scenario(tree):
        sentence = f"expected {current}, found {number}; remove it: {name_last_version(number)}"
        raise document.refuse((*root, *_SEMANTICS), sentence)
    convert_earlier_scenario(document, tree, assigned)
    if number < _FIRST_WITH_AUTO_SECRETS and not root:  # a study publishes no local scores
        unpin_local_fraction(tree, assigned)


def convert_earlier_scenario(
    document: Document, tree: dict[str, Any], assigned: Collection[Path] = ()
) -> None:
    """Upgrade a scenario of an earlier release in place, and add a note that results may differ.

    Args:
        assigned: The keys that overrides have set.
    """
    number = find(tree, _SEMANTICS)
    if number is not None:  # a study lacks it if an axis replaces its data
        spell_auto_timeouts(tree)
    spell_earlier_defaults(tree, document.overrides)
    if number is None or number < _FIRST_WITH_AUTO_SECRETS:
        _unpin_secrets(tree, "seed", assigned)
    if isinstance(tree["data"], dict):
        tree["data"]["semantics"] = CURRENT_SEMANTICS.number
    document.notes.append(
        "an earlier release stored this file, and today's results may differ; "
        + name_last_version(number)
    )


def name_last_version(number: int | None) -> str:
    """Say which version to install for the rules of an earlier `data.semantics`."""
    rules = "those rules" if number is None else f"the rules of {number}"
    return f"tclearn {LAST_WITH_PAST_RULES} is the last version with {rules}"


def _unpin_secrets(tree: dict[str, Any], stored_default: str, assigned: Collection[Path]) -> None:
    if tree.get("secrets") == stored_default and ("secrets",) not in assigned:
        tree["secrets"] = AUTO


def unpin_local_fraction(tree: dict[str, Any], assigned: Collection[Path]) -> None:
    """Change a stored `data.local_fraction` of 25 %, the earlier default, to `auto`.

    It then follows `privacy`. It stays if an override set it, or if `recall` or a custom check
    needs local validation sets.
    """
    path, checks = ("data", "local_fraction"), find(tree, ("validation", "checks"))
    has_own_check = isinstance(checks, list) and any(is_plugin(str(name)) for name in checks)
    is_needed = has_own_check or isinstance(tree.get("recall"), dict)
    is_assigned = path in assigned or ("data",) in assigned
    if find(tree, path) == "25 %" and not is_needed and not is_assigned:
        tree["data"]["local_fraction"] = AUTO
