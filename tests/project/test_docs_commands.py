"""Every `run`, `study` and `threshold` command of the manual gets as far as its plan.

The commands come from blocks, tables and sentences. Each goes through the real command line, and is
stopped where its simulation would begin.
"""

import re
import shlex
import shutil

import pytest

from tests.support.documents import DOCUMENTS, write_files
from tests.support.places import ROOT
from tests.support.program import tclearn

pytestmark = pytest.mark.slow

COMMAND = r"(?:\.venv/bin/)?tclearn ((?:run|study|threshold) [^`\n]+)"
PATTERN = re.compile(r"\b(NAME|RUN|SCENARIO|STARTER|STUDY)\b|^\w+ --")
"""Finds a mere pattern of a command, which names no scenario or study."""
SIMULATIONS = (
    "tclearn.simulation.runs.writing.running.run",
    "tclearn.studies.running.run_study",
    "tclearn.studies.threshold.measuring.open_engine",
)
STAND_INS = {
    "run mine.yaml": "scenarios/quickstart.yaml",
    "run clinics.yaml": "scenarios/quickstart.yaml",
    "threshold mine.yaml": "scenarios/quickstart.yaml",
    "study mine.yaml": "scenarios/studies/liveness.yaml",
    "costs=fast.yaml": "scenarios/costs/default.yaml",
}
"""What takes the place of a file that the reader writes, unless the page has a block for it."""
DOWNLOADS = {
    "examples/bucketing.yaml": "mnist.npz",
    "examples/minilm.yaml": "notes.npz",
    "examples/resnet.yaml": "pneumoniamnist.npz",
    "paper.yaml": "mnist.npz",
}
"""The examples that get only as far as their data, which the reader must provide."""


class PlannedError(BaseException):
    """Ends a command whose plan is complete. The program must not catch it."""


def list_commands():
    """Yield each page with each of its commands."""
    for page in DOCUMENTS:
        if page.name == "CHANGELOG.md":
            continue
        text = page.read_text("utf-8").replace("\\\n", "")
        for command in dict.fromkeys(re.findall(rf"(?m)(?:`|^(?:\$ )?){COMMAND}", text)):
            # This one reads what `threshold` has stored, in a block that is run whole.
            if not PATTERN.search(command) and "coalition-threshold/" not in command:
                yield pytest.param(page, command, id=f"{page.name}: {command}")


def stop(*_, **__):
    raise PlannedError


def prepare(folder, page, command):
    """Create the files that the reader of a page has when typing a command."""
    shutil.copytree(ROOT / "examples", folder / "examples")
    for words, source in STAND_INS.items():
        if words in command:
            shutil.copy(ROOT / source, folder / re.split("[ =]", words)[-1])
    write_files(page, folder)
    if "studies/two-thirds" in command:
        small = "hospitals=[4]", "protocol.name=majority", "replications=8"
        settings = (word for setting in small for word in ("--set", setting))
        tclearn("study", "two-thirds", *settings, "--workers", "1", cwd=folder)


@pytest.mark.parametrize(("page", "command"), list(list_commands()))
def test_a_command_of_the_manual_gets_as_far_as_its_plan(page, command, tmp_path, monkeypatch):
    words = shlex.split(command, comments=True)
    if "Add `--allow-code` to each command" in page.read_text("utf-8"):
        words.append("--allow-code")
    prepare(tmp_path, page, command)
    # The last module imports the others' names, and must get the real ones.
    for name in reversed(SIMULATIONS):
        monkeypatch.setattr(name, stop)

    if "--show" in words:
        assert tclearn(*words, cwd=tmp_path).returncode == 0
    elif words[1] in DOWNLOADS:
        assert DOWNLOADS[words[1]] in tclearn(*words, cwd=tmp_path).stderr
    else:
        with pytest.raises(PlannedError):
            pytest.fail(tclearn(*words, cwd=tmp_path).stderr)


def test_commands_are_found_in_tables_sentences_and_blocks():
    commands = "\n".join(each.values[1] for each in list_commands())
    assert "protocol.name=examples/tendermint.py" in commands
    assert "study two-thirds --quick" in commands
    assert "threshold seven.yaml" in commands
