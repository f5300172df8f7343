"""Turns the failure of an optional step into a note, so that no measured threshold is lost."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager

from tclearn.config.errors import ScenarioError
from tclearn.config.user_code.plugins import PluginError
from tclearn.fl.errors import FlError
from tclearn.formatting.humanize import join_names
from tclearn.formatting.settings import advising_shell
from tclearn.osutil.engines.engine import find_unsuitable

from ..running import StudyInterruptedError


class Misfits:
    """Collects the optional steps that could not run on a scenario, such as trying one defence."""

    def __init__(self, warn: Callable[[str], None] = lambda _: None) -> None:
        """Start an empty collection; `warn` receives the error messages of custom code.

        A stored note only says where custom code failed, because the message may quote patient
        data.
        """
        self._warn = warn
        self._steps_by_reason: dict[str, list[str]] = {}

    @contextmanager
    def optional_step(self, step: str) -> Iterator[None]:
        """Wrap an optional step; if the scenario or its data are unsuitable, note why and go on."""
        try:
            with advising_shell():  # the result stores the reason
                yield
        except StudyInterruptedError:
            raise
        except (ScenarioError, FlError) as error:
            if find_unsuitable(error):
                raise  # the scenario is not at fault, and another worker would run the step
            reason, _, _ = str(error).partition("\n")
            if isinstance(error, PluginError) and error.place:  # it may quote a patient's value
                self._warn(f"'{step}' could not be tried: {reason}")
                reason = f"custom code failed at {error.place}"
            self._steps_by_reason.setdefault(reason, []).append(f"'{step}'")

    @property
    def notes(self) -> tuple[str, ...]:
        """One message for each distinct reason, naming the steps that it prevented."""
        return tuple(
            f"{join_names(steps)} could not be tried ({reason})"
            for reason, steps in self._steps_by_reason.items()
        )
