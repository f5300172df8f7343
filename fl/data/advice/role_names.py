"""Finds the columns of sites and patients by the names that exports give them."""

import re
from collections.abc import Iterable, Sequence
from typing import Final

from ...readers.text import split_words

_SITES: Final = (
    *("site", "hospital", "clinic", "centre", "center", "institution", "institute", "facility"),
    *("hosp", "klinik", "standort", "zentrum", "hopital", "centro", "ziekenhuis"),
)
_PERSONS: Final = (
    *("patient", "usubjid", "subject", "subj", "participant", "person", "mrn", "pid", "ptid"),
    *("pat", "patienten", "paciente", "paziente", "rid"),
)
_PATIENTS: Final = (*_PERSONS, "case", "id")
_IDENTIFYING: Final = (
    *("id", "identifier", "no", "nr", "nbr", "num", "number", "nummer", "code", "name"),
    *("unique", "study", "record"),
)
"""Words that may accompany `site` or `patient`: `patient_no` is an id, `patient_age` is not."""
_STAYS: Final = frozenset({"visit", "stay", "encounter", "admission"})
_ACCESS_GROUP: Final = frozenset({"data", "access", "group"})
"""REDCap's name for a site."""

_AFFIX: Final = f"({'|'.join(_IDENTIFYING)})?"
_JOINED: Final = re.compile(f"{_AFFIX}({'|'.join((*_SITES, *_PATIENTS))}){_AFFIX}")


def find_site_columns(names: Sequence[str]) -> list[str]:
    """Return the columns that are named like a site, the likeliest first."""
    groups = [name for name in names if split_words(name) - {"redcap"} == _ACCESS_GROUP]
    return [*_find_named(names, _SITES), *groups]


def find_patient_columns(names: Sequence[str]) -> list[str]:
    """Return the columns that are named like a patient's id, the likeliest first."""
    # A patient may have several stays, so the id of a stay is the last resort.
    return [*_find_named(names, _PATIENTS), *filter(_names_stay, names)]


def names_person_id(name: str) -> bool:
    """Whether a name promises one value per person, unlike `id`, `case_no` or `patient_name`."""
    return bool(_find_named([name], _PERSONS)) and "name" not in _split_joined(name)


def is_name_of_site(text: str) -> bool:
    """Whether a cell reads like `Site 3` or `Mayo Clinic`; a bare `clinic` is a kind of care."""
    words = split_words(text)
    return not text.isalpha() and not words.isdisjoint((*_SITES, "klinikum", "ospedale"))


def _names_stay(name: str) -> bool:
    words = split_words(name)
    is_id = words - _STAYS in ({"patient", "id"}, {"patient", "identifier"})
    return is_id and not words.isdisjoint(_STAYS)


def _find_named(names: Iterable[str], stems: Sequence[str]) -> list[str]:
    ranks = {}
    for name in names:
        words = _split_joined(name)
        if words <= {*stems, *_IDENTIFYING} and (matched := words.intersection(stems)):
            ranks[name] = min(map(stems.index, matched))
    return sorted(ranks, key=ranks.__getitem__)


def _split_joined(name: str) -> set[str]:
    """The words of a name, even if nothing separates them, as in `patientid`."""
    words: set[str] = set()
    for word in split_words(name):
        match = _JOINED.fullmatch(word)
        words.update(filter(None, match.groups()) if match else (word,))
    return words
