"""Finds the mistakes that other mistakes hide, as a compiler does after a syntax error.

The value of an unknown key is never checked, and cross-field checks run only on valid sections. So
this module edits a draft copy of the file, by applying each hint or dropping the invalid value, and
checks the draft again.
"""

from collections.abc import Callable, Collection
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any, Final, Generic, TypeVar

from pydantic import ValidationError

from ..errors import DataMismatchError, ScenarioError
from ..faults import hospital_of
from ..mistakes import Mistake, MistakeKind, Path
from ..schema.short_forms import insert
from .document import ERRORS_MAX, Document, find, locate_all, remap_entries
from .error_messages import list_mistakes
from .grammar import JsonSchema
from .guesses import Repair
from .spelling import spell_out

_PASSES_MAX: Final = 8
"""The most checks of one document."""

_MISTAKES_MAX: Final = 20 * ERRORS_MAX
"""The number of mistakes in one check above which the error message has no room for further
mistakes that these hide."""

_LEARNING: Final = (
    "task data model training validation combination admission selection proof privacy protection "
    "review recall screening withdraw"
)
_DEPENDENTS: Final = {
    **dict.fromkeys(_LEARNING.split(), f"{_LEARNING} faults notices"),
    "hospitals": f"{_LEARNING} faults notices network protocol tags",
    "rounds": "data faults notices withdraw",
    "notices": "faults protection protocol",
    "protocol": "notices protection",
    "question": "expect faulty replications",
}
"""For a top-level key, the others whose checks read it."""

_Checked = TypeVar("_Checked")


@dataclass(frozen=True, slots=True)
class Recovery(Generic[_Checked]):
    """The mistakes of a document, and a repaired draft that must never be run."""

    mistakes: list[Mistake]
    """The located mistakes, with the entries of lists numbered as in the file."""
    draft: Document
    """The document with the hints followed, and without the other refused values."""
    checked: _Checked | None
    """The result of checking the draft; None if the draft is still invalid."""
    left_out: frozenset[Path]
    """The paths of the values that the draft lacks."""

    def depends_on_dropped_value(self, section: str) -> bool:
        """Whether the checks of a top-level key read a value that the draft lacks."""
        return any(section in _DEPENDENTS.get(str(path[0]), "").split() for path in self.left_out)


def recover(
    document: Document,
    check: Callable[[Document], _Checked],
    grammar: JsonSchema,
    spell: Callable[[Document, JsonSchema], None] = spell_out,
) -> Recovery[_Checked]:
    """Collect the independent mistakes that `check` finds in a document, which stays unchanged."""
    draft = document.copy()
    mistakes: dict[Mistake, None] = {}
    left_out: set[Path] = set()
    checked = None
    for _ in range(_PASSES_MAX):
        attempt = _without_entries(draft, left_out)
        try:
            checked = check(attempt)
            break
        except ValidationError as error:
            new_mistakes = list(list_mistakes(error, grammar))
        except DataMismatchError as misfit:
            path, message = misfit.args
            new_mistakes = [(Mistake(path, message, misfit.kind), None)]
        except ScenarioError:
            if not mistakes:
                raise
            break  # a repair may have caused this error

        repairs: dict[Path, Repair | None] = {}
        for mistake, repair in new_mistakes:
            written = replace(mistake, path=attempt.as_written(mistake.path))
            repairs[written.path] = repair
            if not _may_be_consequence(written, find(attempt.tree, mistake.path), left_out):
                mistakes[written] = None
        if len(new_mistakes) > _MISTAKES_MAX:
            break
        for path, repair in repairs.items():
            _repair(draft, path, repair, left_out)
        with suppress(ScenarioError):  # a misnamed key may repeat the right one
            spell(draft, grammar)
    return Recovery(
        mistakes=locate_all(draft, mistakes),
        draft=attempt,
        checked=checked,
        left_out=frozenset(left_out),
    )


def _may_be_consequence(mistake: Mistake, value: object, left_out: Collection[Path]) -> bool:
    """Whether a mistake may only be a consequence of a value that was dropped from the draft."""
    path = mistake.path
    names_twin = isinstance(value, str) and hospital_of(value) != value
    for absent in left_out:
        if path[: len(absent)] == absent or absent[: len(path)] == path:
            return True
        if path[:-1] == absent[:-1] != () and mistake.kind is MistakeKind.MISSING:
            return True
        if not mistake.is_relation:
            continue
        # The entries of a list stand alone, except that a fault may name another's twin.
        depth = 2 if _is_entry(absent[:2]) and not names_twin else 1
        if path[:depth] == absent[:depth]:
            return True
        if absent[0] == "tags" and mistake.kind is MistakeKind.UNKNOWN_TAG:
            return True
        if path[0] in _DEPENDENTS.get(str(absent[0]), "").split():
            return True
    return False


def _is_entry(path: Path) -> bool:
    """Whether a path is that of a list entry that can be removed without affecting the others."""
    return len(path) == 2 and isinstance(path[1], int) and path[0] != "hospitals"


def _without_entries(draft: Document, left_out: Collection[Path]) -> Document:
    """Copy a draft without its invalid list entries; the draft's indices stay stable."""
    pruned = draft.copy()
    for section in {str(path[0]) for path in left_out if _is_entry(path)}:
        if isinstance(entries := pruned.tree.get(section), list):
            kept = [index for index in range(len(entries)) if (section, index) not in left_out]
            pruned.tree[section] = [entries[index] for index in kept]
            remap_entries(pruned, section, kept)
    return pruned


def _repair(draft: Document, refused: Path, repair: Repair | None, left_out: set[Path]) -> None:
    """Follow the hint on a mistake, or else leave out the smallest part that contains it."""
    path = refused
    section: Any = find(draft.tree, path[:-1])
    if repair is not None and isinstance(section, dict):
        written = section.pop(repair.old_key or path[-1], None)
        section.update(repair.values)
        if repair.home and written is not None:
            above = () if repair.is_elsewhere else path[:-1]
            draft.copy_places(path, (*above, *repair.home), written)
            insert(find(draft.tree, above), repair.home, written)
        return

    while path and not _is_entry(path):
        if isinstance(section := find(draft.tree, path[:-1]), dict) and path[-1] in section:
            del section[path[-1]]
            break
        path = path[:-1]
    left_out.add(path or refused)
