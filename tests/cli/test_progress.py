"""Long work says how far it is, on a terminal and without one."""

import re
from types import SimpleNamespace

import pytest

from tclearn.cli.run_progress import showing_run
from tclearn.cli_toolkit import bar
from tclearn.ledger.format.block import RecordType
from tclearn.loading.scenario import load
from tests.support.program import called


def test_without_a_terminal_there_is_a_line_now_and_then(monkeypatch: pytest.MonkeyPatch) -> None:
    now_s = 0.0
    said: list[str] = []
    monkeypatch.setattr(bar, "monotonic", lambda: now_s)
    monkeypatch.setattr(bar, "write_stderr", said.append)
    for hidden in (False, True):
        with bar.progress_bar(hidden=hidden) as progress:
            task = progress.add_task("auditing", total=200)
            for _ in range(15):
                now_s += 10
                progress.advance(task, 10)
            progress.tell("a result")
            progress.update(task, completed=180, description="judging again")
            now_s += bar.SILENCE_MAX_S
            progress.update(task, completed=200)
    assert said == ["auditing, 30 %", "auditing, 60 %", "judging again, 100 %"]


def test_the_remaining_time_is_told_among_slow_rounds(monkeypatch):
    now_s, said = 0.0, []
    monkeypatch.setattr(bar, "monotonic", lambda: now_s)
    monkeypatch.setattr(bar, "write_stderr", said.append)
    with bar.progress_bar(remaining=True) as progress:
        progress.step("loading", total=20)
        for number in (1, 2, 3):
            now_s += 40
            progress.step(f"round {number}", number)
            progress.tell("accepted")
    assert said == ["round 2, 10 %, about 12 min left"]


def test_the_bar_of_a_run_counts_rounds_and_then_names_the_baselines(monkeypatch):
    said = []
    monkeypatch.setattr(bar, "SILENCE_MAX_S", 0)
    monkeypatch.setattr(bar, "write_stderr", said.append)
    monkeypatch.setattr("tclearn.cli.run_progress.round_line", lambda *_, **__: "a round")
    with showing_run(load("fedavg", ["rounds=4"]), quiet=False, verbose=True) as shown:
        said.clear()
        block = {"type": RecordType.ACCEPTED, "global_score": None, "decided_us": 0}
        for height, round_count in ((5, 2), (9, 4), (10, 4)):  # as with masks
            shown.round(SimpleNamespace(height=height, round_count=round_count, **block))
        shown.baselines(5, 10)
        shown.baselines(10, 10)
    assert [int(re.search(r"(\d+) %", line)[1]) for line in said] == [40, 80, 80, 80, 80]
    assert "5 of 10" in said[-2]
    assert said[-1].startswith("scoring on the test set")


@pytest.mark.slow
def test_a_run_shows_each_round_of_the_trial_for_its_step_limit(monkeypatch, tmp_path):
    monkeypatch.setattr(bar, "SILENCE_MAX_S", 0)
    _, _, said = called("run", "honest", "--set", "rounds=3", "--out", tmp_path / "run")
    assert re.findall(r"calibrating the step limit, round (\d) of 3", said) == ["1", "2", "3"]


@pytest.mark.slow
@pytest.mark.parametrize("is_quiet", [False, True])
def test_a_run_says_that_it_reads_the_data_which_name_its_hospitals(
    monkeypatch, tmp_path, is_quiet
):
    said = []
    monkeypatch.setattr(bar.Bar, "step", lambda _, what, *__, **___: said.append(what))
    (tmp_path / "t.csv").write_text("x,ill,site\n1,0,a\n2,1,b\n")
    data = "{source: t.csv, label: ill, patient: each-row, site: site}"
    (tmp_path / "s.yaml").write_text(f"{{scenario: s, hospitals: by-site, data: {data}}}")
    called("run", tmp_path / "s.yaml", "--out", tmp_path / "run", *["--quiet"] * is_quiet)
    assert said[:1] == ([] if is_quiet else ["reading the data"])
