"""Format 6, which tclearn 0.3.0 wrote at commit 76695823.

selection         none
candidates        name only the updates that were aggregated
restarts          none: all continuations of a resumed run sign under its launch id
"""

from dataclasses import replace

from ..scalars import schema_violation
from .format import Map
from .v7 import FORMAT_7


def _upgrade(core: Map) -> Map:
    """Refuse a record that uses a later feature, which 0.3.0 could not read."""
    body = FORMAT_7.as_now(core).get("body")
    if type(body) is not dict:
        return core
    later = body.keys() & {"selection"}
    if type(candidate := body.get("candidate")) is dict:
        later |= candidate.keys() & {"left_out", "submitted"}
    if later:
        raise schema_violation("a record without features of format 7", min(later))
    return core


FORMAT_6 = replace(FORMAT_7, number=6, as_now=_upgrade, lists_submitted=False, has_restarts=False)
