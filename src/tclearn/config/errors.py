"""The exceptions of tclearn's commands and functions, by cause.

Every exception keeps the default ``__init__``, so that simpy can raise it again by its arguments.
"""

from typing import Final

from tclearn.errors import Error

from .mistakes import Mistake

SHOWN_MAX: Final = 80
"""The most characters of user input that a message quotes."""


def sanitise_input(text: str) -> str:
    """Prepare user input for a message: one line, printable, of limited length."""
    escaped = text if text.isprintable() else repr(text)[1:-1]
    return escaped if len(escaped) <= SHOWN_MAX else escaped[: SHOWN_MAX - 1] + "…"


class ScenarioError(Error):
    """A scenario cannot be used.

    Each error is one message on its own line: the file and line, the YAML path, the expected and
    the found value, and a remedy.
    """

    mistakes: tuple[Mistake, ...] = ()
    """The structured errors behind the message; empty if it concerns no key of a document."""


class DataMismatchError(ScenarioError):
    """A value of a scenario does not fit its data. The arguments are a YAML path and a message.

    The caller that has the file adds the location with `Document.locating`.
    """

    def __str__(self) -> str:
        path, message = self.args
        return f"{'.'.join(map(str, path))}: {message}"


class InputChangedError(Error):
    """An input differs from the version with which the command began.

    It is not a `ScenarioError`, because a study skips the scenario variants that raise one.
    """


class DroppedSettingWarning(UserWarning):
    """An override has dropped a part of the scenario."""


class BugWarning(RuntimeWarning):
    """tclearn has violated one of its own invariants, but the run continues."""


class SimulationError(Error):
    """The simulator was used wrongly by its caller."""
