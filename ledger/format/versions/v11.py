"""Format 11, which tclearn 0.17.0 wrote at commit ebe310b98.

It differs from format 12 as follows:

- All members vote, so neither the genesis nor an invitation has `voters`.
"""

from dataclasses import replace

from ..scalars import schema_violation
from .format import Map
from .v12 import FORMAT_12


def _upgrade(core: Map) -> Map:
    """Reject a record that uses a later feature, which 0.17.0 could not read."""
    body = core.get("body")
    candidate = body.get("candidate") if type(body) is dict else None
    invited = candidate.get("invited") if type(candidate) is dict else None
    if any(type(part) is dict and "voters" in part for part in (body, invited)):
        raise schema_violation("a record without features of format 12", "voters")
    return core


FORMAT_11 = replace(FORMAT_12, number=11, as_now=_upgrade)
