"""A user's file imports the modules of its folder, and a run commits to them."""

import pytest

from tclearn.config.load import parse, scenario_digest
from tclearn.config.plugins import PluginError, load_plugin, read_siblings, read_sources
from tclearn.simulation.engine.directory import RunDirectory
from tclearn.simulation.runs.recorded import pack_scenario, read_run_scenario
from tests.support.own_code import allowed

FILES = {
    "main.py": "import json, utils\nfrom .nets.deep import two\nimport nets.deep as deep\n"
    "def train():\n    from nets import late\n    return utils.ONE, two(), deep.two(), late.THREE",
    "utils.py": "import main\nONE = 1",
    "nets/deep.py": "from ..utils import ONE\ndef two():\n    return 2 // ONE",
    "nets/late.py": "from . import deep\nTHREE = deep.two() + 1",
    "unused.py": "raise SystemExit",
    "json.py": "raise SystemExit",
}


def write(folder, changes=()):
    for name, text in (FILES | dict(changes)).items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return folder / "main.py"


def call(file, name="train"):
    with allowed():
        return load_plugin(str(file), name)()


def test_every_form_of_import_finds_a_sibling_and_workers_get_them(tmp_path):
    main = write(tmp_path)
    assert list(read_siblings(main)) == ["nets/deep.py", "nets/late.py", "utils.py"]
    assert len(read_sources([str(main)])) == 4
    assert call(main) == (1, 2, 2, 3)
    with pytest.raises(PluginError, match=r"what it imports \(nets/deep.py, nets/late.py, utils"):
        load_plugin(str(main), "train")


def test_an_edited_sibling_is_executed_again_and_changes_the_digest(tmp_path):
    digests = set()
    for one in (1, 2):
        assert call(write(tmp_path, {"utils.py": f"ONE = {one}"}))[0] == one
        scenario = parse("{scenario: a, training: {loop: main.py}}", "a.yaml", tmp_path)
        digests.add(scenario_digest(scenario))
    assert len(digests) == 2


@pytest.mark.parametrize(
    ("utils", "message"),
    [
        ("ONE = 0", "nets/deep.py:3: ZeroDivisionError"),
        ("\nONE = = 1", "utils.py:2: SyntaxError"),
        ("import time\nONE = time.time()", "utils.py:2: time.time gives a new result"),
        ("import nets.absent", "utils.py:1: ModuleNotFoundError"),
    ],
)
def test_an_error_names_the_line_of_the_sibling(tmp_path, utils, message):
    with pytest.raises(PluginError, match=f"^{message}"):
        call(write(tmp_path, {"utils.py": utils}))


def test_a_link_out_of_the_folder_is_no_sibling(tmp_path):
    main = write(tmp_path / "own")
    (tmp_path / "own/utils.py").rename(tmp_path / "outside.py")
    (tmp_path / "own/utils.py").symlink_to(tmp_path / "outside.py")
    assert "utils.py" not in read_siblings(main)


def test_a_run_keeps_two_folders_with_equal_names_apart(tmp_path):
    write(tmp_path / "a")
    write(tmp_path / "b", {"utils.py": "ONE = 2"})
    keys = "{scenario: a, training: {loop: a/main.py}, model: {kind: module, file: b/main.py}}"
    scenario, run = parse(keys, "a.yaml", tmp_path), tmp_path / "run"
    text, inputs = pack_scenario(scenario, run)
    RunDirectory(run).create(text, {}, inputs)
    stored = read_run_scenario(run)
    assert scenario_digest(stored) == scenario_digest(scenario)
    assert [call(each)[0] for each in (stored.training.loop, stored.model.file)] == [1, 2]
