"""Code of one's own from the command line: what is wrong with it is a sentence with its line."""

import json
from pathlib import Path
from textwrap import dedent

import pytest

from tests.support.places import ROOT
from tests.support.program import called

pytestmark = pytest.mark.slow

EXAMPLES = ROOT / "examples"
SCENARIO = (
    "scenario: mine\nhospitals: 4\nrounds: 1\nsignature: Ed25519\nprotocol: {name: mine.py}\n"
)

WRONG_PROTOCOLS = {
    "a wrong name": (
        """
        class Protokol:
            pass
        """,
        "mine.py:2: expected a class or function 'Protocol', found none; did you mean 'Protokol'?",
    ),
    "no Python": (
        """
        class Protocol
            pass
        """,
        "mine.py:2: SyntaxError: expected ':', when the file was run",
    ),
    "an import that is missing": (
        """
        import nothere
        """,
        "mine.py:2: ModuleNotFoundError: No module named 'nothere', when the file was run",
    ),
    "no step": (
        """
        class Protocol:
            def __init__(self, me):
                self.me = me
        """,
        "mine.py:2: expected an object with a method 'step(event)' from Protocol, found",
    ),
    "nobody to be": (
        """
        class Protocol:
            def step(self, event):
                pass
        """,
        "mine.py:2: TypeError: Protocol() takes no arguments, during construction",
    ),
    "an exception in round 3": (
        """
        from tclearn.protocols import Begin, Message, SetTimer, TimerExpired, say

        class Protocol:
            def __init__(self, me):
                self.me = me

            def step(self, event):
                match event:
                    case Begin():
                        self.round = 0
                        return [SetTimer(event.slot, "next", 1000)]
                    case TimerExpired():
                        self.round += 1
                        self.left = 1 / (3 - self.round)
                        return [SetTimer(event.slot, "next", 1000)]
        """,
        "mine.py:15: ZeroDivisionError: division by zero, at hospital-",
    ),
    "two messages of one phase": (
        """
        from tclearn.protocols import Justified, Message, say

        class Protocol:
            def __init__(self, me):
                self.me = me

            def step(self, event):
                if isinstance(event, Justified):
                    first = say(Message(event.slot, "vote", 0, event.value))
                    return first + say(Message(event.slot, "vote", 0, None))
        """,
        "mine.py:11: says two messages in round 0 of slot 1, each a vote; a correct hospital sends",
    ),
    "randomness": (
        """
        from random import choice
        from tclearn.protocols import Justified, Message, say

        class Protocol:
            def __init__(self, me):
                self.me = me

            def step(self, event):
                if isinstance(event, Justified):
                    return say(Message(event.slot, choice(["vote", "veto"]), 0, event.value))
        """,
        "mine.py:11: random.choice gives a new result in every replay; use random.Random(seed), ",
    ),
    "an endless loop": (
        """
        class Protocol:
            def __init__(self, me):
                self.me = me

            def step(self, event):
                while True: pass
        """,
        "mine.py:7: did not finish within 0.2 s of CPU time, at hospital-1, given Begin",
    ),
}


@pytest.mark.parametrize("way", WRONG_PROTOCOLS)
def test_what_is_wrong_with_a_protocol_is_a_sentence_with_its_line(
    way: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    text, sentence = WRONG_PROTOCOLS[way]
    (tmp_path / "mine.py").write_text(dedent(text))
    (tmp_path / "mine.yaml").write_text(SCENARIO)
    monkeypatch.setattr("tclearn.simulation.engine.protocol_plugin.STEP_SECONDS_MAX", 0.2)
    status, out, err = called("explore", tmp_path / "mine.yaml", "--limit", "20", "--allow-code")
    assert (status, out) == (2, "")
    first, *more = err.splitlines()
    assert first.startswith(f"tclearn: {sentence}")
    assert all(each.startswith("tclearn: to reproduce: tclearn explore ") for each in more)


def test_a_full_run_refuses_a_decision_that_nobody_could_check(tmp_path: Path) -> None:
    text = """
        from tclearn.protocols import Externalize, Justified

        class Protocol:
            def __init__(self, me):
                self.me = me

            def step(self, event):
                if isinstance(event, Justified):
                    return Externalize(event.slot, event.value)
        """
    (tmp_path / "mine.py").write_text(dedent(text))
    (tmp_path / "mine.yaml").write_text(SCENARIO)
    status, _, err = called("run", tmp_path / "mine.yaml", "--out", tmp_path / "r", "--allow-code")
    assert status == 2
    assert err.startswith("tclearn: mine.py:10: decides what neither it nor a quorum in one round")


def test_an_error_of_a_replication_names_its_line_and_its_cell(tmp_path: Path) -> None:
    """In a study the code runs in other processes."""
    text, sentence = WRONG_PROTOCOLS["an exception in round 3"]
    (tmp_path / "mine.py").write_text(dedent(text))
    study = "study: s\nfidelity: protocol\nscenario: {hospitals: 4, protocol: {name: mine.py}}\n"
    (tmp_path / "s.yaml").write_text(study + "question: {kind: rate, of: agreement}\n")
    words = ("--workers", "1", "--out", tmp_path / "s", "--allow-code")
    status, _, err = called("study", tmp_path / "s.yaml", *words)
    said = err.splitlines()
    assert status == 2
    assert any(each.startswith(f"tclearn: {sentence}") for each in said)
    assert said[-1].startswith("tclearn: in cell 0001, replications from ")


def test_a_setting_of_the_scenario_takes_the_place_of_an_axis(tmp_path: Path) -> None:
    """The axis and its cells are called as they were typed, whatever folder that was in."""
    words = ("--set", f"protocol.name={EXAMPLES / 'vote.py'}", "--set", "hospitals=4")
    small = (
        "--set",
        "replications=300",
        "--set",
        "sweep.adversary={silent: {question.of: termination}}",
    )
    out = tmp_path / "study"
    status, _, err = called(
        "study", "two-thirds", *words, *small, "--out", out, "--workers", "1", "--allow-code"
    )
    assert status == 0, err
    found = json.loads((out / "results.json").read_text())
    assert found["axes"][0] == {"name": "protocol.name", "values": [str(EXAMPLES / "vote.py")]}
    assert [each["interval"] for each in found["thresholds"]] == [[1, 2]]
    assert (out / "inputs" / "vote.py").read_bytes() == (EXAMPLES / "vote.py").read_bytes()


def test_the_examples_are_written_once_and_nothing_is_written_over(tmp_path: Path) -> None:
    folder = tmp_path / "examples"
    for _ in range(2):
        assert called("examples", folder)[0] == 0
    for file in EXAMPLES.iterdir():
        if file.suffix in (".py", ".yaml"):
            assert (folder / file.name).read_bytes() == file.read_bytes()
    (folder / "vote.py").write_text("mine")
    status, _, err = called("examples", folder)
    assert status == 2
    assert "vote.py exists" in err
    assert (folder / "vote.py").read_text() == "mine"
