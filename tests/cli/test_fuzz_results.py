"""Fuzzing of what a run or a study says of itself: each command reads it, or says what is wrong.

One file of a directory is changed: values of another type, too many, too few, other names, or text
in pieces. What is made of it is a page, a comparison, tables or one sentence, within the limits of
`tests.support.limits`; never a traceback.
See `tests.ledger.test_fuzz_formats` for the environment variables.
"""

import json
import shutil
from pathlib import Path

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from tests.support.fuzzing import edited, fuzzed, patched
from tests.support.limits import limited
from tests.support.program import called
from tests.support.recorded import recorded
from tests.support.reporting import make_study, quantile_results, threshold_results

pytestmark = pytest.mark.slow

FUZZED = settings(
    parent=fuzzed(10),
    suppress_health_check=[HealthCheck.function_scoped_fixture, HealthCheck.too_slow],
)
PIECES = st.sampled_from(
    [b"", b",", b"\n", b'"', b"nan", b"-1", b"1e999", b"9" * 30, b"\xff", b"\0", b"\x1b[2J", b"{}"]
)


@pytest.fixture(scope="module")
def run(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return recorded(tmp_path_factory.mktemp("one"), "rounds=2", "faults=[]")


def changed(data: st.DataObject, content: bytes) -> bytes:
    """The content of a file, changed in its structure if it is JSON, and in its bytes else."""
    lines = content.splitlines(keepends=True)
    try:
        value = json.loads(content)
    except ValueError:
        at = data.draw(st.integers(0, len(lines) - 1))
        lines[at] = data.draw(patched(lines[at], PIECES))
        return b"".join(lines)
    return json.dumps(data.draw(edited(value)), default=repr).encode()


def answered(*words: str | Path) -> None:
    """A command does its work or refuses in a sentence; other statuses are verdicts."""
    with limited():
        status, printed, said = called(*words)
    assert status in (0, 1, 2, 3), said
    assert "Traceback" not in said
    assert "\x1b" not in printed + said
    if status == 2:
        assert said.startswith("tclearn: ")
        assert len(said) < 2000


@pytest.mark.campaign
@FUZZED
@given(st.data())
def test_a_run_that_says_anything_is_shown_or_refused(
    run: Path, tmp_path: Path, data: st.DataObject
) -> None:
    copy = tmp_path / "run"
    shutil.rmtree(copy, ignore_errors=True)
    shutil.copytree(run, copy)
    files = [copy / name for name in ("run.json", "scenario.yaml", "trace.jsonl")]
    file = data.draw(st.sampled_from([*files, *sorted((copy / "metrics").iterdir())]))
    file.write_bytes(changed(data, file.read_bytes()))
    page = tmp_path / "page.html"
    page.unlink(missing_ok=True)
    answered("report", copy, "--out", page)
    answered("compare", run, copy)
    answered("audit", copy)
    answered("ledger", "log", copy)


@pytest.mark.campaign
@FUZZED
@given(st.data())
def test_a_study_that_says_anything_is_shown_or_refused(
    tmp_path: Path, data: st.DataObject
) -> None:
    shutil.rmtree(tmp_path / "study", ignore_errors=True)
    made = data.draw(st.sampled_from([threshold_results, quantile_results]))
    study = make_study(tmp_path, made("scp"))
    file = study / data.draw(st.sampled_from(["results.json", "results.json", "study.json"]))
    file.write_bytes(changed(data, file.read_bytes()))
    page = tmp_path / "page.html"
    page.unlink(missing_ok=True)
    answered("report", study, "--out", page)
