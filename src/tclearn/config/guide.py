"""The defaults that `proof.guide` changes in other sections of a scenario."""

from typing import Final

ROOT_FRACTION: Final = "10 %"

_DEFAULTS: Final = {
    "data": {"root_fraction": ROOT_FRACTION},
    "expect": {"containment": "any"},  # poisoned updates stay in the sum
}


def with_guide_defaults(tree: object) -> object:
    """Complete the values of a scenario that has a guide."""
    if not isinstance(tree, dict):
        return tree
    proof = tree.get("proof")
    if not isinstance(proof, dict) or proof.get("guide") != "root":
        return tree
    completed = dict(tree)
    for name, defaults in _DEFAULTS.items():
        section = tree.get(name, {})
        if isinstance(section, dict):
            completed[name] = defaults | section
    return completed
