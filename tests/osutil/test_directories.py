"""The numbered directories of results."""

import pytest

from tclearn.ledger.errors import StoreError
from tclearn.osutil.directories import check_no_gap_before, list_numbered_paths


def test_a_directory_beyond_a_gap_is_found_but_not_resumed(tmp_path):
    for name in "a.b", "a.b-2", "a.b-2027", "a.b-20270108", "a.b-7-hospitals", "axb-3", "a.b-1":
        (tmp_path / name).mkdir()
    (tmp_path / "a.b-5").touch()
    default = tmp_path / "a.b"
    second, first, copy = list_numbered_paths(default)
    assert (copy.name, second.name, first) == ("a.b-2027", "a.b-2", default)
    check_no_gap_before(second, default)
    with pytest.raises(StoreError):
        check_no_gap_before(copy, default)
    assert list_numbered_paths(tmp_path / "missing/a") == []
