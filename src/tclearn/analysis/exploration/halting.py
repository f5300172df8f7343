"""Searches for an active attack that halts a coalition which mere silence would not halt.

Two attacks are tried: a leader that proposes different blocks to different hospitals, and a
livelock, in which Byzantine hospitals keep a timely network busy without a decision.
"""

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import islice
from typing import Final

from tclearn.config.schema.sections import ProtocolSection
from tclearn.config.user_code.plugin_refs import is_plugin
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.consensus_only.properties import Property
from tclearn.simulation.engine.own_properties import EXCUSED_STALL, NOTES

from .schedules.guided import scale_run_count
from .schedules.livelock import LivelockSearch
from .schedules.sampling import prepare_testbed
from .schedules.schedule import LIAR, Schedule, Setup
from .schedules.timely import replay
from .searches import count_default_runs
from .system import make_system

_SPLITS_MAX: Final = 5
"""The maximum number of ways tried in which an equivocating leader divides the honest hospitals."""
_BUILT_IN_RUNS: Final = 100
"""The number of livelock search runs for a built-in protocol with four hospitals."""
ONLY_ONCE_SILENT: Final = (
    "this protocol promises a decision only once attackers fall silent; "
    "one that goes on may delay it without limit"
)
_NO_PROMISE: Final = "this protocol promises no decision, so it was not searched for a livelock"
_EQUIVOCATING_LEADER: Final = (
    "a leader that proposes two blocks keeps every honest hospital from deciding"
)


@dataclass(frozen=True, slots=True)
class HaltSearch:
    """The result of a search for a halt."""

    runs: int
    reason: str | None = None
    """How the Byzantine hospitals halted the coalition; None if no run halted."""
    case: str | None = None
    """The id of the run that violated a property, for `tclearn explore --termination --case`."""
    note: str = ""
    """A caveat, such as a guarantee that the protocol lacks, for a search that found no halt."""


def find_halt(
    section: ProtocolSection,
    quorum_sets: Mapping[NodeId, QuorumSet],
    liars: Collection[NodeId],
    *,
    seed: int = 0,
    stop: Callable[[], bool] = lambda: False,
    is_brief: bool = False,
) -> HaltSearch:
    """Try an equivocating leader, then a livelock if the protocol promises to resist one.

    Nothing is played without liars, or if they block a hospital: then their silence is enough.
    A brief search is one run, with the leader's most promising lie.

    Raises:
        PluginError: A custom protocol failed.
    """
    testbed = prepare_testbed(make_system(section, quorum_sets, seed), live=True)
    note = "" if testbed.terminates_under_attack else ONLY_ONCE_SILENT
    liar_positions = [index for index, each in enumerate(testbed.hospitals) if each in liars]
    count = len(testbed.hospitals)
    run_count = 0
    for setup in islice(
        _list_equivocating_leaders(count, liar_positions), 1 if is_brief else _SPLITS_MAX
    ):
        run = replay(testbed, Schedule(setup, heals=True))
        if run.blocked:
            return HaltSearch(0, note=note)
        run_count += 1
        if run.violation is not None and run.violation.property is Property.TERMINATION:
            return HaltSearch(run_count, _EQUIVOCATING_LEADER, str(run.schedule()), note)
    if testbed.terminates is False:
        return HaltSearch(run_count, note=_NO_PROMISE)
    if is_brief or not run_count or not testbed.terminates_under_attack:
        return HaltSearch(run_count, note=note)
    runs = count_default_runs(count)
    if not is_plugin(section.name):
        runs = scale_run_count(_BUILT_IN_RUNS, count, power=2)
    search = LivelockSearch(testbed, liar_positions, seed, stop)
    while not (search.over or search.coverage.runs == runs or stop()):
        search.play()
    run_count += search.coverage.runs
    counterexample = search.found
    if counterexample is None:
        is_excused = EXCUSED_STALL in search.marks
        return HaltSearch(run_count, note=NOTES[EXCUSED_STALL] if is_excused else "")
    violation = counterexample.violation
    if violation.property is Property.TERMINATION:
        return HaltSearch(run_count, violation.reason, str(counterexample.case))
    ending = f"the search for a halt ended at a violation of {violation.property.value}"
    return HaltSearch(
        run_count, case=str(counterexample.case), note=f"{ending}: {violation.reason}"
    )


def _list_equivocating_leaders(count: int, lying: Sequence[int]) -> Iterator[Setup]:
    """Yield setups in which a Byzantine leader gives some honest hospitals A, and the others B."""
    honest = [index for index in range(count) if index not in lying]
    # An even split is the likeliest to leave both values without a quorum.
    sizes = sorted(range(1, len(honest)), key=lambda size: abs(2 * size - len(honest)))
    for size in sizes if lying else ():
        values = {index: "A" if rank < size else "B" for rank, index in enumerate(honest)}
        yield Setup(lying[0], "".join(values.get(index, LIAR) for index in range(count)))
