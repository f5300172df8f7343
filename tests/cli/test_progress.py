"""Long work says how far it is, on a terminal and without one."""

import pytest

from tclearn.cli import bar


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
