"""Format 5, which tclearn 0.2.0 wrote at commit 2fae1ed4, and how it differs from format 6.

launch            none: signatures cover the chain id, which covers sources and environment
semantics         always 1
commitments       none to frozen weights, withdrawal lists or later records
record digests    not keyed
witnesses         all members
data blocks       with a quality, also under differential privacy
verdicts          without thresholds, and with at most 16 scores
norm              proofs of the second edition, without bounds for layers
"""

from dataclasses import replace
from typing import Final

from ..scalars import Implied, schema_violation
from .format import Map
from .v6 import FORMAT_6

RELEASE_MARK: Final = "a6157697b80ae6f6"
"""The value of ``unreleased`` in every genesis written by 0.2.0, which shipped with the marker of
its last draft. It always means format 5; any other value marks an earlier draft."""


def _upgrade(core: Map) -> Map:
    """Reject a genesis that 0.2.0 could not read, and fill in the values that format 5 implies."""
    body = FORMAT_6.as_now(core).get("body")
    if type(body) is not dict or "nodes" not in body:
        return core
    newer_features = body.keys() & {"semantics", "frozen", "witnesses"}
    if type(data := body.get("data")) is dict and type(blocks := data.get("blocks")) is dict:
        newer_features |= blocks.keys() & {"withdrawals", "sets"}
    if type(norm := body.get("norm")) is dict:
        newer_features |= norm.keys() & {"layers"}
        # The edition comes first, so that the one set by the upgrade of format 1 overrides it.
        body = {**body, "norm": {"edition": Implied(2), **norm}}
    if newer_features:
        raise schema_violation("a genesis without features of format 6", min(newer_features))
    return {**core, "body": {**body, "semantics": 1}}


FORMAT_5 = replace(
    FORMAT_6,
    number=5,
    as_now=_upgrade,
    has_launch=False,
    verdicts_state_thresholds=False,
    score_count_max=16,
    keys_records=False,
    withholds_quality=False,
)
