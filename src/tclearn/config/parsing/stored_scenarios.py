"""Gives a scenario file that an earlier release has stored today's form."""

from collections.abc import Mapping
from typing import Any, Final

from tclearn.fl.semantics import CURRENT_SEMANTICS, FIRST_WITH_AUTO_TIMEOUTS, LAST_WITH_PAST_RULES

from ..mistakes import Path
from ..networks.network import IDEAL_NETWORK
from ..schema.fields import AUTO
from ..schema.timeouts import LEAST_LENGTHS
from .document import Document, find

_STORED_KEYS: Final[Mapping[Path, set[str]]] = {
    (): {"secrets", "task", "ledger", "notices", "withdraw", "costs"},
    ("protocol",): {"name", "quarantine_after", "quorum_sets", "round_timeout", "catch_up"},
    ("network",): {"graph", "bandwidth", "retransmit", "duplication", "order", "reordering"},
}
"""Groups of keys that tclearn stores together, but that users hardly ever write together. One
complete group identifies a stored file, because edits, overrides and axes may remove the others."""
EARLIER_DEFAULTS: Final[Mapping[str, Mapping[str, object]]] = {"network": IDEAL_NETWORK}
"""By section, the defaults of releases up to 0.14 for the keys that have another one today."""
_SEMANTICS: Final = ("data", "semantics")
_FIRST_WITH_AUTO_SECRETS: Final = 14


def is_stored_scenario(tree: Mapping[str, Any]) -> bool:
    """Whether the values of a scenario come from a file that tclearn has stored."""
    sections = ((find(tree, path), keys) for path, keys in _STORED_KEYS.items())
    return any(isinstance(section, dict) and keys <= section.keys() for section, keys in sections)


def spell_earlier_defaults(tree: dict[str, Any]) -> None:
    """Give the keys that a scenario of an earlier release lacks the defaults that they had."""
    for name, defaults in EARLIER_DEFAULTS.items():
        if isinstance(section := tree.get(name), dict):
            tree[name] = {**defaults, **section}


def spell_auto_timeouts(tree: dict[str, Any]) -> None:
    """Up to 0.6.0, a stored file had the least length of a timeout where it now has `auto`."""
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

    def unpin_secrets(stored_default: str) -> None:
        if tree.get("secrets") == stored_default and ("secrets",) not in assigned:
            tree["secrets"] = AUTO

    if tree.pop("salt", None) is not None:  # it belongs to one run, like that run's secret
        unpin_secrets("random")

    number, current = find(tree, _SEMANTICS), CURRENT_SEMANTICS.number
    if not isinstance(number, int) or not 1 <= number < current:
        return
    remedy = f"tclearn {LAST_WITH_PAST_RULES} is the last version with the rules of {number}"
    if _SEMANTICS in assigned or not is_stored_scenario(tree):
        sentence = f"expected {current}, found {number}; remove it: {remedy}"
        raise document.refuse((*root, *_SEMANTICS), sentence)
    spell_auto_timeouts(tree)
    spell_earlier_defaults(tree)
    if number < _FIRST_WITH_AUTO_SECRETS:
        unpin_secrets("seed")
    tree["data"]["semantics"] = current
    document.notes.append(
        f"an earlier release stored this file, and today's results may differ; {remedy}"
    )
