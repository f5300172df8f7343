"""Archives from strangers: each is unpacked as it was packed, or refused with its reason."""

import io
import random
import shutil
import tarfile
import tempfile
from compression import zstd
from contextlib import suppress

import pytest

from tclearn import system
from tclearn.ledger.errors import StoreError
from tclearn.osutil import archive
from tclearn.osutil.unpacked import Unpacked
from tests.support.campaign import CAMPAIGN
from tests.support.systems import windows_lacks


def member(name, kind=tarfile.REGTYPE, content=b"", **fields):
    header = tarfile.TarInfo(name)
    header.type, header.size = kind, len(content)
    for key, value in fields.items():
        setattr(header, key, value)
    return header.tobuf() + content + bytes(-len(content) % 512)


def packed(*members, window_log=0):
    """An archive that does not state its size."""
    key = zstd.CompressionParameter
    stream = zstd.ZstdCompressor(options={key.checksum_flag: True, key.window_log: window_log})
    return stream.compress(b"".join(members) + bytes(1024)) + stream.flush()


@pytest.fixture
def unpack(tmp_path, monkeypatch):
    """Returns the files of an archive; nothing may be left, inside or outside."""
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    file = tmp_path / "a.tar.zst"

    def files(content):
        file.write_bytes(content)
        try:
            with Unpacked() as unpacked:
                folder = unpacked.open(file)
                paths = (path for path in folder.rglob("*") if path.is_file())
                return {path.relative_to(folder).as_posix(): path.read_bytes() for path in paths}
        finally:
            assert list(tmp_path.iterdir()) == [file]

    return files


LONG = f"inputs/{'é' * 100}.py"
SOUND = member("run/run.json", content=b"{}"), member(f"run/{LONG}", content=b"pass")
REFUSED = {
    "parent": (packed(member("../../outside")), "leads out of it"),
    "parent inside": (packed(member("run/../x")), "leads out of it"),
    "absolute": (packed(member("/dev/null/outside")), "leads out of it"),
    "symbolic link": (packed(member("a", tarfile.SYMTYPE, linkname="..")), "a link"),
    "hard link": (packed(member("a"), member("b", tarfile.LNKTYPE, linkname="a")), "a link"),
    "pipe": (packed(member("a", tarfile.FIFOTYPE)), "a special file"),
    "sparse": (packed(member("a", pax_headers={"GNU.sparse.map": "0,1"})), "a special file"),
    "file twice": (packed(member("a"), member("./a")), "a path twice"),
    "folder twice": (packed(*[member("a", tarfile.DIRTYPE)] * 2), "a path twice"),
    "file as folder": (packed(member("a"), member("a/b/c")), "a path twice"),
    "folder as file": (packed(member("a/b"), member("a")), "a path twice"),
    "long path": (packed(member(f"{'a' * 200}/" * 3)), "a path of over 512 bytes"),
    "deep path": (packed(member("a/" * 32 + "a")), "or 32 levels"),
    "long padding": (packed(member("a"), bytes(2**20)), "after its last member"),
    "long header": (packed(member("a", pax_headers={"comment": "a" * 20_000})), "a header of"),
    "large file": (packed(member("a", size=10**9)), "1,000 times its own size"),
    "short file": (packed(member("a", size=10**4)), "is damaged, or was not made"),
    "hidden member": (packed(member("a"), bytes(512), member("b")), "after its last member"),
    "second frame": (packed(*SOUND) * 2, "data after its end"),
    "checksum": (packed(*SOUND)[:-4] + bytes(4), "is damaged"),
    "large window": (packed(*SOUND, window_log=archive.WINDOW_LOG + 1), "too much memory"),
    "no tar": (packed(b"age,sex\n" * 100), "not made by tclearn pack"),
    "no zstd": (b"PK\3\4" + bytes(100), "not made by tclearn pack"),
}


@pytest.mark.parametrize("case", REFUSED)
def test_a_bad_archive_is_refused_with_its_reason(case, unpack):
    content, reason = REFUSED[case]
    with pytest.raises(StoreError, match=rf"a\.tar\.zst .*{reason}"):
        unpack(content)


NOT_ON_WINDOWS = [r"..\..\outside", "C:outside", "a:stream", "aux/a", "NUL.txt", ".. /a", "a."]


@pytest.mark.parametrize("name", NOT_ON_WINDOWS)
def test_windows_refuses_backslashes_drives_and_devices(name, unpack, monkeypatch):
    monkeypatch.setattr(system, "_WINDOWS", True)
    with pytest.raises(StoreError, match="a path that this system cannot hold"):
        unpack(packed(member(f"run/{name}")))


@windows_lacks("these names")
def test_other_systems_open_an_archive_with_such_names(unpack):
    assert unpack(packed(*map(member, NOT_ON_WINDOWS))).keys() == set(NOT_ON_WINDOWS)


def test_the_folders_above_a_run_are_skipped_as_tar_stores_them(unpack):
    assert unpack(packed(*SOUND)) == {"run.json": b"{}", LONG: b"pass"}
    typed = member("./", tarfile.DIRTYPE), member("./runs/a/ledger/h1/0.seg")
    assert unpack(packed(*typed)) == {"ledger/h1/0.seg": b""}


def test_an_archive_that_is_cut_anywhere_says_so(unpack):
    whole = packed(*SOUND)
    for size in (*range(12), len(whole) // 2, *range(len(whole) - 6, len(whole))):
        with pytest.raises(StoreError, match=f"is cut off after {size} bytes"):
            unpack(whole[:size])


@pytest.mark.campaign
def test_changed_headers_with_right_checksums_cause_no_other_error(unpack):
    rng = random.Random(0)
    for _ in range(2000 if CAMPAIGN else 50):
        tar = bytearray(b"".join(SOUND))
        start = rng.choice([0, 1024, 1536, 2048])
        for place in rng.sample([*range(12), *range(124, 136), 156], 2):
            tar[start + place] = rng.choice(b"\0\x80\xff/.-0157 =xgLS")
        if start != 1536:  # the records of a pax header
            tar[start + 148 : start + 156] = b" " * 8
            tar[start + 148 : start + 155] = b"%06o\0" % sum(tar[start : start + 512])
        with suppress(StoreError):
            assert sum(map(len, unpack(packed(tar)).values())) < len(tar)


def test_folders_that_paths_only_imply_count_towards_the_limit(unpack, monkeypatch):
    monkeypatch.setattr(archive, "ENTRIES_MAX", 3)
    assert unpack(packed(member("a/b/c"))) == {"c": b""}
    with pytest.raises(StoreError, match="more than 3 files and folders"):
        unpack(packed(member("a/b/c/d")))


def test_an_archive_that_cannot_fit_the_disk_is_refused_by_its_stated_size(unpack, monkeypatch):
    usage = shutil.disk_usage(".")._replace(free=5000)
    monkeypatch.setattr(shutil, "disk_usage", lambda _: usage)
    whole = zstd.compress(member("a", content=random.Random(0).randbytes(10**4)))
    with pytest.raises(StoreError, match=r"needs 10\.8 kB .* TMPDIR"):
        unpack(whole[:1000])


def test_bytes_that_repeat_megabytes_later_are_stored_once_and_tar_reads_them(tmp_path):
    content, file = random.Random(0).randbytes(9 * 10**6), io.BytesIO()
    for name in "ab":
        (tmp_path / name).write_bytes(content)
    archive.write_archive(tmp_path, file, lambda *_: None)
    assert file.tell() < 1.01 * len(content)
    with tarfile.open(fileobj=io.BytesIO(zstd.decompress(file.getvalue()))) as tar:
        assert tar.getnames() == ["run", "run/a", "run/b"]
        assert tar.extractfile("run/b").read() == content


@pytest.mark.parametrize("later", [b"", b"longer"])
def test_a_file_that_changes_meanwhile_is_noticed(later, tmp_path):
    (tmp_path / "a").write_bytes(b"text")
    with pytest.raises(StoreError, match="is being written"):
        archive.write_archive(
            tmp_path, io.BytesIO(), lambda *_: (tmp_path / "a").write_bytes(later)
        )


def test_a_changed_byte_in_a_file_that_does_not_compress_is_noticed(unpack, tmp_path_factory):
    folder, file = tmp_path_factory.mktemp("run"), io.BytesIO()
    (folder / "a").write_bytes(random.Random(0).randbytes(10**4))
    archive.write_archive(folder, file, lambda *_: None)
    changed = bytearray(file.getvalue())
    changed[5000] ^= 1
    with pytest.raises(StoreError, match="checksum"):
        unpack(changed)
