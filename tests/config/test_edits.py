"""The first edits that anybody makes: fewer rounds, fewer hospitals."""

import warnings
from pathlib import Path
from typing import Any

import pytest

from tclearn.config.errors import DroppedSettingWarning, ScenarioError
from tclearn.config.scenario import Scenario
from tclearn.loading.scenario import library, load, parse, resolved_yaml
from tclearn.studies.definition.plan import plan
from tclearn.studies.definition.source import parse as parse_study

NEEDS_ITS_HOSPITALS = {
    "federated-trust": "unknown hospital 'brussels'",
    "survival": "unknown hospital 'south'",
    "scp-hierarchical": "unknown hospital 'aachen'",
    "scp-stellar-core": "unknown hospital 'blockdaemon-1'",
    "unsafe-join": "unknown hospital 'hospital-4'",
    "peer-review": "expected at most 1: 1 may review the data",
    "selection": "needs 4 hospitals to leave out one",
    "table-review": "expected at most 2: 2 may review the data",
}
"""What declares quorum sets, reviews or a site by name, and what is said of it."""


def loaded(*settings: str, text: str | None = None, name: str = "x") -> tuple[Scenario, list[str]]:
    """A scenario, and what was said to be left out."""
    with warnings.catch_warnings(record=True) as said:
        warnings.simplefilter("always")
        found = load(name, settings) if text is None else parse(text, "x.yaml", Path(), settings)
    assert {each.category for each in said} <= {DroppedSettingWarning}
    return found, [str(each.message) for each in said]


@pytest.mark.slow
@pytest.mark.parametrize("entry", library(), ids=lambda entry: str(entry.name))
def test_a_scenario_of_the_library_can_be_shorter_and_smaller(entry: Any) -> None:
    shorter, _ = loaded("rounds=3", name=entry.name)
    assert shorter.rounds == 3
    refused = refusal_of("hospitals=3", entry.name)
    if refused is not None:
        hides = "needs 4 to 64 hospitals, found 3"
        assert NEEDS_ITS_HOSPITALS.get(entry.name, hides) in refused


def refusal_of(setting: str, name: str) -> str | None:
    try:
        loaded(setting, name=name)
    except ScenarioError as error:
        return str(error)
    return None


def test_a_shorter_quickstart_names_the_attack_that_it_does_not_reach() -> None:
    shorter, said = loaded("rounds=3", name="quickstart")
    assert shorter.faults == ()
    (sentence,) = said
    assert sentence.startswith("--set rounds=3 drops poison of hospital-5 (quickstart.yaml:")


def test_a_smaller_quickstart_keeps_its_attack() -> None:
    smaller, said = loaded("hospitals=3", name="quickstart")
    assert ([fault.hospital for fault in smaller.faults], said) == (["hospital-3"], [])  # type: ignore[union-attr]


def test_a_smaller_run_need_not_go_wrong_as_its_author_expects() -> None:
    for settings, expected in {
        (): "violated",
        ("rounds=2",): "any",
        ("hospitals=4",): "any",
        ("rounds=4", "hospitals=6"): "violated",
        ("rounds=2", "expect.agreement=violated"): "violated",
    }.items():
        found, _ = loaded(*settings, name="majority-twin")
        assert (found.expect.agreement, found.expect.chain) == (expected, "held")


TEXT = """
scenario: x
rounds: 6
hospitals: 5
faults:
  - {kind: silence, hospital: hospital-2, from_round: 2}
  - {kind: silence, hospital: hospital-5}
  - {kind: poison, hospital: hospital-1, attack: sign-flip, until_round: 5}
notices:
  - {kind: leave, hospital: hospital-4, from_round: 5, reason: closed}
expect: {containment: violated}
"""


def test_what_lies_beyond_a_size_is_left_out_and_named_once() -> None:
    found, said = loaded("hospitals=4", "rounds=4", text=TEXT)
    assert [(fault.kind, fault.hospital) for fault in found.faults] == [  # type: ignore[union-attr]
        ("silence", "hospital-2"),
        ("poison", "hospital-1"),
    ]
    assert found.notices == ()
    assert found.expect.containment == "any"
    (sentence,) = said
    settings, _, left_out = sentence.partition(" drops ")
    assert settings == "--set rounds=4 with --set hospitals=4"
    assert left_out == "silence of hospital-5 (x.yaml:7), leave of hospital-4 (x.yaml:10)"


@pytest.mark.parametrize(
    ("settings", "sentence"),
    [
        ((), "x.yaml:6: faults.0.from_round: expected a round of the run, at most 6, found 9"),
        (("rounds=5",), "x.yaml:6: faults.0.from_round: expected a round of the run, at most 5"),
        (("seed=5",), "faults.0.from_round: expected a round of the run, at most 6, found 9"),
    ],
)
def test_a_file_that_contradicts_itself_is_refused(
    settings: tuple[str, ...], sentence: str
) -> None:
    with pytest.raises(ScenarioError, match="expected a round of the run") as refused:
        loaded(*settings, text=TEXT.replace("from_round: 2", "from_round: 9"))
    assert sentence in str(refused.value)


def test_a_fault_of_the_command_line_is_not_left_out() -> None:
    with pytest.raises(ScenarioError, match=r"--set faults\.0\.from_round=5: .*at most 4, found 5"):
        loaded("rounds=4", "faults.0.from_round=5", text=TEXT)


POSITIONS = """
scenario: x
hospitals: 5
faults:
  - {kind: twin, hospital: last}
  - {kind: partition, groups: [[hospital-1, last], [hospital-2, last/twin]], heal: 1 s}
  - {kind: collude, hospitals: [last-1, last-2]}
"""


def test_positions_are_names_of_hospitals() -> None:
    for count in (5, 7):
        found = loaded(f"hospitals={count}", text=POSITIONS)[0].model_dump(mode="json")
        last, before, third = (f"hospital-{count - back}" for back in range(3))
        assert found["faults"][0]["hospital"] == last
        assert found["faults"][1]["groups"] == [
            ["hospital-1", last],
            ["hospital-2", f"{last}/twin"],
        ]
        assert found["faults"][2]["hospitals"] == [before, third]


def test_a_position_that_there_is_not_is_an_unknown_hospital() -> None:
    with pytest.raises(ScenarioError, match=r"faults\.2\.hospitals\.0: unknown hospital 'last-7'"):
        loaded(text=POSITIONS.replace("last-1", "last-7"))


def test_a_hospital_may_be_called_last() -> None:
    text = POSITIONS.replace("hospitals: 5", "hospitals: [last, hospital-1, hospital-2]")
    found, _ = loaded(text=text.replace("last-1, last-2", "last, hospital-1"))
    assert found.instances[-1] == "last/twin"


@pytest.mark.parametrize(
    "setting",
    [
        "privacy={level: hospital, epsilon: 8}",
        "faults=[{kind: poison, hospital: last, attack: nan}]",
    ],
)
def test_the_proofs_of_the_quickstart_give_way_to_an_edit(setting: str) -> None:
    edited, (sentence,) = loaded("training.scheme=fedavg", setting, name="quickstart")
    assert edited.proof is None
    assert sentence.startswith(f"--set {setting[:9]}")
    assert "disables the norm proofs" in sentence


def test_other_proofs_are_removed_only_on_request() -> None:
    assert loaded("training.scheme=fedavg", name="quickstart")[0].proof is not None
    assert loaded("proof=none", name="norm-proof")[0].proof is None
    for name, *asked in (["norm-proof"], ["quickstart", "proof.norm_bound=3"]):
        assert loaded(NOT_A_NUMBER, *asked, name=name)[0].proof is not None


@pytest.mark.parametrize("section", ["admission", "combination", "selection"])
def test_a_defence_keeps_optional_proofs_and_none_removes_it(section: str) -> None:
    settings = "training.scheme=fedavg", f"{section}={{}}"
    edited, sentences = loaded(*settings, name="quickstart")
    assert edited.proof is not None
    assert not sentences
    assert getattr(loaded(f"{section}=none", text=resolved_yaml(edited))[0], section) is None


NOT_A_NUMBER = "faults=[{kind: poison, hospital: last, attack: nan}]"
OPTIONAL = "scenario: x\ntraining: {scheme: fedavg}\nproof: {norm_bound: 1.0, optional: true}\n"


def test_any_scenario_can_make_its_proofs_optional() -> None:
    assert loaded(NOT_A_NUMBER, text=OPTIONAL)[0].proof is None
    assert loaded(NOT_A_NUMBER, "proof.optional=true", name="norm-proof")[0].proof is None
    assert loaded(NOT_A_NUMBER, "proof.optional=false", text=OPTIONAL)[0].proof is not None


def test_optional_proofs_that_were_kept_are_kept_when_a_stored_run_is_loaded() -> None:
    kept, _ = loaded("proof.norm_bound=2.0", "model.kind=cnn", text=OPTIONAL)
    assert kept.proof is not None
    assert loaded(text=resolved_yaml(kept))[0] == kept


@pytest.mark.parametrize("base", ["quickstart", "base.yaml"])
def test_a_study_does_not_inherit_optional_proofs(base: str, tmp_path: Path) -> None:
    (tmp_path / "base.yaml").write_text(OPTIONAL)
    text = f"study: x\nbase: {base}\nfidelity: learning\nquestion: {{kind: mean, of: test_score}}"
    (family,) = plan(parse_study(text, "x.yaml", tmp_path)).families
    assert family.task.scenario.proof is None


@pytest.mark.parametrize(
    "attack", ["missed-class, missed: malignant", "backdoor, trigger: {mean radius: 3}"]
)
@pytest.mark.parametrize("change", [["attack=mine.py"], ["attack=own", "file=mine.py"]])
def test_a_custom_attack_does_not_inherit_the_target_of_a_built_in_one(
    attack: str, change: list[str], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("mine.py").touch()
    text = f"scenario: x\nfaults: [{{kind: poison, hospital: 1, attack: {attack}, called: benign}}]"
    found, notes = loaded(*(f"faults.0.{setting}" for setting in change), text=text)
    fault = found.faults[0]
    assert (fault.attack, fault.trigger, fault.called) == ("own", None, None)
    assert "faults.0.called" in notes[0]


def test_a_declared_target_stays_when_another_custom_attack_is_chosen(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("other.py").touch()
    fault = "{kind: poison, hospital: 1, attack: mine.py, trigger: {age: 3}, called: ill}"
    found, _ = loaded("faults.0.attack=other.py", text=f"scenario: x\nfaults: [{fault}]")
    assert (found.faults[0].trigger, found.faults[0].called) == ({"age": 3}, "ill")
