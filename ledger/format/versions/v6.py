"""Format 6, which tclearn 0.3.0 wrote at commit 76695823.

It differs from format 7 as follows:

- The genesis has no `selection` rule (loss-based filtering).
- A candidate names only the updates that were aggregated.
- There are no restart nonces: all continuations of a resumed run sign under its launch id.
"""

from dataclasses import replace

from ..scalars import schema_violation
from .format import Map
from .v7 import FORMAT_7


def _upgrade(core: Map) -> Map:
    """Reject a record that uses a later feature, which 0.3.0 could not read."""
    body = FORMAT_7.as_now(core).get("body")
    if type(body) is not dict:
        return core
    newer_features = body.keys() & {"selection"}
    if type(candidate := body.get("candidate")) is dict:
        newer_features |= candidate.keys() & {"left_out", "submitted"}
    if newer_features:
        raise schema_violation("a record without features of format 7", min(newer_features))
    return core


FORMAT_6 = replace(FORMAT_7, number=6, as_now=_upgrade, lists_submitted=False, has_restarts=False)
