"""Gives all cells of a study the same defaults where an axis would turn one off in only some.

A `bandwidth` removes the default uplink. If only some cells did so, an unlimited bandwidth would
seem to slow a run down. `privacy` removes the local validation sets, so only its cells would train
on those patients. In a stored study, keys such as `reordering` may also have turned TCP off.

Checked scenarios are compared, so it does not matter how an axis is written. A cell keeps a value
that the scenario or an axis has chosen.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from tclearn.config.parsing.document import Document, at, find
from tclearn.config.scenario import Scenario
from tclearn.config.schema.fields import AUTO, UNLIMITED
from tclearn.config.user_code.plugin_refs import is_plugin


class Follower(NamedTuple):
    """A scenario key whose default (`auto`) is on, unless certain other keys are set."""

    path: tuple[str, str]
    off: object
    """The value that turns the key's feature off."""
    is_on: Callable[[Scenario], bool]
    list_uses: Callable[[Scenario], Iterable[object]] = lambda _: ()
    """Lists the settings of a scenario that have an effect only while the feature is on."""

    def is_left_open(self, document: Document) -> bool:
        """Whether a cell leaves the key to its default; an `auto` on an axis is a choice."""
        value = find(document.tree, self.path)
        assigned = (change.path for change in document.assignments)
        is_on_axis = any(self.path[: len(path)] == path for path in assigned)
        return value is None or (value == AUTO and not is_on_axis)


def _list_uses_of_local_sets(scenario: Scenario) -> Iterator[object]:
    validation = scenario.validation
    yield from (check for check in validation.checks if check == "local" or is_plugin(check))
    if validation.epsilon_local_ppm is not None:
        yield validation.epsilon_local_ppm
    if scenario.recall is not None:
        yield "recall"


_TCP: Final = Follower(("network", "tcp"), False, lambda scenario: scenario.network.tcp)
"""TCP is aligned only in stored studies, which may say `auto` although no cell used TCP.

A new study whose cells would differ in this way is refused.
"""
_FOLLOWERS: Final = (
    Follower(
        ("network", "uplink"),
        UNLIMITED,
        lambda scenario: scenario.network.settle().uplink_bits_per_s is not None,
    ),
    Follower(
        ("data", "local_fraction"),
        "0 %",
        lambda scenario: scenario.data.local_fraction_ppm > 0,
        _list_uses_of_local_sets,
    ),
)


def find_misaligned(
    cells: Sequence[tuple[Document, Scenario]], *, is_stored: bool
) -> Iterator[Follower]:
    """Yield the defaults that are on in some cells, and off in others.

    A default stays on if those cells alone use it, as when `recall` is compared with `privacy`.
    """
    for follower in (_TCP, *_FOLLOWERS) if is_stored else _FOLLOWERS:
        uses: dict[bool, set[object]] = {}
        for document, scenario in cells:
            if follower.is_left_open(document):
                is_on = follower.is_on(scenario)
                uses.setdefault(is_on, set()).update(follower.list_uses(scenario))
        if len(uses) == 2 and uses[True] <= uses[False]:
            yield follower


def turn_off(document: Document, followers: Iterable[Follower]) -> None:
    """Turn defaults off in the scenario of a cell, after its axes have been applied."""
    for follower in followers:
        if follower.is_left_open(document):
            section, key = follower.path
            document.tree.setdefault(section, {})
            at(document.tree, (section,))[key] = follower.off
