"""Finds the known names that an unknown key or value may stand for, for "did you mean" hints.

A known name "fits" if `vocabulary` lists the unknown one as its synonym, if the two differ by a
typo (a "slip"), or if they share a word stem.
"""

import re
from collections.abc import Collection, Iterable, Mapping
from difflib import SequenceMatcher, get_close_matches
from functools import lru_cache
from typing import Final

from .vocabulary import EXPLANATIONS, KEY_SYNONYMS, VALUE_SYNONYMS

_SLIP_SIMILARITY: Final = 0.8
"""The least similarity of a mistyped name; one of four letters may have one wrong."""

_OFFERED_MAX: Final = 5
"""The most names that a hint explains."""

_LISTED_MAX: Final = 40
"""The most names that are listed if none fits."""

_TYPED_MAX: Final = 200
"""The most characters of an unknown name that are compared."""

_FILLERS: Final = frozenset({"count", "from", "max", "min", "per", "rate", "size", "the", "when"})
"""Common words in key names, which are ignored when names are compared by their stems."""


def fold_name(name: str) -> str:
    """Remove the differences of capitals and separators: `Label_Flip` is `label-flip`."""
    return name.lower().replace("_", "-").replace(" ", "-")


@lru_cache(maxsize=1024)  # each hint compares all known names
def standard_key(typed: str) -> str:
    """Normalise a typed key for comparison: `numRounds` is `rounds`, and `delay_ms` is `delay`."""
    words = re.sub(r"(?<=[a-z])(?=[A-Z])|[-. ]", "_", typed).lower()
    return re.sub(r"^(n|num|number_of)_|_(us|ms|s)$", "", words)


def find_synonyms(typed: str, names: Iterable[str]) -> list[str]:
    """Return the known name that `typed` spells differently, or else those it is a synonym of."""
    key = standard_key(typed)
    known = list(dict.fromkeys(names))
    if same := [name for name in known if standard_key(name) in (key, typed.lower())]:
        return same
    return [
        name
        for name in known
        if key in KEY_SYNONYMS.get(name, "").split()
        or fold_name(key) in VALUE_SYNONYMS.get(name, "").split()
    ]


def find_typos(typed: str, names: Iterable[str]) -> list[str]:
    """Return the known name of which `typed` is a typo, in a list; empty if there is none."""
    typed = typed[:_TYPED_MAX]
    least = 3 / 4 if len(typed) == 4 else _SLIP_SIMILARITY
    near = get_close_matches(typed, list(names), n=1, cutoff=least)
    return [name for name in near if not _differs_by_word(typed, name)]


def _differs_by_word(typed: str, name: str) -> bool:
    """Whether two long names are alike only by their common words, as two timeouts are."""
    first, second = typed.split("_"), name.split("_")
    only_typed = "".join(word for word in first if word not in second)
    only_known = "".join(word for word in second if word not in first)
    return SequenceMatcher(None, only_typed, only_known).ratio() <= 0.5


def find_fitting(typed: str, names: Collection[str]) -> list[str]:
    """Return the names that an unknown one may stand for."""
    if fitting := find_synonyms(typed, names) or find_typos(typed, names):
        return fitting
    stems = _list_stems(typed)
    shared = {name: len(stems & _list_stems(name)) for name in names}
    most = max([1, *shared.values()])
    related = [name for name in shared if shared[name] == most]
    return related if len(related) <= _OFFERED_MAX else []


def _list_stems(name: str) -> set[str]:
    words = (word for word in standard_key(name).split("_") if len(word) > 2)
    return {re.sub(r"(ing|ed|es|e|s)$", "", word)[:7] for word in words if word not in _FILLERS}


def offer(meanings: Mapping[str, str]) -> str:
    """Return a "did you mean" question for some names, with the first sentence of each meaning."""
    names = list(meanings)[:_OFFERED_MAX]
    gists = {name: meanings[name].partition(". ")[0].rstrip(".") for name in names}
    explained = "".join(f" '{name}': {gist}." for name, gist in gists.items() if gist)
    return f"did you mean {' or '.join(map(repr, names))}?{explained}"


def suggestion(typed: str, names: Iterable[str], meanings: Mapping[str, str] | None = None) -> str:
    """Return a "; did you mean …?" suffix for an error on an unknown name; empty if none fits."""
    fitting = find_fitting(typed, list(names))
    if not fitting:
        return ""
    # Whoever mistypes a name knows what it means.
    if meanings is None or fitting == find_typos(typed, fitting):
        meanings = {}
    return "; " + offer({name: meanings.get(name, "") for name in fitting})


def suggest_known(
    typed: str, names: Collection[str], meanings: Mapping[str, str] | None = None
) -> str:
    """Return a "did you mean" hint for an unknown name, or else a list of the known names."""
    known = list(names) if meanings else sorted(names)
    if advice := suggestion(typed, known, meanings):
        return advice.removeprefix("; ")
    more = ", …" if len(known) > _LISTED_MAX else ""
    return f"known names: {', '.join(known[:_LISTED_MAX])}{more}"


def explain(place: str, typed: str) -> str:
    """Return the advice for a term that has no direct equivalent in tclearn; empty for other words.

    Args:
        place: The key, or the kind of fault, under which the word was written.
    """
    for places, words, advice in EXPLANATIONS:
        if (not places or place in places.split()) and standard_key(typed) in words.split():
            return advice
    return ""
