"""The picture of a trust graph says which splitting set it marks."""

import pytest

from tests.support.program import tclearn

pytestmark = pytest.mark.slow

FOLLOWER = """
quorum_sets:
  v1, v2, v3, v4: {threshold: 3, validators: [v1, v2, v3, v4]}
  v5: {threshold: 1, validators: [v4]}
"""


def test_two_nodes_are_not_called_a_smallest_splitting_set_where_one_suffices(tmp_path):
    (tmp_path / "x.yaml").write_text(FOLLOWER)
    tclearn("quorums", "x.yaml", "--html", "x.html", cwd=tmp_path)
    page = (tmp_path / "x.html").read_text("utf-8")
    assert "One node can fork the network" in page
    assert "in a smallest splitting set of the core" in page
