"""A user's file imports the modules of its folder, and a run commits to them."""

import json
from importlib.metadata import version

import pytest

from tclearn.config.user_code.plugins import PluginError, load_plugin, read_siblings, read_sources
from tclearn.loading.scenario import parse, scenario_digest
from tclearn.simulation.engine.directory import RunDirectory
from tclearn.simulation.runs.stored.recorded import pack_scenario, read_run_scenario
from tests.support.own_code import allowed
from tests.support.systems import needs_links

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


@needs_links
def test_a_link_out_of_the_folder_is_no_sibling(tmp_path):
    main = write(tmp_path / "own")
    (tmp_path / "own/utils.py").rename(tmp_path / "outside.py")
    (tmp_path / "own/utils.py").symlink_to(tmp_path / "outside.py")
    assert "utils.py" not in read_siblings(main)


@pytest.mark.parametrize(
    ("package", "file", "text"),
    [
        ("numpy", "numpy.py", "raise SystemExit"),
        ("numpy", "numpy/linalg.py", "raise SystemExit"),
        ("safetensors", "safetensors.py", "from safetensors import numpy"),
    ],
)
def test_a_file_that_is_only_named_after_a_package_does_not_hide_it(tmp_path, package, file, text):
    imports = f"import utils, numpy.linalg, {package}"
    main = f"{imports}\ndef train():\n    return {package}.__version__"
    assert call(write(tmp_path, {"main.py": main, file: text})) == version(package)
    assert list(read_siblings(tmp_path / "main.py")) == ["utils.py"]


def test_a_sibling_gets_the_package_after_which_the_file_is_named(tmp_path):
    main = "import safetensors, utils\ndef train():\n    return utils.safetensors.__version__"
    write(tmp_path, {"safetensors.py": main, "utils.py": "import safetensors"})
    assert call(tmp_path / "safetensors.py") == version("safetensors")


def test_a_relative_import_finds_a_sibling_of_any_name(tmp_path):
    main = "import json\nfrom .json import ONE\ndef train():\n    return json.dumps(ONE)"
    assert call(write(tmp_path, {"main.py": main, "json.py": "ONE = 1"})) == "1"


def test_a_name_of_a_package_comes_before_its_module_as_in_python(tmp_path):
    assert call(write(tmp_path, {"nets/__init__.py": "class late:\n    THREE = 4"}))[3] == 4


WITHOUT_SIBLINGS = """
def train():
    try:
        import utils
    except ImportError:
        return [None]
"""


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        ("a/main", "b/main", [1, 2]),
        ("a/main", "c/alone", [1, None]),
        ("c/alone", "a/main", [None, 1]),
    ],
)
def test_a_run_keeps_the_imports_of_two_folders_apart(tmp_path, first, second, expected):
    write(tmp_path / "a")
    write(tmp_path / "b", {"utils.py": "ONE = 2"})
    (tmp_path / "c").mkdir()
    (tmp_path / "c/alone.py").write_text(WITHOUT_SIBLINGS)
    model = {"kind": "module", "file": f"{second}.py"}
    keys = json.dumps({"scenario": "a", "training": {"loop": f"{first}.py"}, "model": model})
    scenario, run = parse(keys, "a.yaml", tmp_path), tmp_path / "run"
    text, inputs = pack_scenario(scenario, run)
    RunDirectory(run).create(text, {}, inputs)
    stored = read_run_scenario(run)
    assert scenario_digest(stored) == scenario_digest(scenario)
    assert [call(each)[0] for each in (stored.training.loop, stored.model.file)] == expected
