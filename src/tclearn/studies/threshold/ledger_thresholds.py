"""The thresholds of halt, reject, accept and fork; each is the lowest over all memberships.

This module converts the results of the ledger's study (see `designs`) into `Tolerance` rows. The
study only halts the ledger by silence, so the `halt` row is then lowered if fewer hospitals suffice
in another way: by leaving one hospital without a quorum, by crashing as relays, or by lying
persistently.
"""

from collections.abc import Callable
from dataclasses import replace
from math import inf
from typing import Final

from tclearn.analysis.exploration.halting import HaltSearch, find_halt
from tclearn.config.scenario import Scenario
from tclearn.config.user_code.plugin_refs import is_plugin
from tclearn.crypto.keys.identity import NodeId
from tclearn.formatting.humanize import join_names, plural
from tclearn.simulation.adversaries import expand_faults
from tclearn.simulation.adversaries.fault_model import faulty_hospitals

from ..definition.family import Family
from ..definition.plan import StudyPlan
from ..definition.theory import family_theory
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
"""The attack named in the `halt` threshold if lying needs fewer hospitals than silence."""

SCP_STALL: Final = (
    "SCP promises a decision only once attackers fall silent: one attacker who controls message "
    "timing can stall it"
)
"""The note on a known attack, which the search for a halt does not try."""

FAILURES_ASSUMING_UNANIMITY: Final = ("reject", "accept")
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
    ("SCP with two-thirds quorums", ("protocol={}",)),
    ("PBFT", ("protocol={}", "protocol=pbft")),
)
"""The description and settings of each change that may raise a threshold, the smallest change
first."""


def read_ledger_thresholds(
    plan: StudyPlan, facts: StudyFacts, stopped: Callable[[], bool] = lambda: False
) -> dict[str, Tolerance]:
    """Return the threshold of each ledger failure.

    This also searches for a halt by Byzantine hospitals, only briefly if the study's results are
    still provisional.

    Raises:
        StudyInterruptedError: `stopped` returned True.
    """
    is_early = bool(facts.provisional)
    rows_by_failure: dict[str, list[Tolerance]] = {}
    for family, threshold in zip(plan.families, facts.thresholds, strict=True):
        failure = str(family.axes["failure"])
        tolerance = _read_threshold(family, threshold, facts)
        if failure == "halt":
            tolerance = add_stranding(family.task, tolerance)
            tolerance = _add_active_attackers(family, tolerance, stopped, is_brief=is_early)
        if failure == "cut":  # it follows the halt of the same members
            halts = rows_by_failure["halt"]
            halts[-1] = _add_cut(family, halts[-1], tolerance)
        else:
            rows_by_failure.setdefault(failure, []).append(tolerance)
    return {name: _take_least(rows) for name, rows in rows_by_failure.items()}


def find_quorum_change(scenario: Scenario, weakest: Tolerance) -> QuorumChange | None:
    """Find a quorum or protocol change that raises all ledger thresholds above `weakest`.

    Theory gives the numbers, and the search for a halt by liars must find none below them.
    """
    for purpose, settings in _CHANGES:
        variant = change_scenario(scenario, settings)
        if variant is None:
            continue
        families = plan_study(design_ledger_study(variant, list_memberships(variant))).families
        brackets = [family_theory(family) for family in families]
        if None in brackets:
            continue
        counts = [bracket.broken for bracket in brackets if bracket and bracket.broken is not None]
        break_count = min(counts, default=0)
        if break_count <= (weakest.breaks or 0):
            continue
        halt_families = [family for family in families if family.axes["failure"] == "halt"]
        searches = [_search_halt(family, break_count - 1) for family in halt_families]
        # A protocol that promises nothing while attackers go on is no remedy against them.
        is_no_remedy = weakest.attack == ACTIVE_ATTACK and any(search.note for search in searches)
        if not is_no_remedy and not any(search.reason for search in searches):
            return QuorumChange(purpose=purpose, settings=settings, breaks=break_count)
    return None


def _add_cut(family: Family, halt: Tolerance, cut: Tolerance) -> Tolerance:
    """Lower the `halt` threshold if fewer hospitals suffice when they crash and stop relaying."""
    weakest_row = _take_least([halt, cut])
    if weakest_row.attack != ATTACKS["cut"]:
        return weakest_row
    crashed = tuple(map(NodeId, cut.hospitals))
    stranded_hospitals = list_undecided(family.task, crashed, cut.seed or family.task.seed)
    do_others_decide = len(crashed) + len(stranded_hospitals) < family.size
    victims = join_names(stranded_hospitals) if do_others_decide else "all others"
    row = replace(
        weakest_row,
        stops_all=halt.stops_all,
        stranded=stranded_hospitals if do_others_decide else (),
    )
    return row.with_note(f"the crash of {join_names(crashed)} cuts off {victims}")


def _add_active_attackers(
    family: Family, silence: Tolerance, stopped: Callable[[], bool], *, is_brief: bool
) -> Tolerance:
    """Lower the `halt` threshold if persistent liars halt the ledger with fewer than silence."""
    row = silence
    for count in range(silence.tolerated or 0, 0, -1):
        search = _search_halt(family, count, stopped, is_brief=is_brief)
        if stopped():
            raise StudyInterruptedError("stopped while searching for a halt")
        if search.reason is None:
            if row is silence:
                if family.task.scenario.protocol.name == "scp":
                    search = replace(search, note=SCP_STALL)
                row = _note_search(silence, search, count)
            if is_brief and is_plugin(family.task.scenario.protocol.name):
                # A user's protocol may have a livelock, of which theory knows nothing.
                row = replace(row, decided=False, provisional=True)
            return row
        # Theory concerns silence, so it stays in the row only if silence has refuted it.
        is_refuted = silence.agrees is False
        row = replace(
            silence,
            tolerated=count - 1,
            breaks=count,
            theory=silence.theory if is_refuted else None,
            agrees=False if is_refuted else None,
            hospitals=_name_attackers(family, count),
            attack=ACTIVE_ATTACK,
            note=f"{search.reason}; if they only stay silent, it tolerates {silence.tolerated}",
            case=search.case,
            stranded=(),
            provisional=silence.provisional and count > 1,  # no run can lower a threshold of one
        )
    return row


def _note_search(silence: Tolerance, search: HaltSearch, count: int) -> Tolerance:
    """Add a note on the extent of a search in which persistent liars did not halt the ledger."""
    scope = search.note
    if search.runs and not scope:
        liars = plural(count, "attacker")
        scope = f"no halt was found in {plural(search.runs, 'run')} with {liars} active throughout"
    return replace(silence.with_note(scope), case=search.case)


def _search_halt(
    family: Family,
    count: int,
    stopped: Callable[[], bool] = lambda: False,
    *,
    is_brief: bool = False,
) -> HaltSearch:
    scenario = family.task.scenario
    liars = _name_attackers(family, count)
    return find_halt(
        scenario.protocol,
        sets_of(scenario),
        liars,
        seed=family.task.seed,
        stop=stopped,
        is_brief=is_brief,
    )


def _take_least(rows: list[Tolerance]) -> Tolerance:
    """Return the lowest threshold over all memberships; undecided or provisional if any is."""
    weakest_row = min(rows, key=lambda row: inf if row.breaks is None else row.breaks)
    provisional_rows = [row for row in rows if row.provisional]
    return replace(
        weakest_row,
        agrees=False if any(row.agrees is False for row in rows) else weakest_row.agrees,
        decided=all(row.decided for row in rows),
        provisional=bool(provisional_rows),
        note=weakest_row.note or next((row.note for row in provisional_rows), ""),
    )


def _read_threshold(family: Family, threshold: ThresholdResult, facts: StudyFacts) -> Tolerance:
    """Convert the threshold of one family of the ledger's study into a row of the result."""
    failure = str(family.axes["failure"])
    break_count = threshold.broken
    is_open = bool(threshold.provisional) or not threshold.decided
    note = (threshold.provisional or threshold.note) if is_open else ""
    if failure == "accept" and _only_stalls(facts, family, threshold):
        note = "with these attackers, no model was decided at all"

    # Runs with an idle attack are not counted. With fewer attackers they had no candidate either.
    probes = threshold.probes
    is_untested = break_count is None and not all(probe["replications"] for probe in probes)
    if is_untested:
        note = "not tested: no candidate was decided in time; try longer timeouts"

    # The attackers may depend on the seed, so the row names those of the first run that failed.
    first_failures = (probe.get("first") for probe in probes if probe["faulty"] == break_count)
    first_failure = next(first_failures, None)
    seed = None if first_failure is None else replication_seed(family.task.seed, first_failure)
    return Tolerance(
        tolerated=None if is_untested else threshold.held,
        breaks=break_count,
        theory=None if threshold.theory_interval is None else threshold.theory_interval[1],
        agrees=threshold.agrees,
        hospitals=_name_attackers(family, break_count, seed) if break_count else (),
        seed=seed,
        attack=ATTACKS[failure] if break_count else None,
        decided=threshold.decided,
        provisional=is_open,
        note=note,
        assumes_unanimity=failure in FAILURES_ASSUMING_UNANIMITY,
        members=str(family.axes.get(MEMBERS_AXIS, "")),
    )


def _name_attackers(family: Family, count: int, seed: int | None = None) -> tuple[NodeId, ...]:
    task = family.cell(count).task
    scenario = build_scenario(task, task.seed if seed is None else seed)
    attackers = faulty_hospitals(expand_faults(scenario).faults)
    return tuple(name for name in scenario.hospitals if name in attackers)


def _only_stalls(facts: StudyFacts, family: Family, threshold: ThresholdResult) -> bool:
    """Whether the runs that broke a judgement decided nothing, instead of deciding wrongly."""
    cell_id = family.cell(threshold.broken).id
    return any(
        cell.id == cell_id and not cell.measures["judgement"].get("violated")
        for cell in facts.cells
    )
