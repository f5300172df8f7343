"""Keeps the meaning of stored studies in which an axis sets the whole section `data`.

Up to release 0.6.0, such a section had the default data set unless it named a source. A stored
study tells the two rules apart by `data.semantics`.
"""

from typing import Any, Final

from tclearn.config.data_section import DataSection
from tclearn.config.document import at, find, matches
from tclearn.fl.semantics import CURRENT_SEMANTICS, SEMANTICS

_STORED_OF_QUESTION: Final = {"quantile", "confidence", "interval", "search"}
"""Every release stores these keys, although no question uses all of them."""


def restore_data_axes(tree: dict[str, Any]) -> tuple[str, ...]:
    """Write out what the axes meant, if an earlier release has stored this study.

    Returns:
        A note if some cells therefore have other data than the scenario.
    """
    question = tree.get("question")
    is_stored = isinstance(question, dict) and question.keys() >= _STORED_OF_QUESTION
    number = find(tree, ("scenario", "data", "semantics"))
    if not is_stored or _keeps_source(number):
        return ()
    default = DataSection().source
    is_swapped = False
    for section in _list_sections(tree):
        if "semantics" not in section:
            is_swapped |= "source" not in section
            section.setdefault("source", default)
            if number is not None:
                section["semantics"] = number
    if not is_swapped or find(tree, ("scenario", "data", "source")) in (None, default):
        return ()
    note = (
        f"an axis that sets 'data' without a source takes {default}, as in the release that stored "
        "this study; a dotted key such as data.partition keeps data.source"
    )
    return (note,)


def mark_data_axes(tree: dict[str, Any]) -> None:
    """State the rules in a study that is to be stored, so that it never counts as an early one."""
    for section in _list_sections(tree):
        shared = tree["scenario"].setdefault("data", {})
        number = shared.setdefault("semantics", CURRENT_SEMANTICS.number)
        if not _keeps_source(number):  # as with the scenario of an earlier run as its base
            inherited = CURRENT_SEMANTICS.number if "source" in section else number
            section.setdefault("semantics", inherited)


def _keeps_source(number: object) -> bool:
    return any(row.keeps_source_on_axes for row in SEMANTICS.values() if row.number == number)


def _list_sections(tree: dict[str, Any]) -> list[dict[str, Any]]:
    values = (at(tree, path) for path in matches(tree, ("sweep", "*", "*", "data")))
    return [value for value in values if isinstance(value, dict)]
