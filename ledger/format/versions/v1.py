"""Format 1, which tclearn 0.1.0 wrote at commit 3c210e3, and how it differs from format 4.

environment       one digest, and no map of names
data              nobody commits to a number of rows
norm              proofs of the first edition, of updates that are named by another digest
checkpoints       signed as ``tclearn.invalid/NODE``, on every chain
notices           signed without their slot; none changes the deciding members
leaders           in the order of their names as texts: h10 comes before h2
"""

from collections.abc import Iterable
from dataclasses import replace
from typing import Any

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.identity import NodeId

from ..scalars import DIGEST, INTEGER_MAX, Implied, schema_violation
from .format import Map
from .v4 import FORMAT_4

_GENESIS = {
    "run",
    "nodes",
    "quorum_sets",
    "protocol",
    "rule",
    "rounds",
    "quarantine_after",
    "norm",
    "keys",
    "scenario",
    "environment",
    "data",
    "model",
}


def _upgrade(core: Map) -> Map:
    body = core.get("body")
    if core.get("type") == "genesis" and type(body) is dict:
        core = {**core, "body": _upgrade_genesis(body)}
    return FORMAT_4.as_now(core)


def _upgrade_genesis(body: Map) -> Map:
    if body.keys() != _GENESIS:
        raise schema_violation(f"a map of {', '.join(sorted(_GENESIS))}", body)
    environment = DIGEST.read_as("environment", body["environment"])
    upgraded = {**body, "environment": {"digest": environment.hex()}}
    # Values of another type stay as they are, for the codec to refuse.
    if type(norm := body["norm"]) is dict:
        upgraded["norm"] = {**norm, "edition": Implied(1)}
    if type(data := body["data"]) is dict:
        upgraded["data"] = {**data, "hospitals": _fill_row_counts(data.get("hospitals"))}
    return upgraded


def _fill_row_counts(hospitals: Any) -> Any:
    """Give each hospital the largest possible row count, since none had committed to fewer."""
    if type(hospitals) is not list or not all(type(row) is list for row in hospitals):
        return hospitals
    return [[*row, INTEGER_MAX] for row in hospitals]


def _leader(slot: int, nodes: Iterable[NodeId]) -> NodeId:
    ordered = sorted(nodes)
    return ordered[(slot - 1) % len(ordered)]


def _signer(_: Digest, node: str) -> str:
    return f"tclearn.invalid/{node}"


FORMAT_1 = replace(
    FORMAT_4,
    number=1,
    as_now=_upgrade,
    leader=_leader,
    signer=_signer,
    notices_name_slot=False,
    notices_change_members=False,
    rejection_clears_count=False,
)
