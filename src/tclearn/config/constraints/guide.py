"""The defaults that `proof.guide` implies.

With `proof.guide: root`, a reference update sets the length of each step. It is trained on the root
set, a small public data set, which the scenario therefore needs.
"""

from typing import Final

ROOT_FRACTION: Final = "10 %"

_DEFAULTS: Final = {
    "data": {"root_fraction": ROOT_FRACTION},
    "expect": {"containment": "any"},  # poisoned updates stay in the sum
}


def with_guide_defaults(tree: object) -> object:
    """Add the defaults that `proof.guide: root` implies to the raw values of a scenario."""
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
