"""Errors name the cause that a library hides."""

import errno
import struct
from pathlib import Path

import pytest

import tclearn
from tclearn.datasets.images.formats import read_header
from tclearn.loading.scenario import load

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("name", ["closed/mine.yaml", "open.yaml"])
def test_a_file_in_a_closed_folder_is_not_called_missing(tmp_path, monkeypatch, name):
    monkeypatch.chdir(tmp_path)
    Path("open.yaml").write_text("scenario: a\ndata: {source: closed/rows.npz}\n")
    stat = Path.stat

    def deny(path, **options):  # no mode closes a folder to root, who may run the tests
        if path.parent.name == "closed":
            raise PermissionError(errno.EACCES, "Permission denied")
        return stat(path, **options)

    monkeypatch.setattr(Path, "stat", deny)
    with pytest.raises(tclearn.ScenarioError, match="no permission"):
        load(name)


def test_a_picture_beyond_the_limit_of_pillow_gets_the_advice_to_cut_it(tmp_path):
    header = struct.pack("<2sIIIIiiHH", b"BM", 0, 0, 54, 40, 14_000, 14_000, 1, 24)
    (tmp_path / "slide.bmp").write_bytes(header + bytes(24))
    with pytest.raises(tclearn.DataError, match="tiles"):
        read_header(tmp_path / "slide.bmp")
