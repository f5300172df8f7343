"""What a newcomer types first works, or gets the right hint."""

import re

import pytest

from tclearn.cli.app import app
from tclearn.cli.groups import COMMAND_GROUPS
from tests.releases.probe import Session
from tests.support.program import one_object, tclearn


def test_the_help_lists_every_command_once_and_the_main_ones_first():
    listed = re.findall(r"^  ([a-z][a-z-]*)  ", tclearn("--help").stdout, re.MULTILINE)
    commands = [name for name in Session(app, None).commands if name and " " not in name]
    assert sorted(listed) == sorted(commands)
    assert listed == [name for group in COMMAND_GROUPS.values() for name in group]
    assert listed[:6] == ["run", "audit", "threshold", "study", "report", "list"]


def test_the_help_lists_the_article_demonstrations_after_the_core():
    core, demonstrations = tclearn("--help").stdout.split("\nArticle demonstrations")
    for names, part in (
        ({"run", "audit", "threshold", "study", "quorums"}, core),
        ({"classical", "principles", "vault"}, demonstrations),
    ):
        assert names <= set(re.findall(r"^  ([a-z-]+)  ", part, re.MULTILINE))


def test_list_shows_a_dozen_starting_points_and_json_everything():
    library = one_object(tclearn("list", "--json").stdout)
    names = {each["name"] for kind in library.values() for each in kind}
    lines = tclearn("list").stdout.splitlines()
    assert sum(line.partition(" ")[0] in names for line in lines) == 12 < len(names)
    assert lines[-1].endswith("tclearn list --all")


@pytest.mark.parametrize(
    ("typed", "hint"),
    [
        ("quickstart --seed 1", "tclearn run quickstart --seed 1"),
        ("mine.yaml", "tclearn run mine.yaml"),
        ("two-thirds", "tclearn study two-thirds"),
        ("verify runs/first", "tclearn audit RUN"),
        ("unpack first.tar.zst", "tclearn audit RUN.tar.zst"),
        ("data check a.csv --label died", "--set data.label=died"),
        ("run quickstart --rounds 5", "--set rounds=5"),
        ("run quickstart --time-limit=5s", "--set time_limit=5s"),
        ("run quickstart --set rounds=2 training.epochs=3", "--set training.epochs=3"),
        ("run quickstart --seed 1 --nothing", "No such option"),
        ("show quickstart --set network.latency=200", "a duration with a unit"),
        ("audit mine.yaml", "tclearn run mine.yaml"),
    ],
)
def test_a_likely_mistake_gets_its_hint(typed, hint, tmp_path):
    (tmp_path / "mine.yaml").write_text("scenario: mine")
    done = tclearn(*typed.split(), cwd=tmp_path)
    assert done.returncode == 2
    assert hint in done.stderr


@pytest.mark.parametrize(
    ("setting", "dropped"),
    [
        ("faults.0.attack=label-flip", "faults.0.factor"),
        ("faults.0.kind=silence", "faults.0.attack, faults.0.factor"),
        ("model.kind=logistic", "model.hidden"),
    ],
)
def test_another_kind_drops_the_keys_of_the_old_one_with_a_remark(setting, dropped):
    done = tclearn("show", "quickstart", "--set", setting)
    assert done.returncode == 0, done.stderr
    assert f"--set {setting} drops {dropped}\n" in done.stderr


def test_another_kind_keeps_shared_keys_and_refuses_those_that_were_typed():
    scaled = tclearn("show", "quickstart", "--set", "faults.0.attack=scaling", "--json")
    assert one_object(scaled.stdout)["faults"][0]["factor"] == 20
    typed = tclearn("show", "quickstart", "--set", "model.hidden=[4]", "--set", "model.kind=cnn")
    assert "model.hidden: unknown key" in typed.stderr
