"""What a hospital keeps is the same on a disk and in memory."""

import errno
import os
from collections.abc import Callable
from pathlib import Path

import pytest

from tclearn import system
from tclearn.consensus.statements import Vote
from tclearn.crypto.digest import sha256
from tclearn.ledger.errors import BlobError, StoreError
from tclearn.ledger.storage import segments
from tclearn.ledger.storage.blobs import BlobStore
from tclearn.ledger.storage.segments import SIGN_STATE_FILE, WITNESS_STATE_FILE
from tclearn.ledger.storage.sign_state import ConflictError, SignState, WitnessState
from tclearn.ledger.storage.stores import Blobs, DiskLedger, LedgerStore, MemoryBlobs, MemoryLedger
from tests.support.systems import WINDOWS

A, B = sha256(b"a"), sha256(b"b")
Open = Callable[[], LedgerStore]


@pytest.fixture(params=["disk", "memory"])
def again(request: pytest.FixtureRequest, tmp_path: Path) -> Open:
    """Opens what one hospital keeps, as after a crash."""
    if request.param == "disk":
        return lambda: DiskLedger(tmp_path / "h1")
    kept = MemoryLedger()
    return lambda: kept


@pytest.fixture(params=["disk", "memory"])
def blobs(request: pytest.FixtureRequest, tmp_path: Path) -> Blobs:
    return BlobStore(tmp_path) if request.param == "disk" else MemoryBlobs()


def test_records_are_there_when_a_ledger_is_opened_again(again: Open) -> None:
    store = again()
    store.open()
    for payload in (b"first", b"second"):
        store.append(payload)
    assert list(store.payloads()) == [b"first", b"second"]
    store.close()
    with pytest.raises(StoreError, match="is closed"):
        store.append(b"third")
    store = again()
    store.open()
    store.append(b"third")
    assert list(store.payloads()) == [b"first", b"second", b"third"]
    assert store.cut_bytes == 0
    store.close()


def test_a_ledger_has_one_writer(again: Open) -> None:
    store = again()
    store.open()
    with pytest.raises(StoreError, match="another"):
        again().open()
    store.close()
    store.close()
    again().open()


def test_a_guard_remembers_what_was_signed(again: Open) -> None:
    def guard() -> SignState:
        return SignState(again().guard(SIGN_STATE_FILE))

    with guard() as state:
        assert state.release(1, "update", b"said", lambda: b"one") == b"one"
        assert state.release_statement(Vote(1, A), b"vote", lambda: b"two") == b"two"
        with pytest.raises(StoreError, match="another"):
            guard()
        assert state.release(1, "update", b"said", lambda: b"other") == b"one"
    with guard() as state:
        assert state.release(1, "update", b"said", lambda: b"other") == b"one"
        assert list(state.said(1)) == [(Vote(1, A), b"two")]
        with pytest.raises(ConflictError):
            state.release_statement(Vote(1, B), b"another vote", lambda: b"three")
        state.forget_before(2)
    with guard() as state:
        assert state.floor == 2
        assert list(state.said(1)) == []
    with pytest.raises(StoreError, match="closed"):
        state.release(3, "update", b"said", lambda: b"four")


def test_a_witness_remembers_the_heads_it_cosigned(again: Open) -> None:
    with WitnessState(again().guard(WITNESS_STATE_FILE)) as state:
        state.advance("log", 3, A)
        state.advance("log", 5, B)
    with WitnessState(again().guard(WITNESS_STATE_FILE)) as state:
        assert state.latest("log") == (5, B)
        with pytest.raises(ConflictError):
            state.advance("log", 4, A)


def test_a_blob_is_found_by_its_digest(blobs: Blobs) -> None:
    assert blobs.put(b"a") == A
    assert blobs.put(b"a") == A
    assert blobs.get(A) == b"a"
    with pytest.raises(BlobError):
        blobs.get(B)


def flushed_during(monkeypatch, act):
    """The inodes that are flushed, in order."""
    found = []
    with monkeypatch.context() as patch:
        for name in ("flush", "flush_data"):
            patch.setattr(
                system, name, lambda descriptor: found.append(os.fstat(descriptor).st_ino)
            )
        act()
    return found


def test_closing_flushes_the_records_and_then_the_checkpoints(tmp_path, monkeypatch):
    store = DiskLedger(tmp_path)
    store.open()
    flushed = flushed_during(monkeypatch, lambda: store.append(b"genesis"))
    assert flushed == [(tmp_path / "00000000.seg").stat().st_ino]

    def write():
        store.append(b"second")
        store.keep_head(1, b"one")
        store.mark_head(b"two")

    assert flushed_during(monkeypatch, write) == []
    assert (tmp_path / "checkpoint").read_bytes() == b"two"
    assert [each.read_bytes() for each in (tmp_path / "checkpoints").iterdir()] == [b"one"]
    folders = () if WINDOWS else (".", "checkpoints")
    names = "00000000.seg", "checkpoint", "checkpoints/00000001.note", *folders
    assert flushed_during(monkeypatch, store.close) == [(tmp_path / x).stat().st_ino for x in names]
    assert flushed_during(monkeypatch, store.close) == []


def test_a_full_segment_is_flushed_before_the_next_begins(tmp_path, monkeypatch):
    monkeypatch.setattr(segments, "SEGMENT_SIZE_MAX", 20)
    store = DiskLedger(tmp_path)
    store.open()
    store.append(b"first")
    flushed = flushed_during(monkeypatch, lambda: store.append(b"second"))
    assert flushed[0] == (tmp_path / "00000000.seg").stat().st_ino
    store.close()


@pytest.mark.parametrize("call", ["flush", "flush_data"])
def test_a_ledger_that_cannot_be_flushed_says_so_and_is_released(tmp_path, monkeypatch, call):
    def fail(_):
        raise OSError(errno.ENOSPC, "No space left")

    store = DiskLedger(tmp_path)
    store.open()
    store.append(b"first")
    store.mark_head(b"one")
    with monkeypatch.context() as patch:
        patch.setattr(system, call, fail)
        with pytest.raises(StoreError, match="No space left"):
            store.close()
    store.open()
    store.close()
