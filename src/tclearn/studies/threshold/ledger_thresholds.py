"""Halt, reject, accept and fork: each the least threshold of any membership of a scenario."""

from collections.abc import Callable
from dataclasses import replace
from math import inf
from typing import Final

from tclearn.analysis.exploration.halting import HaltSearch, find_halt
from tclearn.config.scenario import Scenario
from tclearn.crypto.keys.identity import NodeId
from tclearn.formatting.humanize import join_names, plural
from tclearn.simulation.adversaries import expand_faults
from tclearn.simulation.adversaries.fault_model import faulty_hospitals

from ..definition.family import Family
from ..definition.plan import StudyPlan
from ..estimation.theory import family_theory
from ..execution.cell import build_scenario
from ..execution.task import replication_seed
from ..faults.placement import sets_of
from ..results_schema import StudyFacts, ThresholdResult
from ..running import StudyInterruptedError
from .designs import MEMBERS_AXIS, change_scenario, design_ledger_study, plan_study
from .memberships import list_memberships
from .result import QuorumChange, Tolerance
from .stranding import add_stranding, list_undecided

ACTIVE_ATTACK: Final = "persistent lies"
"""The attack of the row `halt` if it takes fewer hospitals than silence."""

OF_UNANIMOUS_VOTES: Final = ("reject", "accept")
"""The failures whose thresholds assume that all honest hospitals give the same verdict."""

ATTACKS: Final = {
    "halt": "silence",
    "reject": "always reject",
    "accept": "always accept",
    "fork": "equivocation",
    "cut": "crashed relays",
}
"""The attack of each failure in the ledger's study."""

_CHANGES: Final = (
    ("two-thirds quorums", ("protocol.rule=two-thirds",)),
    ("two-thirds quorums", ("protocol.rule=two-thirds", "protocol.quorum_sets=none")),
    ("SCP with two-thirds quorums", ("protocol={name: scp}",)),
    ("PBFT", ("protocol={name: pbft}",)),
)
"""Purpose and settings of what may raise a threshold, the smallest change first."""


def read_ledger_thresholds(
    plan: StudyPlan, facts: StudyFacts, stopped: Callable[[], bool] = lambda: False
) -> dict[str, Tolerance]:
    """The row of each failure. After the study's last pass, liars also try to halt the ledger.

    Raises:
        StudyInterruptedError: `stopped` returned True.
    """
    by_failure: dict[str, list[Tolerance]] = {}
    for family, threshold in zip(plan.families, facts.thresholds, strict=True):
        failure = str(family.axes["failure"])
        tolerance = _read_threshold(family, threshold, facts)
        if failure == "halt":
            tolerance = add_stranding(family.task, tolerance)
        if failure == "halt" and not facts.provisional:
            tolerance = _add_active_attackers(family, tolerance, stopped)
        if failure == "cut":  # it follows the halt of the same members
            by_failure["halt"].append(_add_cut(family, by_failure["halt"].pop(), tolerance))
        else:
            by_failure.setdefault(failure, []).append(tolerance)
    return {name: _take_least(each) for name, each in by_failure.items()}


def find_quorum_change(scenario: Scenario, weakest: Tolerance) -> QuorumChange | None:
    """The first change with which every failure of the ledger takes more hospitals than this one.

    Theory gives the numbers, and the search for a halt by liars must find none below them.
    """
    for purpose, settings in _CHANGES:
        changed = change_scenario(scenario, settings)
        if changed is None:
            continue
        families = plan_study(design_ledger_study(changed, list_memberships(changed))).families
        brackets = [family_theory(family) for family in families]
        if None in brackets:
            continue
        fewest = min((e.broken for e in brackets if e and e.broken is not None), default=0)
        if fewest <= (weakest.breaks or 0):
            continue
        halts = [_search_halt(e, fewest - 1) for e in families if e.axes["failure"] == "halt"]
        # A protocol that promises nothing while attackers go on is no remedy against them.
        is_no_remedy = weakest.attack == ACTIVE_ATTACK and any(each.note for each in halts)
        if not is_no_remedy and not any(each.reason for each in halts):
            return QuorumChange(purpose=purpose, settings=settings, breaks=fewest)
    return None


def _add_cut(family: Family, halt: Tolerance, cut: Tolerance) -> Tolerance:
    """Lower the row `halt` if it takes fewer hospitals whose relays fail with them."""
    least = _take_least([halt, cut])
    if least.attack != ATTACKS["cut"]:
        return least
    crashed = tuple(map(NodeId, cut.hospitals))
    undecided = list_undecided(family.task, crashed, cut.seed or family.task.seed)
    do_others_decide = len(crashed) + len(undecided) < family.size
    victims = join_names(undecided) if do_others_decide else "all others"
    lowered = replace(
        least, stops_all=halt.stops_all, stranded=undecided if do_others_decide else ()
    )
    return lowered.with_note(f"the crash of {join_names(crashed)} cuts off {victims}")


def _add_active_attackers(
    family: Family, silence: Tolerance, stopped: Callable[[], bool]
) -> Tolerance:
    """Lower the threshold of silence if fewer hospitals that keep lying halt the ledger."""
    halted = silence
    for count in range(silence.tolerated or 0, 0, -1):
        search = _search_halt(family, count, stopped)
        if stopped():
            raise StudyInterruptedError("stopped while searching for a halt")
        if search.reason is None:
            return halted if halted is not silence else _note_search(silence, search, count)
        # Theory concerns silence, so it stays in the row only if silence has refuted it.
        is_refuted = silence.agrees is False
        halted = replace(
            silence,
            tolerated=count - 1,
            breaks=count,
            theory=silence.theory if is_refuted else None,
            agrees=False if is_refuted else None,
            hospitals=_name_attackers(family, count),
            attack=ACTIVE_ATTACK,
            note=f"{search.reason}; of silent hospitals it tolerates {silence.tolerated}",
            case=search.case,
            stranded=(),
        )
    return halted


def _note_search(silence: Tolerance, search: HaltSearch, count: int) -> Tolerance:
    """Say how far attackers that go on were tried, if they did not halt the ledger."""
    scope = search.note
    if search.runs and not scope:
        liars = plural(count, "attacker")
        scope = f"no halt was found in {plural(search.runs, 'run')} in which {liars} kept lying"
    return replace(silence.with_note(scope), case=search.case)


def _search_halt(
    family: Family, count: int, stopped: Callable[[], bool] = lambda: False
) -> HaltSearch:
    scenario = family.task.scenario
    liars = _name_attackers(family, count)
    return find_halt(
        scenario.protocol, sets_of(scenario), liars, seed=family.task.seed, stop=stopped
    )


def _take_least(memberships: list[Tolerance]) -> Tolerance:
    """The threshold of the weakest membership, which is only as certain as all the others."""
    least = min(memberships, key=lambda each: inf if each.breaks is None else each.breaks)
    doubtful = [each for each in memberships if each.provisional]
    return replace(
        least,
        agrees=False if any(each.agrees is False for each in memberships) else least.agrees,
        decided=all(each.decided for each in memberships),
        provisional=bool(doubtful),
        note=least.note or next((each.note for each in doubtful), ""),
    )


def _read_threshold(family: Family, threshold: ThresholdResult, facts: StudyFacts) -> Tolerance:
    failure = str(family.axes["failure"])
    broken = threshold.broken
    is_open = bool(threshold.provisional) or not threshold.decided
    note = (threshold.provisional or threshold.note) if is_open else ""
    if failure == "accept" and _only_stalls(facts, family, threshold):
        note = "with them no model was decided, good or bad"
    # Runs with an idle attack are not counted. With fewer attackers they had no candidate either.
    is_untested = broken is None and not all(probe["replications"] for probe in threshold.probes)
    if is_untested:
        note = "not tested: no candidate was decided in time; try longer timeouts"
    firsts = (probe.get("first") for probe in threshold.probes if probe["faulty"] == broken)
    first = next(firsts, None)
    seed = None if first is None else replication_seed(family.task.seed, first)
    return Tolerance(
        tolerated=None if is_untested else threshold.held,
        breaks=broken,
        theory=None if threshold.theory_interval is None else threshold.theory_interval[1],
        agrees=threshold.agrees,
        hospitals=_name_attackers(family, broken, seed) if broken else (),
        seed=seed,
        attack=ATTACKS[failure] if broken else None,
        decided=threshold.decided,
        provisional=is_open,
        note=note,
        assumes_unanimity=failure in OF_UNANIMOUS_VOTES,
        members=str(family.axes.get(MEMBERS_AXIS, "")),
    )


def _name_attackers(family: Family, count: int, seed: int | None = None) -> tuple[NodeId, ...]:
    task = family.cell(count).task
    scenario = build_scenario(task, task.seed if seed is None else seed)
    attackers = faulty_hospitals(expand_faults(scenario).faults)
    return tuple(name for name in scenario.hospitals if name in attackers)


def _only_stalls(facts: StudyFacts, family: Family, threshold: ThresholdResult) -> bool:
    """Whether the runs that broke a judgement decided nothing, instead of deciding wrongly."""
    broken = family.cell(threshold.broken).id
    return any(
        cell.id == broken and not cell.measures["judgement"].get("violated") for cell in facts.cells
    )
