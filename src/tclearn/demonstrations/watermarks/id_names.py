"""Finds the columns of sites and patients by their names, so that a watermark spares them."""

import re
from typing import Final

from tclearn.text import split_words

_SITES: Final = (
    *("site", "hospital", "clinic", "centre", "center", "institution", "institute", "facility"),
    *("hosp", "klinik", "standort", "zentrum", "hopital", "centro", "ziekenhuis"),
)
_PATIENTS: Final = (
    *("patient", "usubjid", "subject", "subj", "participant", "person", "mrn", "pid", "ptid"),
    *("pat", "patienten", "paciente", "paziente", "rid", "case", "id"),
)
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


def names_id(name: str) -> bool:
    """Whether a column is named like `hadm_id`, `patient_no` or `site`."""
    words = _split_joined(name)
    stems = words - {*_IDENTIFYING} | words & {"id"}
    is_named = bool(stems) and (stems <= {*_SITES} | {"id"} or stems <= {*_PATIENTS, *_STAYS})
    is_site = split_words(name) - {"redcap"} == _ACCESS_GROUP
    return (is_named and not stems <= _STAYS) or is_site or bool(re.search(r"(?i)(\b|_)id$", name))


def _split_joined(name: str) -> set[str]:
    """The words of a name, even if nothing separates them, as in `patientid`."""
    words: set[str] = set()
    for word in split_words(name):
        match = _JOINED.fullmatch(word)
        words.update(filter(None, match.groups()) if match else (word,))
    return words
