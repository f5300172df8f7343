"""Format 11, which tclearn 0.17.0 wrote at commit ebe310b98.

It differs from format 12 as follows:

- All members vote, so neither the genesis nor an invitation has `voters`.
- The scores of a sheet are millionths, within ±1,000,000.
- An invitation does not change the number of trainers, nor the minimum of updates.
"""

from dataclasses import replace
from typing import Any, Final

from ..scalars import ITEM_COUNT_MAX, Implied, integer, schema_violation
from .format import Map
from .v12 import FORMAT_12

_MILLIONTHS: Final = integer(range(-(10**12), 10**12 + 1))


def _upgrade(core: Map) -> Map:
    """Reject a record that uses a later feature, which 0.17.0 could not read; mark its sheets."""
    body = core.get("body")
    candidate = body.get("candidate") if type(body) is dict else None
    invited = candidate.get("invited") if type(candidate) is dict else None
    if any(type(part) is dict and "voters" in part for part in (body, invited)):
        raise schema_violation("a record without features of format 12", "voters")
    if type(candidate) is not dict or type(candidate.get("sheets")) is not list:
        return core
    sheets = list(map(_upgrade_sheet, candidate["sheets"]))
    return {**core, "body": {**core["body"], "candidate": {**candidate, "sheets": sheets}}}


def _upgrade_sheet(sheet: Any) -> list[Any]:
    match sheet:
        case [scorer, list(scores)] if len(scores) <= ITEM_COUNT_MAX:
            return [scorer, Implied(list(map(_MILLIONTHS.read, scores))), Implied(True)]
    raise schema_violation("an array of scorer, scores", sheet)


FORMAT_11 = replace(
    FORMAT_12, number=11, as_now=_upgrade, draws_only_invited=False, offsets_risks=False
)
