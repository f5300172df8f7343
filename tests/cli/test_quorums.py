"""`tclearn quorums` as a person and as a program see it."""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest
from typer.testing import CliRunner

from tclearn.analysis.quorums.errors import TrustError
from tclearn.cli.app import app
from tclearn.studies.definition.plan import plan
from tests.support.program import called, one_object, tclearn
from tests.support.study_files import load


def nodes(folder: Path, *, split: bool = False) -> Path:
    """Four hospitals of two towns; two quorums without a common node if ``split``."""
    names = ["Ahus", "Bergen", "Cork", "Derry"]
    entries = []
    for number, name in enumerate(names):
        trusted = names[:2] if number < 2 else names[2:]
        quorum_set = {"threshold": 2, "validators": trusted if split else names}
        if not split:
            quorum_set["threshold"] = 3
        country = "Norway" if number < 2 else "Ireland"
        entries.append(
            {"publicKey": name, "quorumSet": quorum_set, "geoData": {"countryName": country}}
        )
    path = folder / "nodes.json"
    path.write_text(json.dumps(entries), "utf-8")
    return path


def test_a_person_reads_who_can_halt_and_who_can_split(tmp_path: Path) -> None:
    done = tclearn("quorums", nodes(tmp_path), cwd=tmp_path)
    assert done.returncode == 0, done.stderr
    assert "Every two quorums share a node." in done.stdout
    assert "2 of these 4 (50 %) can halt the rest by failing together, no fewer" in done.stdout
    assert "2 of these 4 (50 %) can fork the network by lying together, no fewer" in done.stdout
    assert "Minimal quorums: 4, of 3 each" in done.stdout


def test_a_program_reads_one_object(tmp_path: Path) -> None:
    done = tclearn("quorums", nodes(tmp_path), "--json", "--merge-by", "country", cwd=tmp_path)
    found = one_object(done.stdout)
    assert done.returncode == 0
    assert found["intersection"] is True
    assert found["smallest"]["blocking"] == {
        "nodes": ["Ahus", "Bergen"],
        "lower": 2,
        "upper": 2,
        "proved": True,
    }
    assert found["minimal"]["quorums"]["count"] == 4
    assert found["merged"]["blocking"]["orbits"] == [
        [{"take": 1, "of": ["Ireland", "Norway"]}],
    ]


def test_two_disjoint_quorums_are_shown_and_fail(tmp_path: Path) -> None:
    done = tclearn("quorums", nodes(tmp_path, split=True), cwd=tmp_path)
    assert done.returncode == 1
    assert done.stdout.count("Two quorums are disjoint") == 1
    assert "happened" not in done.stdout
    assert "  Ahus, Bergen\n  Cork, Derry\n" in done.stdout


def test_failed_nodes_are_left_out(tmp_path: Path) -> None:
    path = nodes(tmp_path)
    done = tclearn("quorums", path, "--without", "Cork", "--json", cwd=tmp_path)
    assert done.returncode == 0
    assert one_object(done.stdout)["smallest"]["blocking"]["upper"] == 1
    done = tclearn("quorums", path, "--without", "Cork,Derry", cwd=tmp_path)
    assert done.returncode == 1
    assert "There is no quorum" in done.stdout


@pytest.mark.slow
@pytest.mark.parametrize(
    ("words", "status", "answer"),
    [
        (["--only", "intersection"], 0, "Every two quorums share a node."),
        (["--only", "halt"], 0, "2 of these 4 (50 %) can halt the rest by failing together"),
        (["--only", "split"], 0, "2 of these 4 (50 %) can fork the network by lying together"),
        (["--only", "quorum"], 0, "The smallest quorum has 3 nodes, 75 % of the core"),
        (["--only", "halt", "--without", "Cork,Derry"], 1, "There is no quorum"),
        (["--only", "intersection", "--limit", "1 us"], 3, "was not decided within the time limit"),
        (["--only", "halt", "--merge-by", "country"], 2, ""),
    ],
)
def test_one_question_is_answered_alone(
    tmp_path: Path, words: list[str], status: int, answer: str
) -> None:
    done = CliRunner().invoke(app, ["quorums", str(nodes(tmp_path)), *words])
    if status == 2:
        assert isinstance(done.exception, TrustError)
        return
    assert done.exit_code == status
    assert answer in done.stdout
    assert len(done.stdout.splitlines()) == 1
    asked = CliRunner().invoke(app, ["quorums", str(nodes(tmp_path)), *words, "--json"])
    assert json.loads(asked.stdout)["complete"] is (status != 3)


def test_a_scenario_is_analysed_by_its_name(tmp_path: Path) -> None:
    done = tclearn("quorums", "quickstart", "--json", cwd=tmp_path)
    assert done.returncode == 0
    assert one_object(done.stdout)["smallest"]["splitting"]["upper"] == 3


def test_the_picture_holds_all_it_needs(tmp_path: Path) -> None:
    status, _, said = called("quorums", nodes(tmp_path), "--html", tmp_path / "picture.html")
    assert status == 0, said
    text = (tmp_path / "picture.html").read_text("utf-8")
    assert "Bergen" in text
    assert "country: Norway" in text


def test_at_the_limit_the_answers_are_partial(tmp_path: Path) -> None:
    done = tclearn("quorums", nodes(tmp_path), "--limit", "1 us", cwd=tmp_path)
    assert done.returncode == 3, done.stderr
    assert "Quorum intersection was not decided within the time limit." in done.stdout
    assert "The time limit was reached" in done.stdout


def test_partial_answers_come_with_the_command_that_installs_a_solver(tmp_path, monkeypatch):
    monkeypatch.setattr("tclearn.consensus.quorums.analysis.engine.find_spec", lambda _: None)
    done = tclearn("quorums", nodes(tmp_path), "--limit", "1 us", cwd=tmp_path)
    assert re.search(r"pysat: .* -m pip install .*python-sat", " ".join(done.stdout.split()))


@pytest.mark.parametrize(
    ("words", "message"),
    [
        (["none.json"], "none.json: cannot be read: No such file"),
        (["quickstrat"], "quickstrat: no such scenario; did you mean 'quickstart'"),
        (["quickstart", "--limit", "soon"], "--limit: "),
        (
            ["quickstart", "--merge-by", "planet"],
            "expected an attribute to merge by, found 'planet'",
        ),
        (
            ["quickstart", "--without", "nobody"],
            "expected one of its nodes or groups, found 'nobody'",
        ),
        (["suggest"], "expected either FILE or --organisations"),
        (["suggest", "--organisations", "3,x"], "--organisations: expected the number of"),
    ],
)
def test_misuse_gets_one_sentence(words: list[str], message: str, tmp_path: Path) -> None:
    done = tclearn("quorums", *words, cwd=tmp_path)
    assert done.returncode == 2
    assert message in done.stderr
    assert done.stderr.startswith("tclearn: ")
    assert len(done.stderr.splitlines()) == 1


def test_quorum_sets_are_proposed_with_their_proof(tmp_path: Path) -> None:
    words = ["quorums", "suggest", "--organisations", "3,3,3", "--survive", "2", "--lying", "3"]
    done = tclearn(*words, cwd=tmp_path)
    assert done.returncode == 0, done.stderr
    assert "By the analysis, the smallest quorum has" in done.stdout
    assert "rule: quorum-sets" in done.stdout
    done = tclearn(*words, "--json", cwd=tmp_path)
    found = one_object(done.stdout)
    assert found["possible"] is True
    assert found["proposal"]["blocking"] > 2
    assert found["proposal"]["splitting"] > 3


def test_a_proposal_is_a_scenario(tmp_path: Path) -> None:
    words = ["suggest", "quickstart", "--survive", "1", "--lying", "1"]
    done = tclearn("quorums", *words, cwd=tmp_path)
    section = done.stdout[done.stdout.index("protocol:") :]
    (tmp_path / "mine.yaml").write_text(f"scenario: mine\nhospitals: 5\n{section}", "utf-8")
    again = tclearn("quorums", "mine.yaml", "--json", cwd=tmp_path)
    assert again.returncode == 0, again.stderr
    assert one_object(again.stdout)["smallest"]["blocking"]["upper"] >= 2


def test_an_impossible_wish_is_refuted(tmp_path: Path) -> None:
    words = ["quorums", "suggest", "--organisations", "1,1,1,1", "--survive", "1", "--lying", "2"]
    done = tclearn(*words, cwd=tmp_path)
    assert done.returncode == 1
    assert "At least 5 hospitals are needed." in done.stdout


def test_help_has_examples(tmp_path: Path) -> None:
    for words in (["quorums", "--help"], ["quorums", "of", "--help"], ["quorums", "suggest", "-h"]):
        done = tclearn(*words, cwd=tmp_path)
        assert done.returncode == 0
        assert "Example" in done.stdout


@pytest.mark.slow
def test_the_command_loads_neither_torch_nor_simpy() -> None:
    code = (
        "import sys; import tclearn.reports.console.quorums;"
        "assert not {'torch', 'simpy', 'vl_convert', 'ortools'} & set(sys.modules)"
    )
    subprocess.run([sys.executable, "-c", code], check=True)


def test_chances_are_counted_and_a_network_becomes_a_scenario_of_a_study(tmp_path: Path) -> None:
    out = tmp_path / "mine.yaml"
    words = ("quorums", nodes(tmp_path), "--merge-by", "country", "--chance", "10%", "--json")
    status, said, _ = called(*words, "--scenario", out)
    assert status == 0
    node, group = one_object(said)["chances"]
    # Of four nodes any two halt, and any two split: at least two of four; one country of two.
    assert node["halted"] == pytest.approx(1 - 0.9**4 - 4 * 0.1 * 0.9**3)
    assert (group["of"], group["halted"]) == ("group", pytest.approx(1 - 0.9**2))
    study = plan(load("real-trust-graphs", [f"base={out}", "sweep.together={alone: {}}"]))
    assert study.families[0].task.scenario.hospitals == ("ahus", "bergen", "cork", "derry")
    assert set(study.families[0].task.scenario.tags["country"]) == {"norway", "ireland"}
    status, _, error = called(*words, "--scenario", out)
    assert status == 2
    assert f"{out} exists; give another file with --scenario" in error


def test_only_split_finds_the_fork_outside_the_core_as_the_whole_report_does():
    case = Path(__file__).parents[1] / "cases" / "studies" / "only-split-hides-fork.yaml"
    whole = one_object(called("quorums", case, "--json")[1])["smallest"]
    alone = one_object(called("quorums", case, "--only", "split", "--json")[1])
    assert alone["smallest"]["nodes"] == ["hub"]
    assert alone["smallest"] == whole["splitting_whole"]
    assert alone["smallest_in_core"] == whole["splitting"]
    answer = called("quorums", case, "--only", "split")[1]
    assert answer.startswith("1 of these 5")
    assert answer in called("quorums", case)[1]


@pytest.mark.parametrize("words", [("quorums",), ("quorums", "of")])
def test_a_usage_error_points_to_the_help_that_lists_the_options(words):
    done = tclearn(*words, "quickstart", "--set", "hospitals=4")
    assert done.returncode == 2
    advised = done.stderr.partition("Try 'tclearn ")[2].partition("'")[0]
    assert "--merge-by TAG" in tclearn(*advised.split()).stdout
