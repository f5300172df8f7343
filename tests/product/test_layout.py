"""Five packages in layers, with faces, in small modules."""

import subprocess
import sys
from pathlib import Path

from benchmarks.faces import behind_faces
from benchmarks.house import HARD, measured
from benchmarks.paths import followed
from tests.conftest import APART
from tests.places import ROOT


def test_the_house_is_within_its_limits() -> None:
    """Lengths, names and the number of runtimes: `python -m benchmarks.house` prints them."""
    assert measured().faults(HARD) == []


def test_nothing_reaches_behind_the_face_of_a_package() -> None:
    """What others import of a package stands in the `__all__` of its `__init__`."""
    assert list(behind_faces()) == []


def test_the_layers_are_kept(tmp_path: Path) -> None:
    program = Path(sys.executable).with_name("lint-imports")
    done = subprocess.run(
        [program, "--config", ROOT / "pyproject.toml", "--cache-dir", tmp_path],
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout


def test_what_runs_apart_from_its_file_is_there() -> None:
    for each in APART:
        file, _, name = each.partition("::")
        assert f"\ndef {name}(" in (ROOT / file).read_text("utf-8"), each


def test_the_way_of_a_vote_is_followed_from_node_to_node_and_stays_short() -> None:
    way = followed().vote
    calls = [code.co_qualname for event in way for code in event]
    assert (calls[0], calls[-1]) == ("NodeDriver.carry_out", "MajorityNode.step")
    assert len(way) == 4  # it waits for its signature, for the network and for its verification
    assert len(calls) <= 22
