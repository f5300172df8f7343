"""Reads chosen events from the trace of a run."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any


def read_events(trace: Path, *events: str) -> Iterator[dict[str, Any]]:
    """Yield the trace lines of some events; the others, up to millions, are not parsed."""
    wanted = {event.encode() for event in events}
    with trace.open("rb") as file:
        for line in file:
            if line.partition(b'"event": "')[2].partition(b'"')[0] in wanted:
                yield json.loads(line)
