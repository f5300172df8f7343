"""Counts how often each call has lost its worker, so that no call is submitted for ever."""

import pickle
from collections import defaultdict
from collections.abc import Callable, Hashable
from concurrent.futures import Future
from typing import Any
from weakref import WeakKeyDictionary


class LossCounter:
    """Counts how often each call lost its worker. A resubmitted call is known by its pickle."""

    def __init__(self) -> None:
        self._calls: WeakKeyDictionary[Future[Any], Callable[[], Any]] = WeakKeyDictionary()
        self._incidents: defaultdict[int, set[Hashable]] = defaultdict(set)
        """The incidents that each lost call has met, by the hash of the pickled call."""

    def watch(self, future: Future[Any], call: Callable[[], Any]) -> None:
        """Note the call that a future stands for."""
        self._calls[future] = call

    def count(self, lost: Future[Any], incident: Hashable) -> int:
        """Record that a call was lost in `incident`; return its number of distinct incidents."""
        incidents = self._incidents[_identify(self._calls.pop(lost, None))]
        incidents.add(incident)
        return len(incidents)

    def count_earlier(self, call: Callable[[], Any]) -> int:
        """The number of distinct incidents, such as crashed pools, that have lost a call."""
        return len(self._incidents.get(_identify(call), ())) if self._incidents else 0


def _identify(call: Callable[[], Any] | None) -> int:
    return hash(pickle.dumps(call))
