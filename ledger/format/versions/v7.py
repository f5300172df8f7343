"""Format 7, which tclearn 0.4.0 wrote at commit 6faf8ad3.

selection         clips no update, and leaves out the costliest whatever their costs
comparison        none: only selection demands a number of updates
run.json          counts a rejected end as a rejected round
"""

from dataclasses import replace

from ..scalars import schema_violation
from .format import Map
from .v8 import FORMAT_8


def _upgrade(core: Map) -> Map:
    """Refuse a record that uses a later feature, which 0.4.0 could not read."""
    body = core.get("body")
    if type(body) is not dict:
        return core
    later = body.keys() & {"comparison"}
    if type(selection := body.get("selection")) is dict:
        later |= selection.keys() & {"clips"}
    if later:
        raise schema_violation("a record without features of format 8", min(later))
    return FORMAT_8.as_now(core)


FORMAT_7 = replace(FORMAT_8, number=7, as_now=_upgrade, counts_rejected_ends=True)
