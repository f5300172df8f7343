"""Two signed updates of one author for one slot convict it, by the genesis alone."""

from collections.abc import Callable
from dataclasses import replace
from functools import cache

import pytest

from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.envelope import sign_value
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.errors import Violation
from tclearn.ledger.evidence.files import attestation_of
from tclearn.ledger.evidence.verify import (
    SignedUpdate,
    TwoUpdates,
    check_evidence,
    decode_evidence,
    encode_evidence,
    evidence_subject,
)
from tclearn.ledger.format.block import Block
from tclearn.ledger.format.notice import Misconduct
from tests.support.forge import Forge, model_bytes, start
from tests.vectors.make import two_updates


@cache
def made() -> tuple[Forge, Block, TwoUpdates]:
    forge = Forge()
    genesis = forge.genesis()
    return forge, genesis, two_updates(forge, forge.accepted(start(genesis), model_bytes(1)))


def signed(update: SignedUpdate, by: NodeId | None = None, **changes: object) -> SignedUpdate:
    """Another update, signed by its author or in its name."""
    other = replace(update, **changes)  # type: ignore[arg-type]  # fields of any type
    said = attestation_of(other, made()[0].launch_id(other.chain_id))
    key = made()[0].keys[by or other.entry.author]
    return replace(other, signature=sign_value(key, said.label, said.fields))


def test_two_updates_of_one_slot_convict_their_author_in_either_order() -> None:
    _, genesis, evidence = made()
    for each in (evidence, TwoUpdates(evidence.second, evidence.first)):
        found = check_evidence(decode_evidence(encode_evidence(each)), genesis)
        author = evidence.first.entry.author
        assert (found.misconduct, found.culprits) == (Misconduct.UPDATES, (author,))
        assert evidence_subject(each) == evidence_subject(evidence)


NOT_TWO: dict[str, Callable[[SignedUpdate], SignedUpdate]] = {
    "SAME_STATEMENT": lambda first: replace(first, parent=Digest(bytes(32))),
    "TWO_SLOTS": lambda first: signed(first, slot=first.slot + 1),
    "TWO_NODES": lambda first: signed(first, entry=replace(first.entry, author=NodeId("h4"))),
    "BAD_SIGNATURE": lambda first: signed(first, NodeId("h4"), base=Digest(bytes(32))),
    "BAD_CHAIN": lambda first: signed(first, chain_id=Digest(bytes(32))),
}


@pytest.mark.parametrize("code", NOT_TWO)
def test_nobody_is_convicted_by_one_update(code: str) -> None:
    """Nor by one that is written in two ways: without a proof no signature covers the parent."""
    _, genesis, evidence = made()
    with pytest.raises(Violation, match=code):
        check_evidence(replace(evidence, second=NOT_TWO[code](evidence.first)), genesis)
