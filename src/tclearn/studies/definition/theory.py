"""Predicts from the quorum sets which faults a property survives, to compare with the runs.

In the table, *liars* are the faulty hospitals. They *block* if the others have no quorum without
them, and they *convince* a hospital if they form a quorum for it. n is the number of hospitals, and
q the quorum size.

| fault | property | it survives as long as |
|---|---|---|
| split, or any adversary | agreement | the liars are fewer than it takes to split the others |
| any adversary | accountability | always: nobody honest convicts itself |
| silence, crash | termination, judgement | the others contain a quorum, and can reach it |
| bias reject | judgement | the others convince everybody: the liars do not block |
| bias accept | judgement | the liars do not convince anybody |
| poison that accepts | judgement | they do not convince anybody, or none of them leads |
| silence, crash, bias | agreement | always, where any two quorums meet |
| silence, crash | validity | always |

Hospitals that the scenario keeps down throughout belong to no quorum. Theory makes no statement
about its other faults, other attacks, lossy networks or random verdicts.
The numbers come from `bounds`, which shares no code with the protocols or the attacks.

If voters are drawn, `config.capture` gives the rates of forks by a split, and of halts by silence
or crashes. A custom rule may elect the voters, so it has no theory.

A hospital is assumed to decide whenever one of its quorums runs. SCP does not promise that if
quorums are disjoint, because the rest of a quorum can decide without it. A measured halt may then
need fewer faults than predicted.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from itertools import cycle
from math import comb
from typing import Final, Literal

from pydantic import TypeAdapter, ValidationError

from tclearn.config.capture import Lottery, compute_capture, make_lottery
from tclearn.config.faults import Bias, Crash, Fault, Poison, Silence, Split
from tclearn.config.scenario import Scenario
from tclearn.config.schema.units import PPM
from tclearn.config.user_code.plugin_refs import is_plugin
from tclearn.crypto.keys.identity import NodeId, natural_sort_key
from tclearn.simulation.adversaries import FaultTimeline
from tclearn.simulation.adversaries.expansion import find_unusable
from tclearn.simulation.adversaries.fault_model import is_down_throughout
from tclearn.simulation.consensus_only.trial import Verdicts
from tclearn.simulation.engine.network import find_relay_graph
from tclearn.simulation.engine.network.bounds import is_reliable
from tclearn.simulation.engine.protocols import protocol_kind

from ..bounds.quorums import Power, Quorums, quorums_of
from ..definition.family import Cell, Family, Question
from ..errors import StudyError
from ..execution.cell import SPLIT, fill_fault, find_unfit_for, parse_roles
from ..execution.task import CellTask
from ..faults.incentives import PRICED
from ..faults.placement import Placement, place, place_groups, purpose_of
from ..faults.random_faults import RandomFaultModel, survival
from ..statistics import ThresholdBracket

_FAULT: Final[TypeAdapter[Fault]] = TypeAdapter(Fault)

_CERTAIN: Final = Verdicts()
"""The verdicts of honest hospitals that accept every clean candidate and no poisoned one."""


_Rate = Callable[[int], float | None]
"""A function from the number of faulty hospitals to the probability that a property holds."""


@dataclass(frozen=True, slots=True)
class _OutvoteAsLeader:
    """The condition under which poisoners win: they form a quorum, and one of them proposes."""

    leaders: frozenset[NodeId]
    """The hospitals that propose a candidate during the run."""


_Rule = Power | _OutvoteAsLeader | Literal["nothing"]
"""The power that faulty hospitals need to break a property; `nothing` if they cannot break it."""


def family_theory(family: Family) -> ThresholdBracket | None:
    """Return the threshold that theory predicts for a family; None if it predicts none."""
    question = family.question
    counts = family.counts or ()
    rate = _predict_task(family.task, question)
    level = 1 if question.breaks_once else question.level
    # Theory may break with fewer hospitals than the study has tried.
    return None if rate is None else _locate(rate, level, 0, max(counts))


def predict_cell(cell: Cell) -> float | None:
    """Return theory's prediction of a cell's rate or mean attack price; None if there is none."""
    if cell.question.of in PRICED:
        return _predict_price(cell.task, cell.question.of)
    rate = predict_survival(cell)
    if rate is None or cell.question.status == "undecided":
        return None  # theory does not say how a protocol spends the time after a halt
    task = cell.task
    if rate == 1 and task.faulty >= len(_running_quorums(task.scenario).hospitals):
        return None  # no property is shown to hold if no correct hospital is left
    return rate if cell.question.status == "held" else 1 - rate


def predict_survival(cell: Cell) -> float | None:
    """The probability that a run of a cell does not fail; None where theory has none."""
    rate = _predict_task(cell.task, cell.question)
    return None if rate is None else rate(cell.task.faulty)


def predict_fewest(task: CellTask, of: str) -> int | None:
    """The fewest hospitals that can fork or halt the ledger with any fault; None if unknown."""
    if task.by is not None or task.scenario.notices or of not in ("agreement", "termination"):
        return None
    if task.scenario.protocol.voters and find_unusable(task.scenario):
        return None  # it depends on the seats that the lot gives to those that are down
    quorums = _running_quorums(task.scenario)
    if of == "agreement":
        return quorums.fewest_splitting
    return None if quorums.common is None else quorums.fewest_blocking


def chance_theory(
    scenario: Scenario,
    of: str,
    fault: Mapping[str, object],
    chance: RandomFaultModel,
    verdicts: Verdicts = _CERTAIN,
) -> float | None:
    """The exact probability that a property survives random faults; None without a theory.

    `scenario` has no faulty hospitals yet. `fault` is as in a file, without a hospital's name.

    Raises:
        StudyError: The fault is invalid.
    """
    quorums = _running_quorums(scenario)
    rule = _find_rule_for_given(scenario, of, fault, verdicts)
    if rule is None:
        return None
    return survival(
        chance,
        scenario.hospitals,
        scenario.tags,
        lambda faulty: _survives(rule, quorums, faulty),
        lambda count: _predict_blind_placement(rule, quorums, count, len(scenario.hospitals)),
    )


def verdicts_hide_forks(scenario: Scenario, of: str) -> bool:
    """Whether asking for verdicts would hide forks that SCP itself allows.

    A liar can fork SCP by claiming another quorum set, but verdicts count declared sets only.
    """
    is_scp = scenario.protocol.name == "scp"
    return of == "agreement" and is_scp and quorums_of(scenario).common is None


def _running_quorums(scenario: Scenario) -> Quorums:
    return quorums_of(scenario, find_unusable(scenario))


def _find_proposers(scenario: Scenario) -> dict[int, NodeId]:
    """The leader of each slot that has a candidate."""
    in_turn = sorted(scenario.hospitals, key=natural_sort_key)
    down = find_unusable(scenario)
    leaders = zip(range(1, scenario.rounds + 1), cycle(in_turn))
    return {slot: leader for slot, leader in leaders if leader not in down}


def _heal_network(task: CellTask, of: str) -> Scenario:
    """Return the scenario without its unstable period before GST, where theory can ignore it.

    That requires `spare_timeouts`, whose deadline only counts the time after GST.
    """
    scenario = task.scenario
    if task.spare_timeouts is None or scenario.network.gst_us is None:
        return scenario
    protocol = scenario.protocol
    is_late = scenario.network.gst_us >= min(protocol.proposal_timeout_us, protocol.vote_timeout_us)
    if is_late and not (of == "termination" and _must_decide_after_gst(task)):
        return scenario  # honest hospitals may miss the candidate, and then judge differently
    network = scenario.network.model_copy(update={"gst_us": None})
    return scenario.model_copy(update={"network": network})


def _must_decide_after_gst(task: CellTask) -> bool:
    """Whether a quorum must decide, even if the candidate has reached only some in time."""
    scenario = task.scenario
    # Even a single vote decides if all verdicts are equal: the only leader proposes nothing.
    silences_leader = task.placement == "leaders" and task.fault == {"kind": "silence"}
    if silences_leader and scenario.rounds == 1:
        return True
    return protocol_kind(scenario.protocol.name).terminates is not False


def _locate(rate: _Rate, level: float, first: int, last: int) -> ThresholdBracket | None:
    held: int | None = None
    for count in range(first, last + 1):
        survival_rate = rate(count)
        if survival_rate is None:
            return None
        if survival_rate <= level and survival_rate < 1:
            return ThresholdBracket(held, count)
        held = count
    return ThresholdBracket(held, None)


def _has_theory(task: CellTask, question: Question) -> bool:
    """Whether the theoretical predictions apply to this task and question."""
    if task.fidelity != "protocol":
        return False
    if task.fault is None:
        # Some adversaries ignore that a hospital is down, and others do not.
        return bool(task.adversaries) and not find_unusable(task.scenario)
    if question.of == "judgement" and not task.judged:
        return False
    if task.vote_failure == "accept" and task.fault.get("kind") != "bias":
        return False  # the other rules of judgement count a halt as a failure
    if question.of == "agreement" and task.judged and not _find_proposers(task.scenario):
        return False  # without a candidate, both sides decide the same empty block
    # A threshold leaves out the runs in which no poisoner happened to lead.
    has_random_poisoners = task.fault.get("kind") == "poison" and task.placement == "random"
    return not (has_random_poisoners and (question.kind, question.of) == ("threshold", "judgement"))


def _predict_task(task: CellTask, question: Question) -> _Rate | None:
    """Return the predicted rate as a function of the number of faulty hospitals or groups."""
    if (lottery := make_lottery(task.scenario)) is not None:
        return _predict_capture(task, question.of, lottery)
    if not _has_theory(task, question):
        return None
    scenario = _heal_network(task, question.of)
    verdicts = Verdicts(task.good_ppm, task.poisoned_ppm)
    if (chance := task.chance) is not None:
        return lambda _: chance_theory(scenario, question.of, task.fault or {}, chance, verdicts)
    if (by := task.by) is not None:
        rule = _find_rule_for_given(scenario, question.of, task.fault or {}, verdicts)
        if rule is None or task.placement == "random":
            return None

        unfit = find_unfit_for(task.fault or {}, scenario)

        def of_groups(count: int) -> float | None:
            faulty = place_groups(count, scenario, by, task.placement, task.purpose, unfit=unfit)
            survives = _survives(rule, _running_quorums(scenario), frozenset(faulty))
            return None if survives is None else float(survives)

        return of_groups
    rate = _predict_by_count(scenario, question.of, task.fault, task.placement, verdicts)
    if rate is None:
        return None
    if question.of == "agreement" and task.twins_all and not task.seeks_threshold:
        size = len(_running_quorums(scenario).hospitals)  # a fork needs two honest ones
        return lambda count: rate(count) if count <= size - 2 else 1.0
    return lambda count: rate(_count_corrupted_in_time(task, count))


def _predict_capture(task: CellTask, of: str, lottery: Lottery) -> _Rate | None:
    """Predict the rate of agreement or termination in full runs whose voters are drawn by lot."""
    scenario = task.scenario
    rules = () if scenario.combination is None else scenario.combination.rules
    is_custom = any(map(is_plugin, (scenario.protocol.name, *rules)))
    if not task.fault or task.by or is_custom or not _is_covered_by_theory(scenario):
        return None
    # Poison adds blocks, with quarantines, and a capture may cut the routes between hospitals.
    if not all(map(is_down_throughout, scenario.faults)) or find_relay_graph(scenario) is not None:
        return None

    down_count = len(find_unusable(scenario))
    faults = parse_roles(task.fault, scenario)
    is_fork = of == "agreement" and isinstance(faults[0], Split)
    is_halt = of == "termination" and all(map(is_down_throughout, faults))
    is_aimed = task.placement in ("targeted", "leaders") and task.chance is None
    if not (is_fork or is_halt) or (down_count and (is_fork or is_aimed or task.chance)):
        return None

    def survive(count: int) -> float:
        capture = compute_capture(lottery, min(count + down_count, lottery.hospitals))
        failure = capture.fork if is_fork else capture.halt
        # Aimed hospitals are taken from the first committee, so whatever can happen does.
        return float(failure.block == 0) if is_aimed else 1 - failure.run

    if (chance := task.chance) is not None:
        return lambda _: survival(chance, scenario.hospitals, {}, lambda _: None, survive)
    return survive


def _count_corrupted_in_time(task: CellTask, count: int) -> int:
    return count if task.corruption is None else min(count, task.corruption.in_time)


def _predict_price(task: CellTask, of: str) -> float | None:
    """Predict the cost of a fork, or the deposit that deters it; None if theory does not apply.

    The closed form assumes that m = 2q - n hospitals are bribed, and that all are convicted.
    """
    utilities = task.incentives
    quorums = _running_quorums(task.scenario)
    is_split = (task.fault or {}).get("kind") == SPLIT and not (task.by or task.chance)
    if utilities is None or not is_split or not _is_covered_by_theory(task.scenario):
        return None
    if task.judged and not _find_proposers(task.scenario):
        return None
    if quorums.common is None or not (needed := quorums.fewest_splitting):
        return None
    if _count_corrupted_in_time(task, min(task.faulty, len(quorums.hospitals))) < needed:
        return None if of == "attack_cost" else 0.0
    if of == "attack_cost":
        return needed * (utilities.bribe + utilities.reward + utilities.deposit)
    return max(0.0, utilities.gain / needed - utilities.bribe - utilities.reward)


def _find_rule_for_given(
    scenario: Scenario, of: str, fault: Mapping[str, object], verdicts: Verdicts
) -> _Rule | None:
    """Return the power that breaks a property if a `split` fault cannot choose its hospitals.

    That is the case when the faulty hospitals are given, by chance or by group.
    """
    if not _is_covered_by_theory(scenario):
        return None
    quorums = _running_quorums(scenario)
    parsed = _parse_fault(fault, scenario)
    if of != "agreement":
        return _find_rule(scenario, of, quorums, parsed, verdicts)
    if isinstance(parsed, Split):
        return "split"
    return None if _predict_agreement(quorums, parsed) is None else "nothing"


def _predict_by_count(
    scenario: Scenario,
    of: str,
    fault: Mapping[str, object] | None,
    placement: Placement,
    verdicts: Verdicts,
) -> _Rate | None:
    """Return the predicted rate as a function of the number of faulty hospitals, or None."""
    if not _is_covered_by_theory(scenario):
        return None
    quorums = _running_quorums(scenario)
    parsed = None if fault is None else _parse_fault(fault, scenario)
    if of == "accountability":
        return lambda _: 1.0
    if of == "agreement":
        return _predict_agreement(quorums, parsed)
    if fault is None or parsed is None:
        return None
    rule = _find_rule(scenario, of, quorums, parsed, verdicts)
    if rule is None:
        return None
    if placement == "random":
        return lambda count: _predict_random_placement(rule, quorums, count)
    unfit = find_unfit_for(fault, scenario)
    order = place(len(scenario.hospitals), scenario, placement, purpose_of(fault), unfit=unfit)
    return lambda count: float(bool(_survives(rule, quorums, frozenset(order[:count]))))


def _is_covered_by_theory(scenario: Scenario) -> bool:
    """Whether a scenario has a reliable, timely network and no faults that theory lacks."""
    quiet = scenario.network.gst_us is None and is_reliable(scenario)
    others = [fault for fault in scenario.faults if not isinstance(fault, Poison)]
    # A hospital that is down may also have been a relay.
    if find_unusable(scenario) and find_relay_graph(scenario) is None:
        others = [fault for fault in others if not is_down_throughout(fault)]
    return quiet and not others


def _parse_fault(fault: Mapping[str, object], scenario: Scenario) -> Fault:
    """Parse a study's fault, by applying it to the first hospital.

    Raises:
        StudyError: The fault is invalid.
    """
    try:
        return _FAULT.validate_python(fill_fault(fault, scenario.hospitals[:1])[0])
    except ValidationError as error:
        first = error.errors()[0]
        where = ".".join(map(str, first["loc"]))
        raise StudyError(f"faulty.fault: expected a fault, found {where}: {first['msg']}") from None


def _predict_agreement(quorums: Quorums, fault: Fault | None) -> _Rate | None:
    """Predict the rate of agreement, which breaks only if enough hospitals equivocate."""
    needed = quorums.fewest_splitting
    if needed is None:
        return None  # it has no closed form, and searching takes too long
    if fault is None or isinstance(fault, Split):
        return lambda count: float(min(count, len(quorums.hospitals)) < needed)
    if isinstance(fault, Silence | Crash | Bias) and needed != 0:
        return lambda _: 1.0
    return None


def _find_rule(
    scenario: Scenario, of: str, quorums: Quorums, fault: Fault, verdicts: Verdicts
) -> _Rule | None:
    """Return what faulty hospitals must achieve to break property `of`; None without a theory."""
    wanted = _find_common_verdicts(scenario, verdicts)
    if wanted is None:
        return None  # honest hospitals judge by chance
    if not all(map(fault.active, (1, scenario.rounds))):
        return None  # the rules are those of a fault in every round

    # Hospitals that are down sign nothing false, but are missed as voters and as relays.
    stops = is_down_throughout(fault)
    if stops and of == "validity":
        return "nothing"
    if stops and of in ("termination", "judgement"):
        if isinstance(fault, Silence) or find_relay_graph(scenario) is None:
            return "halt"
        # Each replication draws a random graph of its own.
        return None if scenario.network.graph == "random-regular" else "cut"

    # Poison and false verdicts have a rule only if all hospitals share a working quorum set.
    if of != "judgement" or quorums.common is None or quorums.is_halted:
        return None
    if isinstance(fault, Poison):
        return _find_poison_rule(scenario, fault, verdicts)
    if not isinstance(fault, Bias):
        return None
    if fault.verdict == "reject":
        return "halt" if True in wanted else "nothing"
    return "outvote" if False in wanted else "nothing"


def _find_poison_rule(scenario: Scenario, fault: Poison, verdicts: Verdicts) -> _Rule | None:
    """Return the condition for poisoners to outvote the honest ones; None if it doesn't apply."""
    if not fault.accepts or verdicts != _CERTAIN:
        return None
    if any(isinstance(scenario_fault, Poison) for scenario_fault in scenario.faults):
        return None
    return _OutvoteAsLeader(frozenset(_find_proposers(scenario).values()))


def _survives(rule: _Rule, quorums: Quorums, faulty: frozenset[NodeId]) -> bool | None:
    if isinstance(rule, _OutvoteAsLeader):
        return rule.leaders.isdisjoint(faulty) or _survives("outvote", quorums, faulty)
    breaks = False if rule == "nothing" else quorums.can(rule, faulty)
    return None if breaks is None else not breaks


def _find_common_verdicts(scenario: Scenario, verdicts: Verdicts) -> frozenset[bool] | None:
    """The unanimous verdicts of honest hospitals over all slots; None if they judge by chance."""
    outcomes: set[bool] = set()
    timeline = FaultTimeline.of(scenario)
    for slot, leader in _find_proposers(scenario).items():
        poisoned = timeline.find(Poison, leader, slot) is not None
        ppm = verdicts.poisoned_ppm if poisoned else verdicts.good_ppm
        if ppm not in (0, PPM):
            return None
        outcomes.add(ppm == PPM)
    return frozenset(outcomes)


def _predict_random_placement(rule: _Rule, quorums: Quorums, faulty: int) -> float | None:
    """The share of all placements under which a property holds; None if too many to count."""
    size = len(quorums.hospitals)
    faulty = min(faulty, size)  # any further ones are down already
    if isinstance(rule, _OutvoteAsLeader):
        if not quorums.has_equal_votes:
            return None
        without_leader = comb(size - len(rule.leaders), faulty) / comb(size, faulty)
        return without_leader if quorums.share_that_can("outvote", faulty) else 1.0
    breaking = 0.0 if rule == "nothing" else quorums.share_that_can(rule, faulty)
    return None if breaking is None else 1 - breaking


def _predict_blind_placement(rule: _Rule, quorums: Quorums, faulty: int, size: int) -> float | None:
    """The share of faulty sets that the property survives, if down hospitals may be drawn too."""
    running_count = len(quorums.hospitals)
    down_count = size - running_count
    total = 0.0
    for hit_count in range(max(0, faulty - down_count), min(faulty, running_count) + 1):
        rate = _predict_random_placement(rule, quorums, hit_count)
        if rate is None:
            return None
        ways = comb(running_count, hit_count) * comb(down_count, faulty - hit_count)
        total += rate * (ways / comb(size, faulty))
    return total
