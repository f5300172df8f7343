"""A short form means the same as the long one, wherever a scenario is taken."""

import pytest
from jsonschema import Draft202012Validator

from tclearn.config.errors import DroppedSettingWarning
from tclearn.config.parsing.yaml_loader import read_yaml
from tclearn.config.source import read_python_source
from tclearn.loading.scenario import grammar, load, parse, scenario_digest, scenario_from
from tclearn.studies.definition import source as studies
from tclearn.studies.definition.plan import plan
from tests.support.program import tclearn

SEVEN = "scenario: x\nhospitals: 7\ntraining: {scheme: fedavg}\n"
PAIR = "faults: [{kind: poison, attack: label-flip, hospital: [hospital-6, hospital-7]}]"
STUDY = "study: x\nfidelity: learning\nquestion: {kind: mean, of: test_score}\n"

NUMBERED = (
    "faults: [{kind: partition, start: 1 s, heal: 2 s, groups: [[#1, #2, #3, #4], [#5, #6, #7]]}]",
    "faults: [{kind: twin, hospital: #7}, {kind: firewall, senders: [#7/twin], receivers: [#1]}]",
    "faults: [{kind: slices, hospital: #1, threshold: 1, validators: [#2], to: [#3]}]",
    "faults: [{kind: frame, hospital: #1, victim: #2}, {kind: collude, hospitals: [#3, #4]}]",
    "tags: {land: {france: [#1, #2]}}\nfaults: [{kind: silence, hospital: [land=france, #5]}]",
    "protocol: {name: authority, authority: #2}",
    (
        "protocol: {rule: quorum-sets, quorum_sets: {#1: {threshold: 1, validators: [#2]},"
        " default: {threshold: 1, inner_sets: [{threshold: 2, validators: [#1, #2]}]}}}"
    ),
    "network: {graph: [[#1, #2], [#2, #3], [#3, #4], [#4, #5], [#5, #6], [#6, #7]]}",
    "network: {regions: {preset: europe, places: {#3: oslo}}}",
    "notices: [{kind: leave, hospital: #7, from_round: 2, against: [#1]}]",
    "review: {conflicts: {#1: [#2]}}",
    "recall: {trust: [#1], reported: [{trigger: {a: 1.0}, called: b, to: [#2]}]}",
    "withdraw: [{patients: 10 %, hospital: #2, from_round: 2}]",
    "proof: {norm_bound: 1}\nprotection: {aggregation: he-single-key, holder: #2}",
)
"""Every place that names hospitals; `#` stands for nothing, or for `hospital-`."""

FORMS = {
    "quorum: 4": "protocol: {quorum: 4}",
    "network.loss: 0.1": "network: {loss: 0.1}",
    "network: {latency: 2 ms}": "network: {latency: {distribution: constant, value: 2 ms}}",
    "data: breast-cancer": "data: {source: breast-cancer}",
    "data: ageing": "data: {source: ageing}",
    "model: logistic": "model: {kind: logistic}",
    "protocol: pbft": "protocol: {name: pbft}",
    PAIR: "faults:\n- {kind: poison, attack: label-flip, hospital: hospital-6}"
    "\n- {kind: poison, attack: label-flip, hospital: hospital-7}",
    **{each.replace("#", ""): each.replace("#", "hospital-") for each in NUMBERED},
}


def values(text):
    return read_yaml(text, str, {})


def scenarios_of(study, folder=None, overrides=()):
    file = studies.parse(study, "study.yaml", folder, overrides)
    return [family.task.scenario for family in plan(file).families]


@pytest.mark.parametrize(("short", "long"), FORMS.items())
def test_a_short_form_has_the_digest_of_the_long_one(short, long):
    assert scenario_digest(parse(SEVEN + short, "x")) == scenario_digest(parse(SEVEN + long, "x"))


@pytest.mark.parametrize(("short", "long"), FORMS.items())
def test_an_override_takes_a_short_form(short, long):
    settings = [line.replace(": ", "=", 1) for line in short.splitlines()]
    assert parse(SEVEN, "x", overrides=settings) == parse(SEVEN + long, "x")


@pytest.mark.parametrize(("short", "long"), FORMS.items())
def test_python_takes_a_short_form(short, long):
    assert scenario_from(read_python_source(values(SEVEN + short))) == parse(SEVEN + long, "x")


@pytest.mark.parametrize("short", FORMS)
def test_the_schemas_allow_a_short_form(short):
    assert Draft202012Validator(grammar()).is_valid(values(SEVEN + short))
    study = {**values(STUDY), "scenario": values(short)}
    assert Draft202012Validator(studies.grammar()).is_valid(study)


@pytest.mark.parametrize(
    "line", ["protocol: fba", "model: 3", "net.loss: 0", "quorums: 3", "recall: {trust: [0]}"]
)
def test_the_schema_refuses_a_wrong_short_form(line):
    assert not Draft202012Validator(grammar()).is_valid(values(SEVEN + line))


def test_a_number_counts_in_the_list_of_names():
    text = "scenario: x\nhospitals: [namur, ghent, liege]\nfaults: [{kind: silence, hospital: 1}]"
    assert parse(text, "x").faults[0].subjects == ("namur",)


def test_a_short_override_keeps_the_rest_of_its_section():
    protocol = load("majority-twin", ["protocol=pbft"]).protocol
    assert (protocol.name, protocol.rule) == ("pbft", "majority")


def test_an_override_adds_to_a_short_form_whose_path_is_relative_to_the_file(tmp_path):
    (tmp_path / "a.csv").touch()
    scenario = parse(SEVEN + "data: a.csv", "x", tmp_path, ["data.label=ill"])
    assert scenario.data.files == {"": tmp_path / "a.csv"}


def test_fewer_hospitals_drop_only_their_part_of_a_fault():
    with pytest.warns(DroppedSettingWarning, match=r"drops silence of hospital-7 \(x:6\)"):
        scenario = parse(
            SEVEN
            + "faults:\n- {kind: twin, hospital: [1, 2]}\n- {kind: silence, hospital: [6, 7]}",
            "x",
            overrides=["hospitals=6"],
        )
    assert [each.hospital for each in scenario.faults] == ["hospital-1", "hospital-2", "hospital-6"]


def test_a_study_takes_short_forms_in_its_scenario_its_sweep_and_its_overrides():
    study = STUDY + "scenario: {data: ageing, data.global_fraction: 10 %}\n"
    cells = scenarios_of(study + "sweep: {model: [mlp, logistic]}", overrides=["protocol=pbft"])
    assert [(each.data.source, each.model.kind, each.protocol.name) for each in cells] == [
        ("ageing", "mlp", "pbft"),
        ("ageing", "logistic", "pbft"),
    ]


def test_a_stored_study_has_the_whole_path_of_a_short_form_in_its_sweep(tmp_path):
    file = studies.parse(STUDY + "sweep: {data: [a.csv]}", "study.yaml", tmp_path)
    assert studies.resolved(file)["sweep"] == {"data": [str(tmp_path / "a.csv")]}


def test_a_sweep_changes_all_hospitals_of_a_fault_of_its_base(tmp_path):
    (tmp_path / "base.yaml").write_text(SEVEN + PAIR, "utf-8")
    (cell,) = scenarios_of(STUDY + "base: base.yaml\nsweep: {faults.0.attack: [scaling]}", tmp_path)
    assert [each.attack for each in cell.faults] == ["scaling", "scaling"]


def test_a_study_places_its_faulty_hospitals_by_number():
    faulty = "faulty: {count: [1], fault: {kind: poison, attack: scaling}, placement: [2, last]}"
    (family,) = plan(studies.parse(STUDY + faulty, "study.yaml")).families
    assert family.task.placement == ("hospital-2", "hospital-5")


@pytest.mark.slow
def test_the_starter_runs_as_expected_and_passes_its_audit(tmp_path):
    assert "starter.yaml" in tclearn("examples", cwd=tmp_path).stderr
    assert tclearn("run", "examples/starter.yaml", cwd=tmp_path).returncode == 0
    assert tclearn("audit", "runs/starter", cwd=tmp_path).returncode == 0
