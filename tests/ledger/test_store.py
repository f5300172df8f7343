"""Segments and blobs: what is written is there, what is torn is cut, what is wrong is named."""

import os
import subprocess
import sys
import textwrap
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

import tclearn.ledger.storage.segments
from tclearn import system
from tclearn.crypto.digest import sha256
from tclearn.crypto.encoding import encode
from tclearn.ledger.errors import BlobError, StoreError, Violation
from tclearn.ledger.format.record import (
    HEADER_SIZE,
    MAGIC,
    PAYLOAD_SIZE_MAX,
    check_payload,
    frame,
    read_header,
)
from tclearn.ledger.storage.blobs import BlobStore, named_digest
from tclearn.ledger.storage.durability import replace_file
from tclearn.ledger.storage.frames import skim_frames
from tclearn.ledger.storage.segments import (
    LedgerWriter,
    ReadError,
    StoredRecord,
    TornTail,
    checkpoint_path,
    list_own_files,
    read_records,
    segment_path,
)
from tests.support.campaign import tries
from tests.support.systems import WINDOWS, needs_modes

PAYLOADS = [encode(each) for each in (b"first", b"second" * 5, MAGIC + b"inside", "x")]


def write(directory: Path, payloads: list[bytes]) -> Path:
    with LedgerWriter(directory) as writer:
        for payload in payloads:
            writer.append(payload)
    return segment_path(directory, 0)


def payloads(directory: Path) -> list[bytes]:
    return [each.payload for each in read_records(directory) if isinstance(each, StoredRecord)]


@given(st.binary(min_size=1, max_size=300))
def test_a_frame_reads_back(payload: bytes) -> None:
    record = frame(payload)
    length, crc = read_header(record[:HEADER_SIZE])
    assert length == len(payload)
    check_payload(record[HEADER_SIZE:], crc)


@pytest.mark.parametrize("size", [0, PAYLOAD_SIZE_MAX + 1])
def test_a_payload_has_a_least_and_a_largest_size(size: int) -> None:
    with pytest.raises(Violation, match="BAD_LENGTH"):
        frame(bytes(size))


def test_what_was_appended_is_read_in_order(tmp_path: Path) -> None:
    write(tmp_path / "l", PAYLOADS)
    assert payloads(tmp_path / "l") == PAYLOADS


def test_a_ledger_is_carried_on_after_it_was_closed(tmp_path: Path) -> None:
    write(tmp_path / "l", PAYLOADS[:2])
    with LedgerWriter(tmp_path / "l") as writer:
        assert writer.record_count == 2
        writer.append(PAYLOADS[2])
    assert payloads(tmp_path / "l") == PAYLOADS[:3]


def test_segments_roll_and_are_read_as_one(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tclearn.ledger.storage.segments, "SEGMENT_SIZE_MAX", 100)
    many = [bytes([number]) * 40 for number in range(9)]
    write(tmp_path / "l", many)
    assert segment_path(tmp_path / "l", 4).exists()
    assert payloads(tmp_path / "l") == many
    with LedgerWriter(tmp_path / "l") as writer:
        writer.append(b"more")
    assert payloads(tmp_path / "l") == [*many, b"more"]


def test_a_missing_segment_is_an_error_and_a_file_of_others_is_none(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tclearn.ledger.storage.segments, "SEGMENT_SIZE_MAX", 100)
    write(tmp_path / "l", [bytes(60)] * 3)
    for name in ("notes.txt", ".DS_Store", "0.seg", "._00000000.seg", "00000001 (copy).seg"):
        (tmp_path / "l" / name).write_text("mine")
    assert payloads(tmp_path / "l") == [bytes(60)] * 3
    segment_path(tmp_path / "l", 1).unlink()
    with pytest.raises(ReadError, match="SEGMENT_GAP"):
        payloads(tmp_path / "l")


def test_a_cut_at_any_offset_is_a_torn_tail_and_whole_records_before_it_stay(
    tmp_path: Path,
) -> None:
    path = write(tmp_path / "l", PAYLOADS)
    whole = path.read_bytes()
    ends = [0]
    for payload in PAYLOADS:
        ends.append(ends[-1] + HEADER_SIZE + len(payload))
    for size in range(len(whole)):
        path.write_bytes(whole[:size])
        found = list(read_records(tmp_path / "l"))
        count = sum(end <= size for end in ends[1:])
        kept = [each.payload for each in found if isinstance(each, StoredRecord)]
        assert kept == PAYLOADS[:count]
        if size in ends:
            assert len(found) == count
        else:
            assert found[-1] == TornTail(path, ends[count], size - ends[count])


def test_opening_cuts_a_torn_tail_off_and_says_so(tmp_path: Path) -> None:
    path = write(tmp_path / "l", PAYLOADS[:2])
    whole = path.read_bytes()
    path.write_bytes(whole + frame(b"never finished")[:-3])
    with LedgerWriter(tmp_path / "l") as writer:
        assert writer.torn is not None
        assert writer.torn.offset == len(whole)
        writer.append(PAYLOADS[2])
    assert payloads(tmp_path / "l") == PAYLOADS[:3]


def test_no_changed_byte_is_taken_for_a_torn_tail_before_the_last_record(tmp_path: Path) -> None:
    """A damaged length must not make the writer cut off the intact records behind it."""
    path = write(tmp_path / "l", PAYLOADS)
    whole = path.read_bytes()
    last = len(whole) - HEADER_SIZE - len(PAYLOADS[-1])
    for offset in range(last):
        for bit in range(8):
            changed = bytearray(whole)
            changed[offset] ^= 1 << bit
            path.write_bytes(changed)
            with pytest.raises(ReadError):
                list(read_records(tmp_path / "l"))


def test_a_damaged_length_of_the_last_record_is_no_torn_tail(tmp_path: Path) -> None:
    path = write(tmp_path / "l", PAYLOADS[:1])
    whole = bytearray(path.read_bytes())
    whole[len(MAGIC)] ^= 0x40
    path.write_bytes(whole)
    with pytest.raises(ReadError, match="payload of 6 bytes"):
        list(read_records(tmp_path / "l"))
    with pytest.raises(ReadError):
        LedgerWriter(tmp_path / "l")
    assert path.read_bytes() == whole


def test_a_torn_record_in_an_earlier_segment_is_an_error(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(tclearn.ledger.storage.segments, "SEGMENT_SIZE_MAX", 100)
    path = write(tmp_path / "l", [bytes(60)] * 3)
    path.write_bytes(path.read_bytes()[:-1])
    with pytest.raises(ReadError, match="not the last"):
        list(read_records(tmp_path / "l"))


def test_there_is_one_writer(tmp_path: Path) -> None:
    with (
        LedgerWriter(tmp_path / "l"),
        pytest.raises(StoreError, match="another process writes"),
    ):
        LedgerWriter(tmp_path / "l")
    LedgerWriter(tmp_path / "l").close()


def test_a_closed_writer_says_so(tmp_path: Path) -> None:
    writer = LedgerWriter(tmp_path / "l")
    writer.close()
    with pytest.raises(StoreError, match="closed"):
        writer.append(b"late")


def test_a_directory_that_cannot_be_made_is_one_clear_error(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("in the way")
    with pytest.raises(StoreError, match="cannot write the ledger"):
        LedgerWriter(tmp_path / "file" / "l")


def test_a_failed_flush_closes_the_writer_and_loses_nothing_acknowledged(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    writer = LedgerWriter(tmp_path / "l")
    writer.append(PAYLOADS[0])

    def fail(_: int) -> None:
        raise OSError(28, "No space left on device")

    with monkeypatch.context() as broken:
        broken.setattr(system, "flush_data", fail)
        with pytest.raises(StoreError, match="No space left"):
            writer.append(PAYLOADS[1])
    with pytest.raises(StoreError, match="closed"):
        writer.append(PAYLOADS[1])
    with LedgerWriter(tmp_path / "l") as again:
        assert again.record_count in (1, 2)
    assert payloads(tmp_path / "l")[0] == PAYLOADS[0]


KILL_COUNT = tries(5, 50)


@pytest.mark.campaign
@pytest.mark.parametrize("attempt", range(KILL_COUNT))
def test_a_killed_writer_loses_no_acknowledged_record(tmp_path: Path, attempt: int) -> None:
    """kill -9 at a moment of chance; what was printed as written must be there."""
    program = textwrap.dedent(
        """
        import sys
        from pathlib import Path
        from tclearn.ledger.storage.segments import LedgerWriter
        writer = LedgerWriter(Path(sys.argv[1]))
        for number in range(10**6):
            writer.append(str(number).encode() * 100)
            print(number, flush=True)
        """
    )
    process = subprocess.Popen(
        [sys.executable, "-c", program, str(tmp_path / "l")], stdout=subprocess.PIPE, text=True
    )
    assert process.stdout is not None
    acknowledged = -1
    for line in process.stdout:
        acknowledged = int(line)
        if acknowledged >= 5 + 7 * attempt % 60:
            process.kill()
            break
    acknowledged = max([acknowledged, *(int(line) for line in process.stdout if line.strip())])
    process.stdout.close()
    process.wait()
    with LedgerWriter(tmp_path / "l") as writer:
        assert writer.record_count > acknowledged
    assert payloads(tmp_path / "l")[acknowledged] == str(acknowledged).encode() * 100


def test_a_blob_is_named_by_its_content_and_read_only(tmp_path: Path) -> None:
    store = BlobStore(tmp_path)
    name = store.put(b"weights")
    assert store.put(b"weights") == name == sha256(b"weights")
    assert store.get(name) == b"weights"
    assert store.path(name).stat().st_mode & 0o777 == (0o666 if WINDOWS else 0o444)
    assert [named_digest(path) for path in store.files()] == [name]


@pytest.mark.parametrize(("umask", "mode"), [(0o077, 0o600), (0o002, 0o664), (0o022, 0o644)])
@needs_modes
def test_files_are_as_open_as_the_umask_says(tmp_path: Path, umask: int, mode: int) -> None:
    before = os.umask(umask)
    try:
        replace_file(tmp_path / "note", b"one")
        name = BlobStore(tmp_path).put(b"two")
        with LedgerWriter(tmp_path / "ledger") as writer:
            writer.append(b"three")
    finally:
        os.umask(before)
    found = {
        path.name: path.stat().st_mode & 0o777 for path in tmp_path.rglob("*") if path.is_file()
    }
    assert found.pop(name.hex()) == mode & 0o444
    assert len(found) == 3
    assert set(found.values()) == {mode}


def test_a_changed_or_missing_blob_is_an_error_at_every_read(tmp_path: Path) -> None:
    store = BlobStore(tmp_path)
    name = store.put(b"weights")
    store.path(name).chmod(0o644)
    store.path(name).write_bytes(b"Weights")
    with pytest.raises(BlobError, match=f"expected content of digest {name.hex()}"):
        store.get(name)
    store.path(name).unlink()
    with pytest.raises(BlobError, match="cannot read the blob"):
        store.get(name)


def test_a_blob_store_that_cannot_be_written_is_one_clear_error(tmp_path: Path) -> None:
    (tmp_path / "sha256").write_text("in the way")
    with pytest.raises(StoreError, match="cannot write the blob"):
        BlobStore(tmp_path).put(b"weights")


def test_a_file_is_replaced_as_a_whole(tmp_path: Path) -> None:
    path = tmp_path / "run.json"
    replace_file(path, b"old")
    replace_file(path, b"new")
    assert path.read_bytes() == b"new"
    assert list(tmp_path.iterdir()) == [path]


def test_the_folder_of_checkpoints_is_not_listed_as_a_file_of_the_ledger(tmp_path):
    segment = segment_path(tmp_path, 0)
    segment.touch()
    checkpoint_path(tmp_path, 1).parent.mkdir()
    assert list_own_files(tmp_path) == [segment]


def test_skimming_refuses_a_damaged_last_record_and_a_missing_file(tmp_path):
    segment = write(tmp_path, PAYLOADS)
    count, last = skim_frames(segment)
    assert (count, last.payload) == (len(PAYLOADS), PAYLOADS[-1])
    segment.write_bytes(segment.read_bytes()[:-1] + b"y")
    with pytest.raises(Violation, match="CRC"):
        skim_frames(segment)
    segment.unlink()
    with pytest.raises(StoreError):
        skim_frames(segment)
