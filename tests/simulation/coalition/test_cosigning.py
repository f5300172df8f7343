"""Witnesses: what they cosign, what they refuse, and what they remember over a crash."""

from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

import pytest

from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.errors import MerkleError
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.keys.signature import private_key
from tclearn.crypto.merkle import leaf_hash
from tclearn.crypto.merkle_log import MerkleLog
from tclearn.ledger.format.checkpoint import log_origin, parse_note
from tclearn.ledger.format.genesis import WITNESS_ALGORITHM
from tclearn.ledger.format.note_fields import CheckpointError
from tclearn.ledger.format.verifier_key import VerifierKey, format_vkey
from tclearn.ledger.storage.sign_state import ConflictError
from tclearn.ledger.storage.stores import DiskLedger
from tclearn.ledger.transparency.policy import Policy, check_policy, parse_policy
from tclearn.simulation.coalition.state.cosigner import Cosigner
from tclearn.simulation.coalition.wire.messages import CosignatureMessage, HeadMessage

A, B, C = (NodeId(name) for name in "abc")
CHAIN = sha256(b"chain")
KEYS = {node: private_key(WITNESS_ALGORITHM, sha256(node.encode())) for node in (A, B, C)}
LEAVES = [leaf_hash(bytes([number])) for number in range(20)]
SECOND_US = 1_000_000


def log_of(leaves) -> MerkleLog:
    log = MerkleLog()
    for leaf in leaves:
        log.append(leaf)
    return log


class Cosigners:
    """Three hospitals that cosign each other without a network."""

    def __init__(self, folder: Path, stack: ExitStack) -> None:
        self.folder = folder
        self.stack = stack
        self.cosigners = {node: self.open(node) for node in (A, B, C)}

    def open(self, node: NodeId) -> Cosigner:
        directory = self.folder / node
        directory.mkdir(exist_ok=True)
        public = {each: key.public_key for each, key in KEYS.items()}
        cosigner = Cosigner(node, KEYS[node], public, CHAIN, DiskLedger(directory))
        self.stack.callback(cosigner.close)
        return cosigner

    def head(self, leaves: list[Digest], witness: NodeId = B) -> HeadMessage:
        """A signs its head and asks."""
        self.cosigners[A].sign_head(log_of(leaves), 9 * SECOND_US)
        message = self.cosigners[A].head_for(witness, log_of(leaves))
        assert message is not None
        return message

    def cosigned(self, leaves: list[Digest]) -> CosignatureMessage:
        """A asks B until B has cosigned."""
        message = self.head(leaves)
        answer = self.cosigners[B].witness(message, 10 * SECOND_US)
        if self.cosigners[A].receive(answer):
            again = self.cosigners[A].head_for(B, log_of(leaves))
            assert again is not None
            answer = self.cosigners[B].witness(again, 10 * SECOND_US)
            self.cosigners[A].receive(answer)
        self.cosigners[A].keep_head()
        return answer


@pytest.fixture
def group(tmp_path: Path) -> Iterator[Cosigners]:
    with ExitStack() as stack:
        yield Cosigners(tmp_path, stack)


def test_a_head_is_kept_with_the_cosignatures_it_has(group: Cosigners) -> None:
    group.cosigned(LEAVES[:3])
    for name in ("checkpoint", "checkpoints/00000003.note"):
        note = parse_note((group.folder / A / name).read_bytes())
        assert note.checkpoint.size == 3
        assert [each.name.rpartition("/")[2] for each in note.cosignatures] == ["a", "b"]
        assert [each.timestamp for each in note.cosignatures] == [10, 11]


def test_a_head_without_cosignatures_is_stored_at_once_and_kept_later(group: Cosigners) -> None:
    group.head(LEAVES[:3])
    first = (group.folder / A / "checkpoint").read_bytes()
    assert parse_note(first).checkpoint.size == 3
    assert group.head(LEAVES[:5]).checkpoint.size == 5
    assert (group.folder / A / "checkpoints/00000003.note").read_bytes() == first


def test_a_head_that_overtakes_the_last_cosignature_is_asked_for_again(group: Cosigners) -> None:
    owner, witness = group.cosigners[A], group.cosigners[B]
    requests = group.head(LEAVES[:3]), group.head(LEAVES[:4])
    answers = [witness.witness(request, 10 * SECOND_US) for request in requests]
    assert [owner.receive(answer) for answer in answers] == [False, True]
    again = owner.head_for(B, log_of(LEAVES[:4]))
    assert witness.witness(again, 10 * SECOND_US).cosignature is not None


def test_a_head_of_the_first_second_says_that_it_is_the_newest(group: Cosigners) -> None:
    """C2SP tlog-cosignature: a timestamp of zero leaves that statement out."""
    group.cosigners[A].sign_head(log_of(LEAVES[:3]), 0)
    message = group.cosigners[A].head_for(B, log_of(LEAVES[:3]))
    assert message is not None
    answer = group.cosigners[B].witness(message, 999_999)
    assert answer.cosignature is not None
    assert (message.cosignature.timestamp, answer.cosignature.timestamp) == (1, 1)


def test_a_policy_can_name_the_log_of_a_hospital(group: Cosigners) -> None:
    group.cosigned(LEAVES[:3])
    note = parse_note((group.folder / A / "checkpoint").read_bytes())

    def policy(node: NodeId) -> Policy:
        key = VerifierKey(log_origin(CHAIN, node), KEYS[node].public_key)
        return parse_policy(f"log {format_vkey(key)}\nquorum none\n".encode())

    check_policy(policy(A), note.checkpoint, note.cosignatures)
    with pytest.raises(CheckpointError, match="expected a checkpoint of"):
        check_policy(policy(B), note.checkpoint, note.cosignatures)


def test_a_log_that_grows_is_cosigned_again(group: Cosigners) -> None:
    group.cosigned(LEAVES[:3])
    answer = group.cosigned(LEAVES[:11])
    assert answer.cosignature is not None
    assert group.cosigners[A].head_for(B, log_of(LEAVES[:11])) is None


def test_a_rewritten_log_is_refused(group: Cosigners) -> None:
    group.cosigned(LEAVES[:3])
    rewritten = [LEAVES[9], *LEAVES[1:11]]
    with pytest.raises(MerkleError):
        group.cosigners[B].witness(group.head(rewritten), SECOND_US)


def test_a_log_that_was_rolled_back_is_refused(group: Cosigners) -> None:
    group.cosigned(LEAVES[:9])
    message = group.head(LEAVES[:5], witness=C)
    older = replace(message, old_size=9)
    with pytest.raises((MerkleError, ConflictError)):
        group.cosigners[B].witness(older, SECOND_US)


def test_a_witness_that_was_opened_again_remembers(group: Cosigners) -> None:
    group.cosigned(LEAVES[:3])
    group.cosigners[B].close()
    group.cosigners[B] = group.open(B)
    rewritten = [LEAVES[9], *LEAVES[1:11]]
    with pytest.raises(MerkleError):
        group.cosigners[B].witness(group.head(rewritten), SECOND_US)
    assert group.cosigned(LEAVES[:11]).cosignature is not None


def test_an_owner_that_forgot_what_was_cosigned_is_told_where_to_begin(group: Cosigners) -> None:
    group.cosigned(LEAVES[:3])
    group.cosigners[A].close()
    group.cosigners[A] = group.open(A)
    message = group.head(LEAVES[:7])
    assert message.old_size == 0
    answer = group.cosigners[B].witness(message, SECOND_US)
    assert (answer.size, answer.cosignature) == (3, None)
    assert group.cosigners[A].receive(answer)
    assert group.cosigned(LEAVES[:7]).cosignature is not None


@pytest.mark.parametrize("cosigned", [False, True])
def test_a_witness_that_speaks_of_a_longer_log_is_not_asked_before_ours_is_as_long(
    group: Cosigners, cosigned: bool
) -> None:
    """It cosigned the log of a twin, or it lies."""
    owner, answer = group.cosigners[A], group.cosigned(LEAVES[:3])
    owner.sign_head(log_of(LEAVES[:4]), 11 * SECOND_US)
    longer = replace(answer, size=6, cosignature=answer.cosignature if cosigned else None)
    assert not owner.receive(longer)
    assert owner.head_for(B, log_of(LEAVES[:4])) is None
    assert owner.head_for(C, log_of(LEAVES[:4])) is not None
    owner.sign_head(log_of(LEAVES[:7]), 12 * SECOND_US)
    assert owner.head_for(B, log_of(LEAVES[:7])) is not None


def test_a_head_that_its_owner_did_not_sign_is_refused(group: Cosigners) -> None:
    message = group.head(LEAVES[:3])
    longer = replace(message.checkpoint, size=4)
    for forged in (replace(message, checkpoint=longer), replace(message, owner=C)):
        with pytest.raises(CheckpointError):
            group.cosigners[B].witness(forged, SECOND_US)


def test_a_cosignature_of_something_else_is_refused(group: Cosigners) -> None:
    answer = group.cosigned(LEAVES[:3])
    group.cosigners[A].sign_head(log_of(LEAVES[:3]), 11 * SECOND_US)
    with pytest.raises(CheckpointError):
        group.cosigners[A].receive(replace(answer, witness=C))
    stranger = replace(answer, witness=NodeId("stranger"))
    assert not group.cosigners[A].receive(stranger)


def test_a_cosignature_that_comes_late_changes_nothing(group: Cosigners) -> None:
    answer = group.cosigned(LEAVES[:3])
    group.cosigners[A].sign_head(log_of(LEAVES[:7]), 11 * SECOND_US)
    assert not group.cosigners[A].receive(answer)
    note = parse_note((group.folder / A / "checkpoint").read_bytes())
    assert len(note.cosignatures) == 1
