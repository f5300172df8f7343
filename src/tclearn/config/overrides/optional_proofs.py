"""Removes the `proof` section from a scenario if it is optional and conflicts with a setting.

With `proof.optional`, proofs give way to settings that cannot be combined with them; otherwise such
a setting is refused. That key only directs loading: it is not part of the checked scenario, of its
digest, or of the copy that a run stores.
"""

from collections.abc import Iterator
from warnings import warn

from ..errors import DroppedSettingWarning
from ..mistakes import Path as YamlPath
from ..parsing.document import Document, at, matches


def has_optional_proofs(document: Document) -> bool:
    """Whether a document that has not been loaded yet sets `proof.optional`, and has no guide."""
    section = document.tree.get("proof")
    if not isinstance(section, dict):
        return False
    # Proofs with a reference update (`guide`) suit every model, and are never dropped.
    return section.get("optional") is True and section.get("guide", "none") == "none"


def drop_proofs(document: Document) -> None:
    """Remove the `proof` section if it is optional and conflicts with another setting."""
    edits = {path[1:] for path in document.overrides if path[0] == "proof"}
    if not has_optional_proofs(document):
        return
    del at(document.tree, ("proof",))["optional"]
    # An override of one of the section's other keys asks for proofs.
    if edits <= {(), ("optional",)} and (conflict := next(_conflicts(document), None)):
        path, reason = conflict
        del document.tree["proof"]
        message = f"{document.place(path)} disables the norm proofs: {reason}"
        warn(message, DroppedSettingWarning, stacklevel=2)


def _conflicts(document: Document) -> Iterator[tuple[YamlPath, str]]:
    """Yield the settings that rule out optional proofs, each with the reason."""
    tree = document.tree
    for path in matches(tree, ("privacy", "level")):
        if at(tree, path) == "hospital":
            yield path, "the bound is not calibrated for noised updates"
    for path in matches(tree, ("model", "kind")):
        if at(tree, path) not in ("mlp", "logistic"):
            yield path, "the bound is not calibrated for this model"
    for path in matches(tree, ("faults", "*", "attack")):
        if at(tree, path) == "nan":
            yield path, "norm proofs require integer updates"
