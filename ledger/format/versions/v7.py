"""Format 7, which tclearn 0.4.0 wrote at commit 6faf8ad3.

It differs from format 8 as follows:

- Loss-based filtering (`selection`) clips no update, and leaves out the costliest updates even if
  their costs are not positive.
- The genesis has no `comparison` rule, so only `selection` requires a minimum number of updates.
- ``run.json`` counts a rejected proposal to end the run as a rejected round.
"""

from dataclasses import replace

from ..scalars import schema_violation
from .format import Map
from .v8 import FORMAT_8


def _upgrade(core: Map) -> Map:
    """Reject a record that uses a later feature, which 0.4.0 could not read."""
    body = core.get("body")
    if type(body) is not dict:
        return core
    newer_features = body.keys() & {"comparison"}
    if type(selection := body.get("selection")) is dict:
        newer_features |= selection.keys() & {"clips"}
    if newer_features:
        raise schema_violation("a record without features of format 8", min(newer_features))
    return FORMAT_8.as_now(core)


FORMAT_7 = replace(FORMAT_8, number=7, as_now=_upgrade, counts_rejected_ends=True)
