"""The numbered directories in which work may be resumed."""

from tclearn.osutil.directories import list_numbered_paths


def test_a_dated_backup_is_not_among_the_numbered_directories(tmp_path):
    for name in "dose", "dose-2", "dose-2027", "dose-20270108":
        (tmp_path / name).mkdir()
    assert list_numbered_paths(tmp_path / "dose") == [tmp_path / "dose-2", tmp_path / "dose"]
    assert list_numbered_paths(tmp_path / "missing/a") == []
