"""Prepares a testbed, which holds what all attacks on one system share.

The messages of a custom protocol are not known in advance. So some runs without liars are played
first, and the messages seen in them become the templates for lies.
"""

from collections import defaultdict
from collections.abc import Sequence
from contextlib import suppress
from random import Random
from typing import Final

from tclearn.config.user_code.plugin_refs import is_plugin
from tclearn.config.user_code.plugins import PluginError
from tclearn.consensus.statements import OwnStatement
from tclearn.simulation.engine.protocols import protocol_kind

from ..system import System
from .attacker import Episode, draw_setup
from .execution import Execution, Testbed, execute
from .lies import Lie
from .replica import Sent
from .schedule import Schedule

_SAMPLING_WORK: Final = 1000
"""The sampling budget: the number of runs times the square of the number of hospitals."""


def prepare_testbed(system: System, *, live: bool = False) -> Testbed:
    """Prepare a system for attacks.

    Termination is checked if `live` is set or the protocol promises it. A custom protocol that
    declares nothing is taken to promise termination if it ever sets a timer.
    """
    promises = protocol_kind(system.protocol).terminates
    if not is_plugin(system.protocol):
        return Testbed(system, live=live or bool(promises))
    testbed = Testbed(system)
    runs = _sample_runs(testbed)
    if promises is None:
        promises = any(plugin.has_set_timer for run in runs for plugin in run.plugins.values())
    sent = [
        broadcast for run in runs for replica in run.replicas.values() for broadcast in replica.sent
    ]
    collects = _find_collected_phases(sent)
    statements = [each for each in testbed.table if isinstance(each, OwnStatement)]
    statements.sort(key=lambda each: (each.round, each.value is None))
    kinds = {
        (statement.phase, statement.value is None, statement.more): statement
        for statement in statements
    }
    samples = [Lie(each, collects=frozenset(collects[each.phase])) for each in kinds.values()]
    return Testbed(system, samples, live=live or promises)


def _sample_runs(testbed: Testbed) -> list[Execution]:
    runs, count = [], len(testbed.hospitals)
    rng = Random(0)  # noqa: S311 (no secret; fixed, so that ids do not depend on the seed)
    with suppress(PluginError):  # the search meets it again, and reports it with a schedule
        for _ in range(max(2, _SAMPLING_WORK // count**2)):
            run = execute(testbed, Schedule(draw_setup(count, 0, rng)))
            runs.append(run)
            for _ in range(3):
                Episode(run, rng).play()
            run.heal()
    return runs


def _find_collected_phases(sent: Sequence[Sent]) -> defaultdict[str, set[str]]:
    """Map each phase to the phases whose messages a leader collects and forwards with it.

    Only point-to-point phases of the same round count.
    """
    custom_messages = [
        (broadcast, broadcast.features.statement)
        for broadcast in sent
        if isinstance(broadcast.features.statement, OwnStatement)
    ]
    directed = {statement.phase for each, statement in custom_messages if each.to is not None}
    collects: defaultdict[str, set[str]] = defaultdict(set)
    for each, statement in custom_messages:
        forwarded = (event.statement for event in each.events[:-1])
        collects[statement.phase] |= directed & {
            e.phase for e in forwarded if isinstance(e, OwnStatement) and e.round == statement.round
        }
    return collects
