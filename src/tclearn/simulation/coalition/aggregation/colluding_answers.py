"""The answers of colluders who cover for each other in a dispute about masks.

Colluders answer in the order of their names. Each repeats the claims of its predecessors about
their shared masks. For its mask with the next colluder, it claims the value that makes its own
vectors look proven; that value is true if it did not cheat. The last colluder has no partner to
back it.

A *dispute* starts when an unmasked sum does not match the authors' commitments. Each author then
signs an *answer* with one *claim* for every pairwise mask: the value of a linear function of that
mask. With honest claims, a checking equation holds exactly for the authors who masked the update
that they proved.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.masking import claim_needed
from tclearn.ledger.evidence.opening import (
    author_functional,
    collect_revealed_values,
    masked_payload,
    masked_response,
    values_bytes,
)
from tclearn.ledger.format.collection import Answer, decode_pledge
from tclearn.ledger.format.norm import NormRule
from tclearn.ledger.secure_aggregation.keys import EpochKeys
from tclearn.ledger.secure_aggregation.masking import MaskedContribution


def forge_answer(
    truth: Answer,
    earlier: Mapping[NodeId, Answer],
    allies: Sequence[NodeId],
    own: MaskedContribution,
    keys: EpochKeys,
    rule: NormRule,
) -> Answer:
    """A colluder's answer in a dispute.

    `truth` is its honest answer, `earlier` has the answers of the colluders before it, `allies` are
    the other colluders in the sum, sorted, and `own` is its submitted update.
    """
    answer = truth
    for ally, ally_answer in earlier.items():
        ally_claim = dict(ally_answer.own)[truth.node]
        answer = replace_claim(answer, "others", ally, ally_claim)
    next_ally = next((ally for ally in allies if ally > truth.node), None)
    if next_ally is None:
        return answer
    balancing_claim = make_balancing_claim(own, keys, answer, next_ally, rule)
    return replace_claim(answer, "own", next_ally, balancing_claim)


def replace_claim(answer: Answer, side: str, about: NodeId, value: bytes) -> Answer:
    """A copy of an answer in which the claim about the mask shared with `about` is `value`."""
    claims = tuple((node, value if node == about else old) for node, old in getattr(answer, side))
    return replace(answer, own=claims) if side == "own" else replace(answer, others=claims)


def make_balancing_claim(
    own: MaskedContribution, keys: EpochKeys, answer: Answer, about: NodeId, rule: NormRule
) -> bytes:
    """Compute the false claim about one pairwise mask that makes a cheat's equation hold."""
    pledge = decode_pledge(own.pledge)
    function = author_functional(rule, answer.collection, own.entry, own.proof)
    payload = masked_payload(rule, own.payload, pledge.payload)
    response = masked_response(rule, own.response, own.proof)
    seed = keys.own_seed(own.slot)
    shown = collect_revealed_values(rule, payload, response, seed, own.proof, answer, function)
    return values_bytes(claim_needed(shown, about))
