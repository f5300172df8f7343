"""Checks the `selection` section.

Selection is loss-based filtering: each round leaves out the updates that harm the shared validation
set most.
"""

from collections.abc import Iterator
from typing import Final

from tclearn.ledger.format.selection import count_faulty

from ..mistakes import Problem
from ..schema.learning_sections import SelectionSection, TrainingSection

HOSPITALS_MIN: Final = 4
"""The smallest coalition in which one hospital is less than a third."""


def problems_in_selection(
    section: SelectionSection | None, training: TrainingSection, hospital_count: int
) -> Iterator[Problem]:
    """Check that loss-based filtering leaves out at least one update, and keeps a majority."""
    if section is None:
        return
    count = count_faulty(section.leave_out, hospital_count)
    needed = 2 * count + 1
    sample_size = training.sample_size(hospital_count)
    if not count:
        what = f"needs {HOSPITALS_MIN} hospitals to leave out one, found {hospital_count}"
        remedy = "give 'leave_out: 1', or " if hospital_count == 3 else ""
        yield ("selection",), f"{what}; {remedy}'selection: none' removes it"
    elif hospital_count < needed:
        what = f"leaving out {count} needs {needed} hospitals, found {hospital_count}"
        yield ("selection", "leave_out"), what
    elif sample_size < needed:
        what = f"draws {sample_size} of {hospital_count} hospitals"
        what += f", and selection needs {needed} to leave out {count}"
        possible = (sample_size - 1) // 2
        remedy = f"set 'selection.leave_out: {possible}'" if possible else "set 'selection: none'"
        yield ("training", "fraction"), f"{what}; draw more, or {remedy}"
