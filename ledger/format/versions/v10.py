"""Format 10, which tclearn 0.7.0 wrote at commit ceaaec87.

It differs from format 11 in that a model has no `sheets`, and nobody is `invited`.
"""

from dataclasses import replace

from ..scalars import schema_violation
from .format import Map
from .v11 import FORMAT_11


def _upgrade(core: Map) -> Map:
    """Reject a record that uses a later feature, which 0.7.0 could not read."""
    body = core.get("body")
    candidate = body.get("candidate") if type(body) is dict else None
    if type(candidate) is dict and (newer_features := candidate.keys() & {"invited", "sheets"}):
        raise schema_violation("a record without features of format 11", min(newer_features))
    return FORMAT_11.as_now(core)


FORMAT_10 = replace(FORMAT_11, number=10, as_now=_upgrade)
