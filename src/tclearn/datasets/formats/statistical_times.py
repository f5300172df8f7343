"""Converts the numbers that Stata, SAS and SPSS show as dates or times, column by column.

pyreadstat's own conversion gives up the file for one date, and wraps durations at 24 hours.
"""

import re
from typing import Final

import numpy as np
import pyarrow as arrow

from ..cells.buffers import to_numpy
from ..cells.table import Column

_DATE: Final = re.compile(
    r"%-?t?d|YYMMDD|MONYY|MOYR|NLDATE|WORDDAT"
    r"|([AEJS]?DATE|WEEKDAT[EX]|(DDMMYY|MMDDYY)[BCDNPS]?|(IS|E|B)8601DA)[\d.]*$"
)
_TIME: Final = re.compile(r"%tcHH:MM(:SS)?$|(D?TIME|HHMM|TOD|TIMEAMPM|(IS|E|B)8601TM)[\d.]*$")
_DATETIME: Final = re.compile(
    r"%-?t[cC](?!HH:MM(:SS)?$)|NLDATM"
    r"|(DATETIME|DTDATE|YMDHMS|(DATE|MDY)AMPM|(IS|E|B)8601DT|B8601DN)[\d.]*$"
)
"""The display formats; those of Stata begin with `%`."""
_DAY_S: Final = 86_400
_CALENDAR: Final = np.array(["0001-01-01", "10000-01-01"], "datetime64[s]")


def convert_times(column: Column, shown: str, program: str, *, wraps: bool) -> Column:
    """Convert numbers according to the display format `shown`; an invalid date is null.

    Times that do not fit into a day become seconds, unless it `wraps` them.
    """
    is_date, is_time = _DATE.match(shown), _TIME.match(shown)
    if not (is_date or is_time or _DATETIME.match(shown)):
        return column
    seconds = to_numpy(column, np.float64)
    if is_date and program != "SPSS":
        seconds = np.trunc(seconds) * _DAY_S
    elif program == "Stata":
        seconds = seconds / 1000

    if is_time and not wraps and ((seconds < 0) | (seconds >= _DAY_S)).any():
        return arrow.array(seconds, from_pandas=True)

    origin = np.datetime64("1582-10-14" if program == "SPSS" else "1960-01-01", "s")
    first, end = (_CALENDAR - origin).astype(np.float64)
    is_valid = (first <= seconds) & (seconds < end)
    whole, fraction = np.divmod(np.where(is_valid, seconds, 0), 1)
    elapsed_us = whole.astype(np.int64) * 10**6 + np.rint(fraction * 10**6).astype(np.int64)
    times = arrow.array(origin + elapsed_us.astype("timedelta64[us]"), mask=~is_valid)
    if is_date:
        return times.cast(arrow.date32())
    return times.cast(arrow.time64("us")) if is_time else times
