"""Checks that the names in a scenario are known and unique, for sections and faults alike."""

import re
from collections.abc import Collection, Iterator, Sequence

from ..errors import sanitise_input
from ..mistakes import Path, Problem
from .hints import explain, suggest_known
from .site_names import hospital_name


def unknown_hospital(path: Path, name: str, hospitals: Collection[str]) -> Iterator[Problem]:
    """Check that a hospital is known."""
    if name in hospitals:
        return
    if re.fullmatch(r"-?[0-9]+", name):
        count = sum(
            "/" not in hospital for hospital in hospitals
        )  # a twin has no number of its own
        advice = f"the hospitals have the numbers 1 to {count}"
        if hospital_name(name) in hospitals:
            advice += f"; for the site {name}, write {hospital_name(name)}"
    elif re.search(r",|^[0-9]+(-|\.\.)[0-9]+$", name):
        advice = "several hospitals are a list, such as [1, 2, 3]"
    else:
        advice = explain("hospital", name) or suggest_known(name, hospitals)
    yield path, f"unknown hospital '{sanitise_input(name)}'; {advice}"


def find_repeats(names: Sequence[str]) -> list[int]:
    """Return the indices of names that repeat an earlier one."""
    return [index for index, name in enumerate(names) if name in names[:index]]
