"""The `withdraw` section of a scenario file. No message here quotes a patient's id."""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Annotated, Final, TypeAlias

from pydantic import BeforeValidator, Field, WithJsonSchema

from tclearn.datasets.files.suffixes import TABLE_SUFFIXES

from ..errors import ScenarioError
from .fields import HospitalRef, Listed, Round, Section, refusal
from .units import format_fraction, parse_fraction

LIST_SUFFIXES: Final = TABLE_SUFFIXES
"""How the name of a file of ids ends."""
WITHDRAWALS_MAX: Final = 1000
ASK_FOR_FILE: Final = (
    "the results would contain these patients' ids; put the ids in a file, one on each line, and "
    "name that, as in `patients: withdrawn.txt`"
)
"""The error for patient ids listed in a study or threshold, whose results store the scenario."""

_SETTING_WITH_IDS: Final = re.compile(r"(scenario|(?:scenario\.)?withdraw[^=]*)=.*", re.DOTALL)


def _patients(value: object) -> str | tuple[str, ...]:
    if isinstance(value, (list, tuple)) and all(type(entry) in (str, int) for entry in value):
        return tuple(map(str, value))
    if isinstance(value, str) and value.lower().endswith(LIST_SUFFIXES):
        return value
    if isinstance(value, str) and value.endswith("%"):
        try:
            return format_fraction(parse_fraction(value))
        except ScenarioError as error:
            raise refusal(str(error)) from None
    raise refusal("expected a percentage such as '5 %', a .txt, .csv or .xlsx file, or ids in [ ]")


class Withdrawal(Section):
    """Patients who withdraw their consent at the same time."""

    patients: Annotated[
        str | tuple[str, ...],
        BeforeValidator(_patients),
        WithJsonSchema({"type": ["string", "array"]}),
    ]
    """A percentage of the current patients, drawn at random; a list of ids; or a file with one
    id per line, or a table with the column `data.patient`. A run keeps ids only in the hospitals'
    own folders. A study or threshold needs them in a file."""

    hospital: HospitalRef | None = None
    """The hospital that receives the requests. Ids require it; a percentage without it is drawn
    from the patients of all hospitals."""

    from_round: Round = 2
    """The first round in which the patients' rows are excluded from the training, validation and
    test sets."""

    @property
    def fraction_ppm(self) -> int | None:
        """The fraction that is drawn; None if the patients are named."""
        patients = self.patients
        return (
            parse_fraction(patients)
            if isinstance(patients, str) and patients.endswith("%")
            else None
        )

    @property
    def file(self) -> Path | None:
        """The file that names the patients, if one does."""
        patients = self.patients
        return Path(patients) if isinstance(patients, str) and not patients.endswith("%") else None


Withdrawals: TypeAlias = Annotated[
    tuple[Withdrawal, ...],
    Listed,
    Field(max_length=WITHDRAWALS_MAX),
    BeforeValidator(lambda value: [value] if isinstance(value, Mapping) else value),
]


def lists_ids(key: str, value: object) -> bool:
    """Whether the value of a scenario's dotted key has patients' ids written into it."""
    if key.partition(".")[0] != "withdraw":
        return False
    if isinstance(value, Mapping):
        return any(lists_ids(f"{key}.{name}", entry) for name, entry in value.items())
    if isinstance(value, list | tuple):
        return any(lists_ids(f"{key}.{index}", entry) for index, entry in enumerate(value))
    return ".patients." in key


def without_ids(setting: str) -> str:
    """Return a command-line setting with its value redacted if it may list patient ids."""
    match = _SETTING_WITH_IDS.fullmatch(setting)
    if match is None:
        return setting

    has_list = re.search(r"patients\W*?(\[|- |\.\d+=)", setting)
    # What is neither a share nor a file may be an id that lacks its brackets.
    values = re.findall(r"patients\s*[=:]([^,}]*)", setting.lower())
    has_bare_id = not all(value.strip(" '\"").endswith(("%", *LIST_SUFFIXES)) for value in values)
    return f"{match[1]}=..." if has_list or has_bare_id else setting
