"""Small, quick runs made in this process, with the files that `tclearn run` writes."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

import tclearn.cli.commands.runs as command

SMALL = """
scenario: small
seed: 7
rounds: 4
hospitals: 4
model: {kind: logistic}
training: {epochs: 1}
signature: Ed25519
ledger: {checkpoint_every: 2}
faults:
  - {kind: poison, hospital: hospital-4, attack: sign-flip, from_round: 4, factor: 20}
"""
"""A scenario of four rounds, the last of which is poisoned and rejected."""
END = 5
"""The height of the end block in a run of `SMALL`."""


def recorded(folder: Path, *overrides: str, events: int | None = None, text: str = SMALL) -> Path:
    """Run a scenario as the command does, and return the run directory.

    Args:
        folder: Where to put the scenario and the run.
        overrides: As after ``--set``.
        events: After how many events of the simulation a signal comes; None for never.
        text: The scenario.
    """
    folder.mkdir(exist_ok=True)
    scenario, run = folder / "small.yaml", folder / "run"
    scenario.write_text(text, "utf-8")
    with patch.object(command, "stop_on_signal", lambda _message: _stopping(events)):
        command.run(str(scenario), out=run, overrides=list(overrides), quiet=True)
    return run


class _Stop:
    def __init__(self, events: int | None) -> None:
        self._left = events

    def signal(self) -> int | None:
        """Return SIGTERM once the given number of events has passed."""
        if self._left is None:
            return None
        self._left -= 1
        return 15 if self._left < 0 else None


@contextmanager
def _stopping(events: int | None) -> Iterator[_Stop]:
    yield _Stop(events)
