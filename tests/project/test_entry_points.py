"""The command and the Python functions share their work, and read a file once."""

from inspect import getmembers, isfunction
from pathlib import Path
from typing import get_type_hints

import pytest

import tclearn as api
from tclearn.config import source
from tclearn.config.parsing import document
from tclearn.config.source import read_python_source
from tests.support.program import one_object, tclearn
from tests.support.studies import RATES

pytestmark = pytest.mark.slow

MISFIT = "scenario: x\nhospitals: 900\n"


@pytest.mark.parametrize(
    ("command", "text", "said"),
    [
        ("show", "scenario: x\n", "scenario: x"),
        ("show", RATES, "study:"),
        ("run", RATES, "x.yaml is a study; run it with: tclearn study x.yaml"),
        ("run", "scenario: x\nround: 3\n", "x.yaml:2: round: unknown key"),
        ("study", "scenario: x\n", "x.yaml is a scenario"),
        ("data split", MISFIT, "x.yaml:2: hospitals"),
        ("data check", "scenario: x\n", "breast-cancer"),
        ("quorums", "scenario: x\n", "share a node"),
        ("explore --limit 1", "scenario: x\n", "guided run"),
        ("calibrate --runs 2", MISFIT, "hospitals"),
        ("unlearning", "scenario: x\n", "withdraw"),
        ("run", "scenario: x\nrounds: 1\nsignature: Ed25519\n", "no fork and no halt"),
        ("study --verbose --workers 1 --set replications=1", RATES, "in 2 runs"),
    ],
    ids=lambda value: value[:12],
)
def test_a_file_is_read_and_parsed_once(tmp_path, monkeypatch, command, text, said):
    parsed, parse = [], document.read_yaml
    monkeypatch.setattr(document, "read_yaml", lambda *args: parsed.append(args[0]) or parse(*args))
    read, load = [], source.read_yaml_text
    monkeypatch.setattr(source, "read_yaml_text", lambda *args: read.append(args[1]) or load(*args))
    (tmp_path / "x.yaml").write_text(text)
    done = tclearn(*command.split(), "x.yaml", cwd=tmp_path)
    assert said in done.stdout + done.stderr
    assert read == ["x.yaml"]
    assert [each for each in parsed if "\n" in each] == [text]  # an override is one line


def test_the_type_hints_of_the_public_functions_resolve():
    hints = {name: get_type_hints(function) for name, function in getmembers(api, isfunction)}
    assert hints["run"]["return"].__name__ == "RunResult"


def test_a_study_from_python_is_the_study_of_the_command(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    keys = read_python_source(RATES, "study").tree
    results = api.study(keys, settings={"replications": 3}, workers=1)
    assert results.path == Path("studies", keys["study"])
    assert "in 6 runs" in repr(results)
    assert [cell.replications for cell in results.facts.cells] == [3, 3]
    assert "<table" in results._repr_html_()
    again = api.study(RATES, results.path, settings={"replications": 3}, workers=1)
    assert again.summary == results.summary
    done = tclearn("study", results.path / "study.yaml", "--resume", "--json")
    assert one_object(done.stdout) == {**results.summary, "study_dir": str(results.path)}


def test_an_unexpected_end_of_file_is_not_taken_for_a_verdict(monkeypatch):
    def truncated(_):
        raise EOFError("marshal data too short")

    monkeypatch.setattr("tclearn.cli.commands.catalog.entries", truncated)
    with pytest.raises(RuntimeError, match="marshal data too short"):
        tclearn("list")
