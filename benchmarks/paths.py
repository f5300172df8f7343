"""How much code the simplest round runs, and how many calls one vote passes on its way.

The round is the scenario `honest` with one round: plaintext updates, majority voting, no faults.
`python -m benchmarks.house` prints both measures.
"""

import heapq
import inspect
import sys
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from tempfile import TemporaryDirectory
from types import CodeType, FrameType
from typing import Any
from unittest.mock import patch

import tclearn
from tclearn.consensus.messages import Receive
from tclearn.consensus.protocols.majority import MajorityNode
from tclearn.scenarios.coalition.run import simulate
from tclearn.scenarios.runtime import clock
from tclearn.scenarios.runtime.driver import NodeDriver

_PACKAGE = f"{Path(tclearn.__file__).parent}/"

Event = tuple[CodeType, ...]
"""The calls in progress when a clock event hands something on, the outermost first."""


def module_of(code: CodeType) -> str:
    """The file of a function, relative to the package."""
    return code.co_filename.removeprefix(_PACKAGE)


@dataclass(slots=True)
class Paths:
    """Follows the calls of one simulation."""

    functions: set[CodeType] = field(default_factory=set)
    """The named functions of tclearn that `simulate` runs, properties included."""
    vote: tuple[Event, ...] = ()
    """The first vote's way, from the sender's `carry_out` to `step` of the receiver's protocol.
    Calls that return before it is handed on, such as signing and verifying, are not on the way."""
    _simulating: bool = False
    _causes: dict[int, tuple[Event, ...]] = field(default_factory=dict)
    _current: tuple[Event, ...] = ()

    def profile(self, frame: FrameType, event: str, _: object) -> None:
        """Take note of a call or a return."""
        code = frame.f_code
        if code is simulate.__code__:
            self._simulating = event != "return"
        if event != "call" or not self._simulating or not code.co_filename.startswith(_PACKAGE):
            return
        if code.co_flags & inspect.CO_OPTIMIZED and not code.co_name.startswith("<"):
            self.functions.add(code)
        if code is MajorityNode.step.__code__ and isinstance(frame.f_locals["event"], Receive):
            self.vote = self.vote or self._way_to(frame)

    def push(self, queue: list[Any], entry: Any) -> None:
        """Schedule a clock event, and remember the calls that led to it."""
        self._causes[id(entry)] = self._way_to(inspect.currentframe())
        heapq.heappush(queue, entry)

    def pop(self, queue: list[Any]) -> Any:
        """Start a clock event."""
        entry = heapq.heappop(queue)
        self._current = self._causes.pop(id(entry), ())
        return entry

    def _way_to(self, frame: FrameType | None) -> tuple[Event, ...]:
        calls = tuple(_stack(frame))[::-1]
        begins = calls[0] is NodeDriver.carry_out.__code__
        return (calls,) if begins else (*self._current, calls)


def _stack(frame: FrameType | None) -> Iterator[CodeType]:
    """Yield our calls in progress, outwards to the clock or to the output of a node."""
    while frame is not None and frame.f_code is not clock.Clock.play.__code__:
        if frame.f_code.co_filename.startswith(_PACKAGE):
            yield frame.f_code
        if frame.f_code is NodeDriver.carry_out.__code__:
            return
        frame = frame.f_back


def followed() -> Paths:
    """Run the simplest round. Caches hide some functions unless it is the process's first run."""
    paths = Paths()
    with (
        TemporaryDirectory() as folder,
        patch.multiple(clock, heappush=paths.push, heappop=paths.pop, WINDOW_US=sys.maxsize),
        patch("simpy.core.heappush", paths.push),
    ):
        sys.setprofile(paths.profile)
        try:
            tclearn.run("honest", Path(folder, "run"), settings=["rounds=1"])
        finally:
            sys.setprofile(None)
    return paths
