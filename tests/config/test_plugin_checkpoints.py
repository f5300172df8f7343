"""Which files beside a user's code count as its checkpoints."""

import pytest

from tclearn.config.user_code.plugin_checkpoints import find_checkpoints, find_named


@pytest.mark.parametrize(
    ("code", "arguments", "expected"),
    [
        ("Path(__file__).with_name('a.pt')", [], ["a.pt"]),
        ("f'{dirname(__file__)}/a.pt'", [], ["a.pt"]),
        ("Path(__file__).parent / 'parts' / 'b.pt'", [], ["parts/b.pt"]),
        ("Path(__file__).parent / name", [3, "parts/b.pt"], ["parts/b.pt"]),
        ("import parts.body", [], ["parts/b.pt"]),
        ("load('a.pt')", [], []),
        ("__file__, 'patients.npz', 'absent.pt', '../outside.pt', '../own/a.pt'", [], []),
        (f"__file__, 'a.pt', '\\0.pt', '{300 * 'long '}'", [], ["a.pt"]),
    ],
    ids=["name", "formatted", "folder", "argument", "sibling", "no-file", "others", "no-paths"],
)
def test_only_named_checkpoints_in_the_folder_are_found(tmp_path, code, arguments, expected):
    folder = tmp_path / "own"
    (folder / "parts").mkdir(parents=True)
    for name in ("a.pt", "parts/b.pt", "patients.npz", "../outside.pt"):
        (folder / name).touch()
    (folder / "parts/body.py").write_text("Path(__file__).with_name('b.pt')")
    (folder / "nets.py").write_text(code)
    assert find_checkpoints(folder / "nets.py", arguments) == expected


@pytest.mark.parametrize(
    ("code", "place", "is_found"),
    [
        ("Path(__file__).parent / 'bert'", "bert/", True),
        ("Path(__file__).parent / 'models' / 'bert'", "models/bert/", True),
        ("from_pretrained(Path(__file__).parent)", "", True),
        ("Path(__file__).parent, '.'", "", False),
        ("Path(__file__).parent / 'other'", "bert/", False),
    ],
)
def test_a_model_folder_is_found_without_the_records_in_it(tmp_path, code, place, is_found):
    names = ["1_Pooling/config.json", "config.json", "model.safetensors", "vocab.txt"]
    (tmp_path / place / "1_Pooling").mkdir(parents=True)
    for name in (*names, "notes.txt", "patients.json"):
        (tmp_path / place / name).touch()
    (tmp_path / "nets.py").write_text(code)
    assert find_checkpoints(tmp_path / "nets.py", []) == [place + e for e in names if is_found]


def test_a_checkpoint_above_the_folder_is_named_but_not_taken(tmp_path):
    file = tmp_path / "own/nets.py"
    file.parent.mkdir()
    file.write_text("Path(__file__).parent.parent / 'a.pt'")
    (tmp_path / "a.pt").touch()
    assert (find_named(file, []), find_checkpoints(file, [])) == (["../a.pt"], [])
