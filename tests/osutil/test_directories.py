"""The numbered directories in which work may be resumed."""

from tclearn.osutil.directories import list_numbered_paths


def test_a_gap_in_the_numbers_hides_no_directory(tmp_path):
    for name in "a.b", "a.b-3", "a.b-10", "a.b-3.csv", "a.b-x", "axb-2":
        (tmp_path / name).mkdir()
    assert [path.name for path in list_numbered_paths(tmp_path / "a.b")] == [
        "a.b-10",
        "a.b-3",
        "a.b",
    ]
    assert list_numbered_paths(tmp_path / "missing/a") == []
