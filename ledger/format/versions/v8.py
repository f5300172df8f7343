"""Format 8, which tclearn 0.5.0 wrote at commit ed90b2c8.

guide             none: updates keep their own lengths
step_limit        none: the genesis does not limit the step to a candidate
"""

from dataclasses import replace

from ..scalars import schema_violation
from .format import Map
from .v9 import FORMAT_9


def _upgrade(core: Map) -> Map:
    """Refuse a record that uses a later feature, which 0.5.0 could not read."""
    body = core.get("body")
    if type(body) is not dict:
        return core
    later = body.keys() & {"guide", "step_limit"}
    if type(candidate := body.get("candidate")) is dict:
        later |= candidate.keys() & {"guide"}
    if later:
        raise schema_violation("a record without features of format 9", min(later))
    return core


FORMAT_8 = replace(FORMAT_9, number=8, as_now=_upgrade, counts_only_rounds=False)
