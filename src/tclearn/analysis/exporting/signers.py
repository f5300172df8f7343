"""Chooses the member and key that sign exported models, by the final membership of a run."""

from collections.abc import Mapping
from dataclasses import dataclass

from tclearn.config.scenario import Scenario
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.keys.signature import PrivateKey, PublicKey
from tclearn.ledger.audit.reference import Reference
from tclearn.ledger.state import ChainState
from tclearn.simulation.coalition.keys import derive_later_keys, voting_key
from tclearn.simulation.runs.reading.models import read_end
from tclearn.simulation.runs.stored.secret_file import read_secret

from .errors import ExportError


@dataclass(frozen=True, slots=True)
class Signer:
    """A member with its current voting key."""

    node: NodeId
    key: PrivateKey


def list_keys(chain: ChainState) -> Mapping[NodeId, tuple[PublicKey, ...]]:
    """The voting keys of each current or former member, the newest first."""
    keys: dict[NodeId, dict[PublicKey, None]] = {}
    for membership in reversed(chain.memberships):
        for node, key in membership.nodes.items():
            keys.setdefault(node, {})[key] = None
    return {node: tuple(node_keys) for node, node_keys in keys.items()}


def is_key_lost(chain: ChainState, node: NodeId, key: PublicKey) -> bool:
    """Whether a member has reported this key, or a later one of its keys, as lost.

    A later key counts because a thief may have rotated the key.
    """
    was_held = False
    for membership in chain.memberships:
        if was_held and membership.key_lost_by == node:
            return True
        was_held = was_held or membership.nodes.get(node) == key
    return False


def choose_signer(reference: Reference, scenario: Scenario) -> Signer:
    """Choose the member that signs an export.

    It prefers a member that is not excluded, and then one that still has its key from the genesis.
    """
    end = read_end(reference)
    founders = end.memberships[0].nodes

    def count_against(node: NodeId) -> tuple[bool, bool]:
        return node in end.excluded, end.members.nodes[node] != founders.get(node)

    members = (node for node in scenario.hospitals if node in end.members.nodes)
    return find_signer(reference, scenario, min(members, key=count_against))


def find_signer(reference: Reference, scenario: Scenario, node: NodeId) -> Signer:
    """Derive the key with which a member votes at the end of the chain.

    Raises:
        ExportError: The secret of the run does not give that key.
    """
    end = read_end(reference)
    stored = read_secret(reference.run, scenario, end.genesis)
    secret = scenario.seed if stored is None else stored
    rotated_keys = derive_later_keys(scenario, secret).get(node, ())
    for key in (voting_key(scenario, secret, node), *rotated_keys):
        if key.public_key == end.members.nodes[node]:
            return Signer(node, key)
    raise ExportError(f"{reference.run} does not hold the key with which {node} votes at its end")
