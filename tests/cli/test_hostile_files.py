"""Files that are made to hurt: each is one sentence or one finding, soon and in little memory.

These are forms that once cost minutes or gigabytes; limits on the form bound what a file costs.
"""

import os
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from tclearn.config.errors import ScenarioError
from tclearn.config.networks.delay_files import read_delays
from tclearn.config.networks.network_files import read_graph
from tclearn.ledger.audit import audit_run
from tclearn.ledger.format.checkpoint import format_note
from tclearn.ledger.storage.blobs import BLOB_SIZE_MAX
from tclearn.ledger.storage.segments import CHECKPOINTS_FOLDER
from tclearn.loading.scenario import parse
from tests.corpus.attacks import H1, H2, cosigned, head, put_blob
from tests.support.forge import Forge, model_bytes
from tests.support.limits import limited
from tests.support.program import tclearn
from tests.support.systems import needs_fifos, windows_lacks

COMMANDS: dict[str, tuple[str, ...]] = {
    "scenario": ("run", "PIPE.yaml"),
    "graph": ("show", "quickstart", "--set", "network.graph=PIPE.graphml"),
    "costs": ("run", "quickstart", "--set", "costs=PIPE.yaml"),
    "data": ("run", "quickstart", "--set", "data.source=PIPE.csv", "--set", "data.label=ill"),
    "study": ("study", "PIPE.yaml"),
    "network": ("quorums", "PIPE.json"),
    "organisations": ("quorums", "quickstart", "--organisations", "PIPE.json"),
    "summary": ("report", "RUN"),
    "anchor": ("audit", "RUN", "--anchor", "PIPE.json"),
    "evidence": ("evidence", "PIPE.cbor", "--genesis", "RUN/ledger/h1/00000000.seg"),
    "genesis": ("evidence", "PIPE.cbor", "--genesis", "PIPE.seg"),
}


@pytest.fixture(autouse=True)
def limits() -> Iterator[None]:
    with limited():
        yield


@pytest.fixture
def run(tmp_path: Path) -> Path:
    forge = Forge(count=2, round_count=1)
    return forge.write(tmp_path / "RUN", forge.blocks())


@pytest.mark.parametrize("name", COMMANDS)
@needs_fifos
def test_a_pipe_in_the_place_of_a_file_is_refused_and_not_waited_for(
    run: Path, monkeypatch: pytest.MonkeyPatch, name: str
) -> None:
    monkeypatch.chdir(run.parent)
    for word in COMMANDS[name]:
        if "PIPE" in word:
            os.mkfifo(word.rpartition("=")[2])
    os.mkfifo(run / "run.json")
    done = tclearn(*COMMANDS[name])
    assert (done.returncode, done.stdout) == (2, "")
    assert done.stderr.count("\n") == 1
    assert "Traceback" not in done.stderr


@windows_lacks("a truncate that leaves a hole; it would fill the disk")
def test_a_model_that_claims_four_tebibytes_is_not_read(run: Path) -> None:
    path = put_blob(run, model_bytes(0))
    os.truncate(path, 2**42)
    (finding,) = audit_run(run).findings
    assert (finding.code, finding.file) == ("BLOB_UNREADABLE", str(path.relative_to(run)))
    assert f"more than {BLOB_SIZE_MAX} bytes" in finding.found


def test_a_checkpoint_under_a_thousand_names_is_judged_once(run: Path) -> None:
    forge = Forge(count=2, round_count=1)
    folder = run / "ledger" / "h1" / CHECKPOINTS_FOLDER
    folder.mkdir()
    sound = folder / "00000003.note"
    sound.write_bytes(format_note(cosigned(forge, head(forge.blocks()), [H1, H2])))
    for number in range(4, 1004):
        (folder / f"{number:08d}.note").hardlink_to(sound)
    report = audit_run(run)
    assert report.counters.cosignatures == 2
    assert {finding.code for finding in report.findings} == {"CHECKPOINT_MALFORMED"}


def _graphml(inside: str) -> str:
    return f"<graphml><graph edgedefault='undirected'>{inside}</graph></graphml>"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "content", "message"),
    [
        ("a.graphml", _graphml("<node id='a'/>" * 400_000), "expected at most 400000 tags"),
        ("a.gml", f"graph [{'a 1 ' * 500_000}]", "expected at most 1000000 words"),
        ("a.txt", "1\n" * 100_001, "expected 1 to 100000 delays, found more"),
        ("a.txt", " " * (4 * 2**20 + 1), "expected at most 4194304 bytes"),
    ],
)
def test_a_network_file_of_too_many_parts_is_refused_before_it_is_parsed(
    tmp_path: Path, name: str, content: str, message: str
) -> None:
    path = tmp_path / name
    path.write_text(content)
    read: Callable[[Path], object] = (
        read_delays if path.suffix == ".txt" else lambda path: read_graph(path, ["a"])
    )
    with pytest.raises(ScenarioError, match=message):
        read(path)


def test_a_yaml_file_of_too_many_values_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tclearn.config.parsing.yaml_loader.VALUES_MAX", 100)
    with pytest.raises(ScenarioError, match=r"x:100: expected at most 100 values, found more"):
        parse("a:\n" + "- 1\n" * 2000, "x")
