"""The default of `expect.containment` under the defences that let some poison into the model."""

from typing import Any

from tclearn.fl.aggregation.tolerance import PER_WEIGHT_RULES

from ..schema.learning_sections import CombinationSection


def with_containment_default(tree: object) -> object:
    """Default `expect.containment` to `any` in the raw values of a scenario with such a defence.

    `selection` may keep harmless poisoned updates, and a rule that ranks each weight separately
    drops none.
    """
    if not isinstance(tree, dict) or (tree.get("selection") is None and not _ranks_weights(tree)):
        return tree
    expect = tree.get("expect", {})
    if not isinstance(expect, dict):
        return tree
    return {**tree, "expect": {"containment": "any", **expect}}


def _ranks_weights(tree: dict[str, Any]) -> bool:
    section = tree.get("combination")
    if not isinstance(section, dict):
        return False
    rules = section.get("rules", CombinationSection().rules)
    return isinstance(rules, list | tuple) and any(rule in PER_WEIGHT_RULES for rule in rules)
