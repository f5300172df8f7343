"""When an edit on the command line removes the section `proof` of a scenario.

`--set proof=none` removes it from any scenario. `quickstart` is the base of most first experiments,
so its proofs also give way to edits that cannot be combined with them. In every other scenario such
an edit is refused.
"""

from collections.abc import Iterator
from typing import Final
from warnings import warn

from ..errors import LeftOutWarning
from .checks import Path as YamlPath
from .document import Document, at, matches

QUICKSTART: Final = "quickstart"
"""The scenario of the library whose proofs are optional."""


def drop_proofs(document: Document, *, is_quickstart: bool) -> None:
    """Remove the section `proof` if the command line asks for it or leaves no room for it."""
    if any(path[0] == "proof" for path in document.overrides):
        if document.tree["proof"] == "none":
            del document.tree["proof"]
    elif is_quickstart and (conflict := next(_conflicts(document), None)):
        path, reason = conflict
        del document.tree["proof"]
        sentence = f"{document.place(path)} disables the norm proofs: {reason}"
        warn(sentence, LeftOutWarning, stacklevel=2)


def _conflicts(document: Document) -> Iterator[tuple[YamlPath, str]]:
    """Yield the settings that do not fit the proofs of `quickstart`, each with the reason."""
    tree = document.tree
    for key in ("combination", "admission"):
        if key in tree:
            yield (key,), "updates with norm proofs can only be averaged"
    for path in matches(tree, ("privacy", "level")):
        if at(tree, path) == "hospital":
            yield path, "the bound is not calibrated for noised updates"
    for path in matches(tree, ("model", "kind")):
        if at(tree, path) not in ("mlp", "logistic"):
            yield path, "the bound is not calibrated for this model"
    for path in matches(tree, ("faults", "*", "attack")):
        if at(tree, path) == "nan":
            yield path, "norm proofs require integer updates"
