"""Passes the results of a run or study to the caller's `on_result` function."""

import signal
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, TypeAlias

from tclearn.config.user_code.plugins import seeded_for_code
from tclearn.errors import Error
from tclearn.fl.training.process_settings import settings_restored
from tclearn.osutil.signals import Stop, stop_on_signal

OnResult: TypeAlias = Callable[[dict[str, Any]], object]


class Listener:
    """Calls `on_result` so that it cannot change a result, and stops the work if it raises."""

    def __init__(self, on_result: OnResult | None) -> None:
        if not (on_result is None or callable(on_result)):
            raise Error(f"on_result: expected a function, found {type(on_result).__name__}")
        self._on_result = on_result
        self._call_count = 0
        self._error: BaseException | None = None
        self._stop = Stop("")

    @contextmanager
    def stopping(self, words: str) -> Iterator[Stop]:
        """Like `stop_on_signal`, but an exception of `on_result` asks for a stop too."""
        with stop_on_signal(words) as self._stop:
            yield self._stop

    def tell(self, row: dict[str, Any]) -> None:
        """Pass a row on, unless an earlier call has raised an exception."""
        if self._on_result is None or self._error is not None:
            return
        self._call_count += 1
        try:
            # Custom code draws from the global generators, and training uses torch's settings.
            with seeded_for_code(self._call_count), settings_restored():
                self._on_result(row)
        except BaseException as error:  # also a call of `sys.exit`
            self._error = error
            self._stop.request(signal.SIGINT)

    def raise_if_failed(self) -> None:
        """Raise the exception of `on_result`, once the work has stopped and is saved."""
        if self._error is not None:
            raise self._error
