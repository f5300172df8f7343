"""Which files beside a user's code count as its checkpoints."""

import pytest

from tclearn.config.plugin_checkpoints import find_checkpoints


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
