"""Reports ids that do not tell patients apart: several sites share them, or they were rounded."""

from collections.abc import Iterator, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

from tclearn.fl.data.dataset import Labels, Rows
from tclearn.fl.data.findings import STOP, Finding
from tclearn.text import format_names


def find_shared_rows(ids: Labels, sites: Labels) -> Rows:
    """Return one row of each id that occurs at several sites."""
    _, first, of_rows = np.unique(ids, return_index=True, return_inverse=True)
    return np.unique(first[of_rows][sites != sites[first[of_rows]]])


def report_shared_ids(ids: Sequence[str], remedy: str) -> tuple[Finding, ...]:
    """Return a stop for patient ids that occur at several sites or files; empty if there are none.

    `remedy` tells the user how to keep such a patient in one set.
    """
    text = (
        f"several sites or files have the same patient ids, such as {format_names(ids[:3])}. "
        f"Confirm this if each numbers its own patients. If they are the same people, {remedy}"
    )
    return (Finding("site-ids", text, STOP),) if len(ids) else ()


def find_rounded_ids(name: str, ids: NDArray[Any]) -> Iterator[Finding]:
    """Yield a stop that cannot be confirmed if floating-point ids exceed their exact range."""
    if (
        ids.dtype.kind == "f"
        and (abs(ids) >= (limit := 2 ** (np.finfo(ids.dtype).nmant + 1))).any()
    ):
        text = (
            f"the ids are stored as {ids.dtype}, which rounds them from {limit} on, so one id may "
            "be several patients; export them from their source again, as integers or text"
        )
        yield Finding(name, text, STOP, code="unreadable")
