"""Format 4, which tclearn 0.1.0 wrote at commit a3abdcc: format 5 without its additions."""

from dataclasses import replace

from ..scalars import schema_violation
from .format import Map
from .v5 import FORMAT_5


def _upgrade(core: Map) -> Map:
    """Reject a record that uses a later feature, which 0.1.0 could not read."""
    body = core.get("body")
    if type(body) is dict:
        norm = body.get("norm")
        newer_features = body.keys() & {"unreleased"}
        if type(norm) is dict:
            newer_features |= norm.keys() & {"adaptive", "search"}
        if type(data := body.get("data")) is dict:
            newer_features |= data.keys() & {"blocks"}
        if body.get("protocol") == "own":
            newer_features.add("protocol own")
        if newer_features:
            raise schema_violation("a genesis without features of format 5", min(newer_features))
        if type(candidate := body.get("candidate")) is dict and "recall" in candidate:
            raise schema_violation("a rollback without features of format 5", "recall")
    return FORMAT_5.as_now(core)


FORMAT_4 = replace(FORMAT_5, number=4, as_now=_upgrade)
