"""The caches of the ledger give the results of the plain code, also for forged input."""

from base64 import b64decode
from dataclasses import replace
from itertools import chain, product
from pathlib import Path

import pytest

from tclearn.crypto import encoding
from tclearn.crypto.decode_cache import DecodeCache
from tclearn.crypto.digest import hold_file, sha256
from tclearn.crypto.encoding import DEPTH_MAX, Encoded, decode, encode
from tclearn.crypto.errors import EncodingError, MerkleError
from tclearn.crypto.identity_cache import cache_by_identity
from tclearn.crypto.merkle import merkle_root
from tclearn.crypto.merkle_log import MerkleLog
from tclearn.ledger.audit import audit_run
from tclearn.ledger.errors import BlobError, Violation
from tclearn.ledger.format.block import Block, core_hash
from tclearn.ledger.format.note_fields import CheckpointError, format_base64, parse_base64
from tclearn.ledger.seal_verification import build_seal_context, check_seal, find_seal_violation
from tclearn.ledger.storage import recent_blobs
from tclearn.ledger.storage.recent_blobs import RecentBlobs, RecentFiles
from tclearn.ledger.storage.stores import MemoryBlobs
from tests.support.forge import Forge, start
from tests.support.merkle import consistency_proof

ENTRY = {"node": "h1", "signature": bytes(range(100)), "scores": [[1], [2]]}


def outcome(data: bytes, known: DecodeCache | None) -> object:
    try:
        return repr(decode(data, known=known))
    except EncodingError as error:
        return type(error), str(error)


def test_a_function_runs_once_per_object_and_again_for_an_equal_one():
    calls = []
    remembering = cache_by_identity(2)(lambda said: calls.append(said) or repr(said))
    one, true, other = (1,), (True,), (2,)
    assert [remembering(each) for each in (one, true, one)] == ["(1,)", "(True,)", "(1,)"]
    assert len(calls) == 2
    assert [remembering(each) for each in (other, one)] == ["(2,)", "(1,)"]
    assert len(calls) == 4  # the limit


def test_an_encoded_part_is_written_as_its_value():
    assert encode({"all": [Encoded(encode(ENTRY)), 1]}) == encode({"all": [ENTRY, 1]})


def test_a_known_item_is_shared_and_no_changed_byte_is_overlooked():
    known, data = DecodeCache(), encode([ENTRY, ENTRY])
    first, second = decode(data, known=known)
    assert first is second
    for at in range(len(data)):
        for forged in (data[:at], data[:at] + bytes([data[at] ^ 1]) + data[at + 1 :]):
            decode(data, known=known)
            assert outcome(forged, known) == outcome(forged, None)


def test_a_known_item_counts_towards_the_limits(monkeypatch: pytest.MonkeyPatch):
    known = DecodeCache()
    decode(encode([ENTRY]), known=known)
    too_deep = b"\x81" * (DEPTH_MAX - 2) + encode(ENTRY)
    assert outcome(too_deep, known) == outcome(too_deep, None)
    assert "nested" in str(outcome(too_deep, None))
    monkeypatch.setattr(encoding, "CONTAINERS_MAX", 12)
    too_many = encode([ENTRY] * 3)
    assert outcome(too_many, known) == outcome(too_many, None)
    assert "at most 12" in str(outcome(too_many, None))


def test_a_log_with_inner_nodes_has_the_roots_and_proofs_of_the_definition():
    log, leaves = MerkleLog(), [sha256(bytes([number])) for number in range(35)]
    for size, leaf in enumerate(leaves):
        assert log.root() == merkle_root(leaves[:size])
        log.append(leaf)
    for size2 in range(1, len(leaves) + 1):
        for size1 in range(1, size2 + 1):
            assert log.consistency_proof(size1, size2) == consistency_proof(leaves[:size2], size1)
    for sizes in ((0, 3), (4, 3), (3, 36)):
        with pytest.raises(MerkleError):
            log.consistency_proof(*sizes)


def test_base64_is_read_exactly_in_the_form_that_is_written():
    for text in map("".join, chain.from_iterable(product("AB=", repeat=n) for n in range(1, 9))):
        try:
            data = b64decode(text)
        except ValueError:
            data = b""
        try:
            found = parse_base64(text, "bytes")
        except CheckpointError:
            found = None
        assert found == (data if format_base64(data) == text else None)


def test_recent_files_are_stored_and_limited_and_can_be_forgotten(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(recent_blobs, "RECENT_SIZE_MAX", 10)
    store, recent = MemoryBlobs(), RecentFiles()
    one, other = RecentBlobs(store, recent), RecentBlobs(store, recent)
    contents = [b"abcd", b"abce", b"abcf", b"abcd"]
    assert [one.put(each) for each in contents] == [sha256(each) for each in contents]
    assert list(recent.names) == [b"abcf", b"abcd"]
    for content in contents:
        assert other.get(sha256(content)) == store.get(sha256(content)) == content
    other.forget(sha256(b"abcd"))
    with pytest.raises(BlobError):
        one.get(sha256(b"abcd"))
    assert store.get(one.put(b"abcd")) == b"abcd"


def test_a_large_model_stays_in_memory_while_the_updates_of_its_round_are_stored(monkeypatch):
    monkeypatch.setattr(recent_blobs, "RECENT_SIZE_MAX", 10)
    store, recent = MemoryBlobs(), RecentFiles()
    model, update = bytes(2**16), hold_file(b"u" * 2**16)
    for content in (model, update.content):
        assert store.get(RecentBlobs(store, recent).put(content)) == content
    assert list(recent.contents.values()) == [model]


def forgeries(blocks: list[Block]) -> dict[str, Block]:
    """Block 2 with signatures that verify elsewhere in the same ledger."""
    earlier, (core, seal) = blocks[1].seal, (blocks[2].core, blocks[2].seal)
    first, *others = seal.verdicts
    changed = replace(first, scores=(("global", 7),))
    borrowed = replace(seal.votes[0], signature=seal.votes[1].signature)
    return {
        "votes of another block": Block(core, replace(seal, votes=earlier.votes)),
        "vote of another node": Block(core, replace(seal, votes=(borrowed, *seal.votes[1:]))),
        "other scores": Block(core, replace(seal, verdicts=(changed, *others))),
    }


@pytest.mark.parametrize("name", ["votes of another block", "vote of another node", "other scores"])
def test_a_signature_that_verified_in_one_replica_covers_no_forgery_in_the_next(
    name: str, tmp_path: Path
):
    forge = Forge()
    blocks = forge.blocks()
    forge.write(tmp_path, blocks, ("h1", "h3", "h4"))
    forge.write_replica(tmp_path, "h2", [*blocks[:2], forgeries(blocks)[name], *blocks[3:]])
    code = "BAD_VERDICT_SIGNATURE" if name == "other scores" else "BAD_VOTE_SIGNATURE"
    found = {(each.node, each.height, each.code) for each in audit_run(tmp_path).findings}
    assert found == {("h2", 2, code)}


def test_a_hospital_refuses_the_seals_that_break_a_rule_of_the_audit():
    genesis, block, *_ = Forge().blocks()
    state, seal = start(genesis), block.seal
    context = core_hash(block.core), build_seal_context(state, "h1"), state.leader
    unreasoned = replace(seal.verdicts[0], reason="none")
    codes = []
    for changes in (
        {},
        {"proposal": None},
        {"attestations": ()},
        {"verdicts": (unreasoned, *seal.verdicts[1:])},
        {"verdicts": seal.verdicts[:1]},
        {"votes": seal.votes[:1]},
    ):
        changed = Block(block.core, replace(seal, **changes))
        audited = [each for each in check_seal(changed, *context) if isinstance(each, Violation)]
        found = find_seal_violation(changed, *context)
        codes.append(found and found.code)
        assert codes[-1] == (audited[0].code if audited else None)
    assert len(set(codes)) == 6
