"""An override acts, or says why not, however the file spells what it changes."""

import json
import warnings
from itertools import product

import pytest

from tclearn.config.errors import DroppedSettingWarning, ScenarioError
from tclearn.config.overrides.changes import split_setting
from tclearn.config.parsing.document import find
from tclearn.config.parsing.grammar import index_fields, list_keys, list_schemas, list_words
from tclearn.config.parsing.selectors import select_hospital
from tclearn.loading.scenario import grammar, load, parse, resolve_scenario
from tclearn.studies.definition import source as studies
from tclearn.studies.definition.plan import plan
from tests.support import study_files
from tests.support.own_code import allowed

SEVEN = "scenario: x\nhospitals: 7\ntraining: {scheme: fedavg}\n"
STUDY = "study: x\nfidelity: learning\nquestion: {kind: mean, of: test_score}\n"
POISON = "faults: [{kind: poison, hospital: 1, %s}]"
TABLE = "data: {source: a.csv, label: ill, test: {fold: %s}}"

SPELLINGS = [
    (("data",), "data: ageing", "data: {source: ageing}"),
    (("data", "test", "fold"), TABLE % "T", TABLE % "[T]"),
    (("model",), "model: mlp", "model: {kind: mlp}"),
    (("model",), "model: a.py", "model: {kind: module, file: a.py}"),
    (("model",), "model: a.py:Small", "model: {kind: module, file: a.py, name: Small}"),
    (("protocol",), "protocol: pbft", "protocol: {name: pbft}"),
    (("protocol",), "protocol: {quorum: 3/4}", "protocol: {rule: 3/4}"),
    (("protocol",), "protocol: {quorum: 5}", "protocol: {rule: quorum, quorum: 5}"),
    (("faults", 0), POISON % "attack: a.py:flip", POISON % "attack: own, file: a.py:flip"),
    (
        ("faults", 0),
        "faults: [{kind: a.py, hospital: 1}]",
        "faults: [{kind: own, file: a.py, hospital: [1]}]",
    ),
    (("withdraw", 0), "withdraw: {patients: 5 %}", "withdraw: [{patients: 5 %}]"),
]
"""The path of each section that has a short form, and its two spellings."""


@pytest.fixture
def folder(tmp_path, monkeypatch):
    """The folder of the scenario. The files of overrides are in the working directory above it."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "below").mkdir()
    for name in ("below/a.py", "below/a.csv", "b.py"):
        (tmp_path / name).touch()
    return tmp_path / "below"


def list_overrides(section):
    """Yield each key of the schema there, with its choices or with values of several types."""
    for key in list_keys(list_schemas(section, grammar())) or [0]:
        path = (*section, key)
        names = ["Big", "b.py:Big"] if key in ("kind", "attack", "name", "file") else []
        files = ["b.py"] if key == "file" else []
        yield from product(
            [path], [*(list_words(list_schemas(path, grammar())) or [3]), *names, *files]
        )


def try_override(text, folder, setting):
    try:
        with warnings.catch_warnings(action="ignore", category=DroppedSettingWarning):
            return resolve_scenario(parse(SEVEN + text, "x", folder, [setting]))
    except ScenarioError:
        return None


@pytest.mark.slow
@pytest.mark.parametrize(("section", "short", "long"), SPELLINGS)
def test_an_override_gives_one_scenario_from_either_spelling(folder, section, short, long):
    accepted_count = 0
    for path, value in list_overrides(section):
        setting = f"{'.'.join(map(str, path))}={json.dumps(value)}"
        scenario = try_override(short, folder, setting)
        assert scenario == try_override(long, folder, setting), setting
        if scenario is not None:
            accepted_count += 1
            is_short_itself = ".py" in str(value) and path[-1] in ("kind", "attack")
            found = str(find(scenario, (*section, "file") if is_short_itself else path))
            assert str(value).partition(":")[0] in found, setting
    assert accepted_count


def test_every_section_that_the_schema_lets_a_name_stand_for_has_spellings():
    def list_types(path):
        return {str(schema.get("type")) for schema in list_schemas(path, grammar())}

    sections = (path for path in index_fields(grammar()) if len(path) == 1)
    named = {path for path in sections if {"object", "string"} <= list_types(path)}
    assert named
    assert named <= {section for section, _, _ in SPELLINGS}


@pytest.mark.parametrize(
    ("text", "settings", "file", "name"),
    [
        ("model: a.py:Small", ["model.name=Big"], "below/a.py", "Big"),
        ("model: a.py:Small", ["model.file=b.py"], "b.py", "Small"),
        ("model: a.py:Small", ["model.arguments.width=3", "model=b.py"], "b.py", "Model"),
        ("model: {kind: module, file: a.py, name: Net}", ["model=b.py"], "b.py", "Net"),
        (
            "model: {kind: module, file: a.py}",
            ["model=b.py:Small", "model.name=Big"],
            "b.py",
            "Big",
        ),
    ],
)
def test_a_model_file_is_relative_to_where_it_was_named(folder, text, settings, file, name):
    model = parse(SEVEN + text, "x", folder, settings).model
    assert (model.file, model.name) == (str(folder.parent / file), name)


def test_the_only_withdrawal_needs_no_index():
    scenario = parse(SEVEN + "withdraw: [{patients: 5 %}]", "x", None, ["withdraw.from_round=3"])
    assert scenario.withdraw[0].from_round == 3


def list_cells(text, folder):
    with allowed():
        file = studies.parse(STUDY + text, "study.yaml", folder)
        cells = [family.task.scenario for family in plan(file).families]
        stored = studies.parse(study_files.resolved_yaml(file), "stored.yaml")
        for cell, family in zip(cells, plan(stored).families, strict=True):
            assert family.task.scenario == cell.model_copy(update={"description": ""})
    return cells


@pytest.mark.parametrize(
    "text",
    [
        "base: base.yaml\nscenario: {model.name: Big}",
        "base: base.yaml\nsweep: {model.name: [Big], protocol.name: [pbft]}",
    ],
)
def test_a_study_changes_a_part_of_a_short_form(folder, text):
    (folder / "base.yaml").write_text(SEVEN + "model: a.py:Small\nprotocol: {quorum: 3/4}", "utf-8")
    (cell,) = list_cells(text, folder)
    assert (cell.model.name, cell.protocol.rule) == ("Big", "3/4")


@pytest.mark.parametrize(
    ("text", "setting", "dropped"),
    [
        ("data: {partition: dirichlet, alpha: 1}", "data.partition=iid", "data.alpha"),
        ("protocol: {quorum: 5}", "protocol.rule=majority", "protocol.quorum"),
        ("protocol: {name: authority, authority: 1}", "protocol=pbft", "protocol.authority"),
    ],
)
def test_a_new_choice_drops_the_keys_of_the_former_one(text, setting, dropped):
    with pytest.warns(DroppedSettingWarning, match=dropped):
        scenario = parse(SEVEN + text, "x", None, [setting])
    assert scenario == parse(SEVEN, "x", None, [setting])


def test_a_study_drops_them_from_its_base():
    with pytest.warns(DroppedSettingWarning, match="data.alpha"):
        (cell,) = list_cells("base: fedavg\nscenario: {data.partition: iid}", None)
    assert cell.data.alpha is None


def test_a_key_that_was_just_set_is_not_dropped():
    assert load("fedavg", ["data.alpha=none", "data.partition=iid"]).data.alpha is None
    with pytest.raises(ScenarioError, match=r"data\.alpha"):
        load("fedavg", ["data.alpha=2", "data.partition=iid"])


def test_a_position_that_no_longer_exists_selects_nobody():
    text = SEVEN + "faults: [{kind: silence, hospital: last-4}]"
    with pytest.warns(DroppedSettingWarning, match="last-4"):
        assert not parse(text, "x", None, ["hospitals=4"]).faults


def test_a_site_with_a_decimal_point_keeps_its_old_selector(tmp_path):
    rows = (f"{row % 4 + 1}.0,{row},{row // 4 % 2}" for row in range(80))
    (tmp_path / "a.csv").write_text("\n".join(["site,age,ill", *rows]), "utf-8")
    text = (
        "scenario: x\nhospitals: by-site\nfaults: [{kind: silence, hospital: site-1-0}]\n"
        "data: {source: a.csv, label: ill, site: site, merge: {rest: [3, 4]}, arrivals: none}"
    )
    assert parse(text, "x", tmp_path).faults[0].hospital == "site-1"
    assert select_hospital("site-1-0", ["site-1", "site-1-0"]) == "site-1-0"


def test_a_description_may_be_folded():
    assert parse(SEVEN + "description: >\n  Two\n  lines.\n", "x").description == "Two lines."


@pytest.mark.parametrize(
    ("text", "line"), [("%YAML 1.3\n---\n" + SEVEN, 1), (SEVEN + 'description: "\\U99999999"', 4)]
)
def test_what_the_yaml_library_cannot_read_is_an_error_with_its_line(text, line):
    with pytest.raises(ScenarioError, match=f"^x:{line}: "):
        parse(text, "x")


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("network.uplinks.zone=far", "9 Mbit/s"),
        ("network.downlinks.zone=far", "9 Mbit/s"),
        ("scenario.network.regions.places.country=new zealand", "sydney"),
        ("protocol.quorum_sets.zone=far.threshold", "2"),
        ("protocol.quorum_sets.zone=far.validators", "zone=near"),
        ("protocol.quorum_sets.a", "{threshold: 1, validators: [zone=far]}"),
        ("protocol.quorum_sets.a.validators", "zone=far"),
        ("review.conflicts.zone=far", "[a]"),
        ("review.conflicts.a", "zone=far"),
        ("faults.0.hospital", "zone=far"),
    ],
)
def test_a_tag_may_stand_in_the_key_or_in_the_value_of_a_setting(key, value):
    assert split_setting(f"{key}={value}") == (key, "=", value)
