"""The API for stateful adversaries: write a file with a class `Adversary`.

    class Adversary:
        def __init__(self, coalition): ...      # whom it may corrupt, and how many at once
        def step(self, event): ...              # handles an event, returns the moves to make

Events are `Start`, `Corrupted`, `Heard`, `Speaks` and `Woken`; moves are `Corrupt`, `Release`,
`Send` and `Wake`. A stateless attack is just a function: ``lie(message, receiver, values)``.
docs/reference/protocols.md is the guide, and examples/adversary.py an example.
"""

from tclearn.simulation.engine.adversary_api import (
    CoalitionView,
    Corrupt,
    Corrupted,
    Heard,
    Release,
    Send,
    Speaks,
    Start,
    Wake,
    Woken,
)

__all__ = [
    "CoalitionView",
    "Corrupt",
    "Corrupted",
    "Heard",
    "Release",
    "Send",
    "Speaks",
    "Start",
    "Wake",
    "Woken",
]
