"""Builds, for each failure that was found, a scenario in which `tclearn run` shows it.

The ledger's thresholds come from consensus-only runs, so a scenario is kept only after a full run
of it has failed in the same way. The user's own scenario is tried first, and then simpler ones.

A halt has two possible attacks: silence, or `ACTIVE_ATTACK`, in which the attackers keep sending
false votes. `members.keys` holds the scenario keys that consensus depends on, such as `protocol`.
"""

from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Set
from contextlib import suppress
from dataclasses import dataclass
from itertools import filterfalse
from typing import Any, Final

from tclearn.config.errors import SimulationError
from tclearn.config.parsing.document import without_none
from tclearn.config.scenario import Scenario
from tclearn.config.schema.quorum_sets import declared_quorum_sets
from tclearn.config.schema.sections import ProtocolSection
from tclearn.config.schema.units import format_duration
from tclearn.consensus.quorums.sets import QuorumSets, greatest_quorum
from tclearn.crypto.keys.identity import NodeId, natural_sort_key
from tclearn.formatting.humanize import percent_of_one, plural
from tclearn.ledger.format.block import RecordType
from tclearn.loading.scenario import iter_files
from tclearn.simulation.adversaries.expansion import expand_faults, plan_split
from tclearn.simulation.adversaries.fault_model import faulty_hospitals
from tclearn.simulation.coalition.outcome import Outcome
from tclearn.simulation.engine.findings import Invariant, Status
from tclearn.simulation.runs.stored.recorded import list_kept

from ..errors import StudyError
from ..execution.cell import build_scenario, fill_fault
from ..execution.replication import full_outcome
from ..execution.task import replication_seed
from ..running import StudyInterruptedError
from .attacks import AttackPlan, Role
from .designs import LEDGER_FAULTS, design_short_runs
from .ledger_thresholds import ACTIVE_ATTACK, ATTACKS
from .memberships import Members
from .result import FAILURES, Tolerance
from .scoring import Scorer, list_drops, mean_score

_FAULTS: Final[Mapping[str | None, Mapping[str, Any]]] = {
    **{ATTACKS[failure]: fault for failure, fault in LEDGER_FAULTS.items()},
    ATTACKS["accept"]: Role("sign-flip x20").faults[0],  # a full run needs a bad model too
    ACTIVE_ATTACK: {"kind": "mutate", "field": "value", "probability": "100 %"},
}
"""The fault that each attacker gets in a full run, by the name of the attack."""
_HEAL_US: Final = 300_000_000
"""The time at which a partition heals. It must be later than the timeouts for a candidate and its
verdicts."""
_HALT_SEEDS_MAX: Final = 10
"""The number of extra seeds on which a halt is attempted, because it may need an unlucky order of
messages."""


@dataclass(frozen=True, slots=True)
class BreakRun:
    """A full run that tries to reproduce one of the ledger's failures."""

    scenario: Scenario
    has_failed: bool
    """Whether the run showed the expected failure."""

    @property
    def attacker_count(self) -> int:
        """The number of faulty hospitals in the run."""
        return len(faulty_hospitals(expand_faults(self.scenario).faults))


def run_ledger_break(
    scenario: Scenario,
    members: Members,
    failure: str,
    row: Tolerance,
    stopped: Callable[[], bool] = lambda: False,
    *,
    is_public: bool = False,
) -> BreakRun:
    """Return the first full run that shows a ledger threshold's failure, or else the first tried.

    If it `is_public`, the default data and training replace the scenario's.

    Raises:
        StudyInterruptedError: `stopped` returned True.
        StudyError: No run can be public.
    """
    honest_names = set(members.keys["hospitals"]).difference(row.hospitals)
    attempts = list(_list_attempts(scenario, members, failure, row))
    if is_public:
        attempts = list(filterfalse(has_private_files, attempts))
        if not attempts:
            raise StudyError("it would copy the checkpoints of the custom protocol")
    for attempt in attempts:
        if stopped():
            raise StudyInterruptedError("stopped in the last runs")
        if _FAILURE_CHECKS[failure](full_outcome(attempt), honest_names):
            return BreakRun(attempt, has_failed=True)
    return BreakRun(attempts[0], has_failed=False)


def has_private_files(scenario: Scenario) -> bool:
    """Whether a stored run of a scenario could hold a user's patients."""
    checkpoints = (list_kept(file, scenario) for _, file in iter_files(scenario))
    return bool(scenario.data.files) or any(checkpoints)


def design_model_break(scorer: Scorer, attack: AttackPlan, seed_count: int) -> Scenario:
    """Return the scenario of the measured seed in which an attack lowered the score most."""
    honest_rows = scorer.honest(range(seed_count))
    (attacked_rows,) = scorer.attacked([attack], range(seed_count))
    drops = list_drops(honest_rows, attacked_rows)
    worst_index = drops.index(max(drops))

    honest_score = percent_of_one(mean_score([honest_rows[worst_index]]))
    attacked_score = percent_of_one(mean_score([attacked_rows[worst_index]]))
    description = (
        f"The test score is {attacked_score}, and {honest_score} without these faults: "
        f"the largest drop in {plural(seed_count, 'seed')}."
    )
    return design_attacked_run(scorer, attack, worst_index, description)


def design_attacked_run(
    scorer: Scorer, attack: AttackPlan, index: int, description: str
) -> Scenario:
    """The scenario of replication `index` under an attack."""
    task = attack.apply_to(scorer.control.task)
    scenario = build_scenario(task, replication_seed(task.seed, index))
    return scenario.model_copy(update={"description": description})


def _list_attempts(
    scenario: Scenario, members: Members, failure: str, row: Tolerance
) -> Iterator[Scenario]:
    """Yield the scenarios that may show a failure, the closest to the user's first."""
    attackers = tuple(map(NodeId, row.hospitals))
    faults = fill_fault(_FAULTS.get(row.attack, {}), attackers)
    is_drawn = scenario.protocol.voters is not None  # then the first attacker leads round 1
    if failure == "fork" and is_drawn:
        faults = [{**LEDGER_FAULTS["fork"], "hospitals": list(attackers)}]
    elif failure == "fork":
        attackers, faults = _plan_fork(members, attackers)

    # Full runs are slow, so each has only the rounds that its failure needs.
    rounds = 1
    if row.attack == ACTIVE_ATTACK:
        # The liars falsify only the votes that they send, so they still decide the block. They
        # then fall silent, because the honest hospitals could otherwise catch up from them.
        rounds = 2
        faults += fill_fault({"kind": "silence", "from_round": 2}, attackers)
        faults += _divide_votes(members, attackers)
    if failure == "accept" and attackers and not is_drawn:  # the bad model needs their turn
        leaders = sorted(members.keys["hospitals"], key=natural_sort_key)
        rounds += min(map(leaders.index, attackers))
    effect = "a hospital is cut off" if row.stranded else FAILURES[failure]
    description = f"With {plural(len(attackers), 'attacker')}, {effect}."

    runs = list(design_short_runs(scenario, members, faults, rounds, description))
    if failure != "halt":
        yield from runs
        return

    # A short time limit must not be mistaken for a halt. The simplified scenario has an hour.
    runs = [run for run in runs if run.time_limit_us >= 2 * _HEAL_US]
    # `row.seed` is the seed of the consensus-only run that halted. If the network is a random
    # graph, that seed gives the same graph, so that the same hospitals relay the messages.
    further_seeds = (replication_seed(scenario.seed, index) for index in range(_HALT_SEEDS_MAX))
    for seed in dict.fromkeys((scenario.seed, row.seed or scenario.seed, *further_seeds)):
        if is_drawn and seed != scenario.seed:
            break  # it would draw other voters
        yield runs[0].model_copy(update={"seed": seed})
    yield from runs[1:]


def _plan_fork(
    members: Members, liars: tuple[NodeId, ...]
) -> tuple[tuple[NodeId, ...], list[dict[str, Any]]]:
    """Return the Byzantine hospitals and the faults that fork a full run.

    It may need more of them than the consensus-only run, where they could also lie about their
    quorum sets.
    """
    with suppress(SimulationError):  # the coalition is too large to tell
        # Without `deletion`, the attackers cannot lie about their quorum sets.
        plan = plan_split(_read_sets(members), None, deletion=False)
        if members.keys["protocol"]["name"] == "scp" and len(plan.liars) > len(liars):
            faults = [without_none(fault.model_dump(mode="json")) for fault in plan.faults]
            return plan.liars, faults
    return liars, [dict(LEDGER_FAULTS["fork"])]


def _divide_votes(members: Members, liars: tuple[NodeId, ...]) -> list[dict[str, Any]]:
    """A partition that heals, in which only one minimal quorum with the liars sees the candidate.

    The others vote for the empty block meanwhile, so neither value has a quorum without the liars.
    """
    sets = _read_sets(members)
    _leader, *followers = sorted(sets, key=natural_sort_key)
    outsiders: list[NodeId] = []
    for name in followers:
        if name not in liars and greatest_quorum(sets.keys() - {*outsiders, name}, sets):
            outsiders.append(name)
    if not outsiders:
        return []
    groups = [[name for name in sets if name not in outsiders], outsiders]
    return [{"kind": "partition", "groups": groups, "heal": format_duration(_HEAL_US)}]


def _read_sets(members: Members) -> QuorumSets:
    protocol = ProtocolSection.model_validate(members.keys["protocol"])
    return declared_quorum_sets(protocol, members.keys["hospitals"])


def _shows_halt(outcome: Outcome, honest_names: Set[str]) -> bool:
    return any(row.instance in honest_names and not row.ended for row in outcome.instances)


def _shows_refusal(outcome: Outcome, honest_names: Set[str]) -> bool:
    """Whether a run accepted no model, although all honest hospitals voted for one.

    Without liars, it is enough that no model was accepted.
    """
    has_liars = len(honest_names) < len(outcome.instances)
    all_honest_accepted = {True} in _collect_verdicts(outcome, honest_names).values()
    return not outcome.accepted_count and (all_honest_accepted or not has_liars)


def _shows_adoption(outcome: Outcome, honest_names: Set[str]) -> bool:
    verdicts = _collect_verdicts(outcome, honest_names)
    accepted_heights = (row.height for row in outcome.rounds if row.type is RecordType.ACCEPTED)
    return any(verdicts.get(height) == {False} for height in accepted_heights)


def _shows_fork(outcome: Outcome, _honest_names: Set[str]) -> bool:
    return outcome.findings[Invariant.AGREEMENT].status is Status.VIOLATED


def _collect_verdicts(outcome: Outcome, honest_names: Set[str]) -> dict[int, set[bool]]:
    """The distinct verdicts of the honest hospitals, by slot."""
    verdicts = defaultdict(set)
    for verdict in outcome.verdicts:
        if verdict.instance in honest_names:
            verdicts[verdict.slot].add(verdict.accept)
    return verdicts


_FAILURE_CHECKS: Final[Mapping[str, Callable[[Outcome, Set[str]], bool]]] = {
    "halt": _shows_halt,
    "reject": _shows_refusal,
    "accept": _shows_adoption,
    "fork": _shows_fork,
}
"""For each ledger failure, a test of whether a full run shows it, given the honest hospitals."""
