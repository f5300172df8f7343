"""The likely causes of a run that did not end as expected, and the settings to try.

The causes come from the run's accounts, so a fault that never acted explains nothing. The settings
are hints: nothing is run again to confirm them. None is offered against more attackers than it
can withstand.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Final

from tclearn.analysis.ending.tables import read_tables
from tclearn.analysis.history.run_slots import find_broken_routes, find_last_waits
from tclearn.config.constraints.guide import may_add_guide
from tclearn.config.constraints.selection import HOSPITALS_MIN
from tclearn.config.faults import (
    Bias,
    Collude,
    Crash,
    Fault,
    Firewall,
    Frame,
    Partition,
    Poison,
    Silence,
    Split,
)
from tclearn.config.scenario import Scenario
from tclearn.config.schema.units import DURATION_MAX_US, format_duration
from tclearn.consensus.quorums.sets import greatest_quorum
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.aggregation.tolerance import list_tolerances
from tclearn.formatting.shell import command_line
from tclearn.ledger.format.block import RecordType
from tclearn.simulation.adversaries.fault_model import find_lost_keys, lying_hospitals
from tclearn.simulation.adversaries.reach import can_fork, collect_hospitals, is_halted_by_split
from tclearn.simulation.coalition.accounts import Accounts, Cause, LossAccount
from tclearn.simulation.engine.directory import SCENARIO_FILE
from tclearn.simulation.engine.findings import Ending, Invariant, Status
from tclearn.simulation.engine.timeouts import list_outage_ends
from tclearn.simulation.runs.measurements.timeout_advice import suggest_timeouts
from tclearn.simulation.runs.reading.results import RunResult, find_chain
from tclearn.simulation.runs.stored.deciding import count_excess_poisoners
from tclearn.simulation.runs.stored.sentences import Obstacle, read_obstacle
from tclearn.simulation.runs.summary_parts.accounts import describe_loss

from ..chain.fork import list_names
from .absence_remedies import count_absent_at_once, remedy_key, remedy_rule, remedy_sum
from .accounts_part import expand_acted_faults, find_acted_faults
from .excess import Excess, describe_excess, find_excess, find_last_quorum_sets

OUTAGE_US: Final = 10_000_000
"""The proposed length of an outage that the scenario never ends."""


@dataclass(frozen=True, slots=True)
class Advice:
    """A likely cause, and a change that removes it."""

    why: str
    """The likely cause, in one sentence."""
    settings: tuple[str, ...]
    """The proposed change, as ``--set`` takes it; empty if no setting is known to help."""
    fault_index: int | None = None
    """The number by which `why` refers to a fault, if it does."""

    @property
    def numbers_faults(self) -> bool:
        """Whether the cause or a setting refers to a fault by its number."""
        sections = {setting.partition(".")[0] for setting in self.settings}
        return self.fault_index is not None or "faults" in sections

    @property
    def options(self) -> str:
        """The proposed change as ``--set`` options for the command line."""
        return command_line(word for setting in self.settings for word in ("--set", setting))


def advise(run: RunResult, fault_origins: Sequence[int] | None = ()) -> list[Advice]:
    """Explain each unexpected status of an invariant, and then say how to declare it expected.

    Rounds that were lost to absences always get their remedy, because an outage can excuse them
    from every invariant.

    Args:
        fault_origins: The index of each fault in the scenario's file, which is the one that
            `--set` takes. Empty if the file has one entry for each fault. None if that file is
            not at hand, as after `--resume`; the advice then refers to the run's own copy.
    """
    unexpected = run.facts.unexpected
    if run.status == Ending.INTERRUPTED:
        return []
    remedies = _list_absence_remedies(run)
    if not unexpected:
        return remedies

    origins = fault_origins or range(len(run.scenario.faults))
    is_vetoed = read_obstacle(run.facts.reason) is Obstacle.VETO
    suggestions: list[Advice] = []
    for name, result in unexpected.items():
        if result.verdict == Status.HELD:
            why = f"the scenario expects {name} to be {result.expected}, but that did not happen"
            suggestions.append(Advice(why, ()))
        elif is_vetoed and name in (Invariant.TERMINATION, Invariant.LEARNING):
            suggestions += _explain_by_faults(run)  # no protocol or tolerance helps against a veto
        elif name == Invariant.TERMINATION:
            suggestions += _explain_stop(run, origins)
        elif result.verdict == Status.VIOLATED:
            suggestions += _EXPLAIN.get(name, _explain_by_faults)(run)
    suggestions += remedies

    if fault_origins is None and any(advice.numbers_faults for advice in suggestions):
        numbering = (
            f"faults are numbered as in {run.path / SCENARIO_FILE}, where a fault of several"
            " hospitals has an entry for each; your own file may number them differently"
        )
        suggestions.append(Advice(numbering, ()))
    expecting = tuple(
        f"expect.{name}={invariant.verdict}" for name, invariant in unexpected.items()
    )
    return [
        *dict.fromkeys(suggestions),
        Advice("if you intended this result, declare it as expected", expecting),
    ]


def _explain_stop(run: RunResult, origins: Sequence[int]) -> list[Advice]:
    scenario = run.scenario
    excess = find_excess(run)
    if excess is not None and excess.can_halt and not _was_advancing(run):
        return _explain_obstruction(run, excess, origins)
    if split := [*_lasting_split(run)]:
        return [*_explain_by_faults(run), *split]
    if outages := [
        *_missing_votes(run),
        *_missing_quorum(run, origins),
        *_failed_relays(run),
        *_lasting_network_faults(run, origins),
    ]:
        return [*outages, *_dead_links(run)]
    if recovery := [*_late_recovery(run)]:
        return recovery

    if run.status == Ending.TIME_LIMIT or read_obstacle(run.facts.reason) is Obstacle.LATENESS:
        accounts = run.facts.accounts
        losses = [] if accounts is None else accounts.losses
        empty = [loss for loss in losses if loss.cause is not Cause.REJECTED]
        if accounts is not None and 2 * sum(account.slots for account in empty) > len(run.rounds):
            # More time would only add more empty slots.
            return _explain_loss(run, accounts, max(empty, key=lambda account: account.slots))
        why = "the simulated time ran out before the hospitals had finished"
        longer = f"time_limit={format_duration(10 * scenario.time_limit_us)}"
        return [*_dead_links(run), Advice(why, (longer,))]

    if dead := [*_dead_links(run)]:
        return dead
    if scenario.protocol.name == "majority":
        why = (
            "the 'majority' protocol votes once, so a split vote is final; SCP and PBFT vote again"
        )
        return [Advice(why, ("protocol.name=scp",))]
    return _explain_by_faults(run)


def _was_advancing(run: RunResult) -> bool:
    """Whether the time limit cut off a run that was still making normal progress."""
    accounts = run.facts.accounts
    if run.status != Ending.TIME_LIMIT or accounts is None:
        return False
    for row in read_tables(run.path).rounds[-1:]:
        is_rejected_model = row.get("cause") == Cause.REJECTED and row.get("round_number")
        if row.get("cause") and not is_rejected_model:
            return False
    idle_us = run.scenario.time_limit_us - max(run.rounds["decided_us"], default=0)
    return bool(idle_us < accounts.vote_timeout_us)


def _explain_obstruction(run: RunResult, excess: Excess, origins: Sequence[int]) -> list[Advice]:
    """Name the attackers and the outages. A setting helps only if it restores an honest quorum."""
    faults = find_acted_faults(run).values()
    is_silenced = any(isinstance(fault, Silence) and fault.stops for fault in faults)
    outages = [*_lasting_split(run), *_lasting_network_faults(run, origins)]
    if excess.can_halt_alone or is_silenced:
        return [*_state_excess(run), *(replace(outage, settings=()) for outage in outages)]
    why = "the honest hospitals have a quorum again if the crashed ones return"
    return [*_state_excess(run), Advice(why, _list_recoveries(run, origins)), *outages]


def _lasting_split(run: RunResult) -> Iterator[Advice]:
    if is_halted_by_split(run.scenario):
        yield Advice(
            "the partition of a 'split' fault never heals, so a side without a quorum halts", ()
        )


def _missing_votes(run: RunResult) -> Iterator[Advice]:
    """Yield advice if lagging hospitals cannot catch up.

    That happens because the others no longer vote on blocks that they have decided.
    """
    protocol = run.scenario.protocol
    if not protocol.quorum_sets:
        return  # every certificate then satisfies all, so the trace need not be read
    waits = (pair for of_slot in find_last_waits(run).values() for pair in of_slot.items())
    if behind := {name for name, wait in waits if wait.lacks_late_votes}:
        why = f"with these quorum sets, {list_names(behind)} cannot catch up under {protocol.name}"
        yield Advice(why, ("protocol.name=scp",))


def _missing_quorum(run: RunResult, origins: Sequence[int]) -> Iterator[Advice]:
    """Yield advice if hospitals that stop for good, or lack their keys, leave no quorum."""
    stops = {
        index: acted_fault
        for index, acted_fault in find_acted_faults(run).items()
        if acted_fault.stops
    }
    keyless = _find_keyless(run)
    stopped = collect_hospitals(stops.values()) | keyless
    if not stopped:
        return
    sets = find_last_quorum_sets(run)
    if greatest_quorum(sets.keys() - stopped, sets):
        return  # they may strand some hospitals, but termination does not depend on those

    # The description of the run's ending already says which hospitals wait for which.
    why = (
        f"a quorum is lost without {list_names(stopped & sets.keys())};"
        " 'tclearn quorums' shows how many hospitals may fail;"
        " 'tclearn quorums suggest' proposes quorums that tolerate more"
    )
    if keyless:
        why = f"{list_names(keyless)} cannot vote until a quorum has replaced each lost key; {why}"
    silent = collect_hospitals(fault for fault in stops.values() if not isinstance(fault, Crash))
    if not greatest_quorum(frozenset(sets) - silent - keyless, sets):
        yield Advice(why, ())  # it would not suffice that the crashed ones return
        return
    remedy = f"to end the halt, limit each crash to {format_duration(OUTAGE_US)}"
    yield Advice(f"{why}; {remedy}", _list_recoveries(run, origins))


def _find_keyless(run: RunResult) -> set[NodeId]:
    """The hospitals whose lost key was not replaced when the run stopped."""
    chain = find_chain(run) if run.scenario.notices else None
    if chain is None or chain.state is None:
        return set()
    state = chain.state
    return set(find_lost_keys(run.scenario.notices, state.memberships, state.round_count + 1))


def _list_recoveries(run: RunResult, origins: Sequence[int]) -> tuple[str, ...]:
    """The settings that end every lasting crash."""
    recoveries = (
        f"faults.{origins[index]}.recover={format_duration(fault.at_us + OUTAGE_US)}"
        for index, fault in find_acted_faults(run).items()
        if isinstance(fault, Crash) and fault.stops
    )
    return _allow_new_vote(run, *dict.fromkeys(recoveries))


def _allow_new_vote(run: RunResult, *remedies: str) -> tuple[str, ...]:
    """Add a switch to SCP to the remedies if the protocol is `majority`.

    Its votes from during an outage are final, so ending the outage may not suffice.
    """
    if remedies and run.scenario.protocol.name == "majority":
        return *remedies, "protocol.name=scp"
    return remedies


def _failed_relays(run: RunResult) -> Iterator[Advice]:
    network = run.scenario.network
    if network.relays_when_crashed or network.graph == "complete":
        return
    faults = find_acted_faults(run).values()
    if down := {fault.hospital for fault in faults if isinstance(fault, Crash) and fault.stops}:
        why = f"no message passes through {list_names(down)} any more, which may divide the others"
        yield Advice(why, ("network.relays_when_crashed=true",))


def _late_recovery(run: RunResult) -> Iterator[Advice]:
    healed_us = max(list_outage_ends(run.scenario, find_acted_faults(run).values()), default=0)
    # The limit that was in force may have grown beyond the scenario's.
    stopped_us = max(run.scenario.time_limit_us, run.facts.simulated_us or 0)
    if run.status == Ending.TIME_LIMIT and healed_us >= stopped_us:
        why = f"the simulated time ran out before an outage ends at {format_duration(healed_us)}"
        limit_us = min(2 * healed_us + 10 * run.scenario.time_limit_us, DURATION_MAX_US)
        yield Advice(why, (f"time_limit={format_duration(limit_us)}",))


def _dead_links(run: RunResult) -> Iterator[Advice]:
    scenario, end_us = run.scenario, run.facts.simulated_us or 0
    routes = find_broken_routes(scenario)
    if routes is None:
        return
    if link := routes.find_any_dead_link(scenario.hospitals, scenario.hospitals, end_us):
        remedy = "add a link that does"
        if scenario.network.graph == "complete":
            remedy = "nobody relays in the 'complete' graph, so list its edges to allow detours"
        yield Advice(f"no route avoids the dead link {' - '.join(link)}; {remedy}", ())


def _lasting_network_faults(run: RunResult, origins: Sequence[int]) -> Iterator[Advice]:
    for position, fault in find_acted_faults(run).items():
        index = origins[position]
        match fault:
            case Partition(from_round=None, heal_us=None):
                heal = f"faults.{index}.heal={format_duration(fault.start_us + OUTAGE_US)}"
                yield Advice(
                    "a partition never heals, and a side may have no quorum",
                    _allow_new_vote(run, heal),
                )
            case Partition(from_round=int()) | Firewall() | Silence(until_round=int()):
                why = (
                    f"the {fault.kind} of faults.{index} is given in rounds, and a round ends only"
                    " if a quorum can communicate; a partition with start and heal ends in any case"
                )
                yield Advice(why, (), fault_index=index)
            case _:
                pass
    yield from _lost_messages(run.scenario)


def _lost_messages(scenario: Scenario) -> Iterator[Advice]:
    routes = find_broken_routes(scenario)
    if routes is not None and routes.needs_retransmission:
        yield Advice("lost messages are never sent again", ("network.retransmit=200 ms",))


def _explain_fork(run: RunResult) -> list[Advice]:
    disagreement = run.facts.disagreement
    if disagreement is not None and (disagreement.do_intact_agree or not disagreement.is_recorded):
        why = (
            "agreement is guaranteed only for intact hospitals;"
            " 'tclearn quorums --faulty' shows who stays intact"
        )
        return [Advice(why, ())]
    protocol = run.scenario.protocol
    if protocol.rule == "majority" and protocol.authority is None:
        stricter = protocol.model_copy(update={"rule": "two-thirds"})
        liars = lying_hospitals(expand_acted_faults(run))
        # A split without a number takes as many hospitals as the new rule needs.
        may_grow = any(
            isinstance(fault, Split) and fault.hospitals is None and fault.faulty != len(liars)
            for fault in run.scenario.faults
        )
        withstands = (
            can_fork(liars, run.scenario.model_copy(update={"protocol": stricter})) is False
        )
        if withstands and not may_grow:
            why = "two majorities may share a single hospital, which can vote on both sides"
            return [Advice(why, ("protocol.rule=two-thirds",))]
    why = "two quorums shared no honest hospital; 'tclearn quorums' shows who can fork the ledger"
    return [*_state_excess(run), Advice(why, ())]


def _accepts_poison(fault: Fault) -> bool:
    if isinstance(fault, Poison):
        return bool(fault.accepts)
    if isinstance(fault, Bias):
        return fault.verdict == "accept"
    return isinstance(fault, Collude)


def _explain_accepted_poison(run: RunResult) -> list[Advice]:
    scenario = run.scenario
    if scenario.has_guide:
        why = "a reference update bounds the poison but keeps it, so containment cannot hold"
        return [Advice(why, ("expect.containment=any",))]

    if excess := _state_excess(run):
        return excess
    if undeclared := [*_undeclared_poisoners(run)]:
        return undeclared
    if any(map(_accepts_poison, find_acted_faults(run).values())):
        return [*_averaged_poison(run), *_explain_by_faults(run)]

    if scenario.combination is not None and scenario.combination.rules != ("mean",):
        why = (
            "containment needs a weight of 0 for all poison, but a rule may only bound its weight,"
            " or report none; judge the rule by the model's score, as 'tclearn threshold' does"
        )
        return [Advice(why, ("expect.containment=any",))]
    why = (
        "a poisoned model passes if it lowers the scores by less than validation.epsilon_global"
        " and epsilon_local; tighter ones also reject more honest models"
    )
    return [*_averaged_poison(run)] or [Advice(why, ())]


def _explain_lost_rounds(run: RunResult) -> list[Advice]:
    """Explain each cause of lost rounds, the costliest first."""
    accounts = run.facts.accounts
    if accounts is None:
        return []
    losses = (loss for loss in accounts.losses if loss.rounds)
    causes = [advice for loss in losses for advice in _explain_loss(run, accounts, loss)]
    return [*_state_excess(run), *causes]


def _explain_loss(run: RunResult, accounts: Accounts, loss: LossAccount) -> list[Advice]:
    if (remedy := _remedy_absences(run, accounts, loss)) is not None:
        return [remedy]
    symptom = describe_loss(loss)
    match loss.cause:
        case Cause.REJECTED | Cause.SPLIT_VERDICTS:
            return _explain_rejections(run, accounts, loss)
        case Cause.LATE_VERDICTS:
            return _wait_longer(run, accounts, loss, "vote_timeout")
        case Cause.NO_KEYS | Cause.UNOPENED_SUM if faulty := _explain_by_faults(run):
            return [Advice(symptom, ()), *faulty]
        case Cause.LATE_CANDIDATE | Cause.LATE_UPDATES | Cause.NO_KEYS | Cause.UNOPENED_SUM:
            return _wait_longer(run, accounts, loss, "proposal_timeout")
        case Cause.TOO_FEW_FOR_RULE | Cause.TOO_FEW_FOR_SUM | Cause.LAGGING_LEADER | Cause.UNKNOWN:
            return [Advice(symptom, ()), *_explain_by_faults(run)]
        case Cause.ABSENT_LEADER:
            return [Advice(f"{symptom}; more hospitals must take part", ())]
        case Cause.NO_QUORUM | Cause.BYZANTINE_LEADER | Cause.NO_UPDATE | Cause.REFUSED_UPDATES:
            return [Advice(symptom, ())]


def _list_absence_remedies(run: RunResult) -> list[Advice]:
    accounts = run.facts.accounts
    if accounts is None:
        return []
    remedies = (_remedy_absences(run, accounts, loss) for loss in accounts.losses if loss.rounds)
    return [advice for advice in remedies if advice is not None and advice.settings]


def _remedy_absences(run: RunResult, accounts: Accounts, loss: LossAccount) -> Advice | None:
    """The remedy for a loss; None unless the absence of honest hospitals caused it."""
    faults = find_acted_faults(run).values()
    poisoners = {fault.hospital for fault in faults if isinstance(fault, Poison)}
    if (_find_byzantine(accounts) | poisoners).intersection(loss.hospitals):
        return None  # a weaker defence would reward those who withhold or spoil their updates
    absent_count = count_absent_at_once(loss.hospitals, faults)
    remedy = None
    if loss.cause is Cause.TOO_FEW_FOR_RULE:
        remedy = remedy_rule(run.scenario, absent_count)
    elif loss.cause is Cause.TOO_FEW_FOR_SUM:
        remedy = remedy_sum(run.scenario, absent_count)
    elif loss.cause is Cause.UNOPENED_SUM:
        remedy = remedy_key(run.scenario, faults)
    if remedy is None:
        return None
    return Advice(f"{describe_loss(loss)}; {remedy.words}", remedy.settings)


def _find_byzantine(accounts: Accounts) -> set[str]:
    return {name for name, account in accounts.hospitals.items() if account.byzantine}


def _wait_longer(run: RunResult, accounts: Accounts, loss: LossAccount, key: str) -> list[Advice]:
    symptom = describe_loss(loss)
    hospitals = run.scenario.hospitals
    routes = find_broken_routes(run.scenario)
    end_us = run.facts.simulated_us or 0
    if routes is not None and routes.cuts_all(loss.hospitals or hospitals, hospitals, end_us):
        return [Advice(symptom, ()), *_dead_links(run)]  # a longer timeout cannot help
    settings = suggest_timeouts(key, accounts, find_acted_faults(run).values())
    return [*_lost_messages(run.scenario), Advice(symptom, settings)]


def _explain_rejections(run: RunResult, accounts: Accounts, loss: LossAccount) -> list[Advice]:
    symptom = describe_loss(loss)
    byzantine = _find_byzantine(accounts)
    if not byzantine.issuperset(loss.hospitals):  # no tolerance changes the verdict of a liar
        is_tolerated = find_excess(run) is None
        if is_tolerated and (averaged := [*_undeclared_poisoners(run)] or [*_averaged_poison(run)]):
            return averaged
        if loss.cause is Cause.REJECTED and _rejects_only_poison(run):
            return [Advice(f"{symptom}; every rejected model was poisoned", ())]
        # A leader that frames a hospital proposes a useless model, which no tolerance should pass.
        is_framed = any(isinstance(fault, Frame) for fault in find_acted_faults(run).values())
        if loss.detail in ("global-score", "local-score") and is_tolerated and not is_framed:
            return [_widen_tolerance(run, loss)]
    return [Advice(symptom, ()), *_explain_by_faults(run)]


def _widen_tolerance(run: RunResult, loss: LossAccount) -> Advice:
    """Advise the `auto` tolerance if models were rejected for their score, unless it is set."""
    validation = run.scenario.validation
    key, tolerance_ppm = "validation.epsilon_local", validation.epsilon_local_ppm
    if loss.detail == "global-score":
        key, tolerance_ppm = "validation.epsilon_global", validation.epsilon_global_ppm
    is_poisoned = any(isinstance(fault, Poison) for fault in find_acted_faults(run).values())
    poison = "candidates were poisoned, or " if is_poisoned else ""
    symptom = f"{describe_loss(loss)}; {poison}"
    if tolerance_ppm is not None:
        return Advice(f"{symptom}{key} may be too tight", (f"{key}=auto",))
    why = f"training lowered the score beyond its sampling error; a fixed {key} can allow that"
    return Advice(f"{symptom}{why}", ())


def _rejects_only_poison(run: RunResult) -> bool:
    """Whether a wider tolerance could only let poison in."""
    tables = read_tables(run.path)
    rejected = {row["height"] for row in tables.rounds if row.get("cause") == Cause.REJECTED}
    return bool(rejected) and rejected <= tables.find_poisoned_blocks(RecordType.REJECTED).keys()


def _undeclared_poisoners(run: RunResult) -> Iterator[Advice]:
    """Yield advice if a rule got more poisoned updates in a round than it was told to expect."""
    scenario, section = run.scenario, run.scenario.combination
    if section is None:
        return
    combined = (row for row in read_tables(run.path).updates if row["fate"] != "left-out")
    count = count_excess_poisoners(scenario, (row["slot"] for row in combined if row["poisoned"]))
    if not count:
        return

    why = f"the aggregation got {count} poisoned updates in a round, which is more than it expects"
    total = scenario.training.sample_size(len(scenario.hospitals))
    tolerances = list_tolerances(section.rules, total, count, section.arguments)
    if 2 * count < total and all(tolerance.faulty == count for tolerance in tolerances):
        yield Advice(why, (f"combination.declared_faulty={count}",))
    else:
        yield Advice(f"{why}; its rules cannot tolerate so many among {total}", ())


def _averaged_poison(run: RunResult) -> Iterator[Advice]:
    """Yield advice if a poisoner's update enters every average unchecked."""
    scenario = run.scenario
    poisoners = {
        fault.hospital for fault in find_acted_faults(run).values() if isinstance(fault, Poison)
    }
    if not poisoners or scenario.training.scheme != "fedavg":
        return
    if scenario.admission is not None or scenario.selection is not None or scenario.has_guide:
        return

    why = (
        f"with fedavg every candidate contains the update of {list_names(poisoners)}, and"
        " validation can only accept or reject the whole"
    )

    # Plaintext updates can be judged one by one; hidden ones can only be bounded or searched.
    protection = scenario.protection
    if protection is None or protection.aggregation == "clear":
        if len(scenario.hospitals) >= HOSPITALS_MIN and not scenario.training.is_sampled:
            remedy = "loss-based filtering leaves out the worst updates"
            yield Advice(f"{why}; {remedy}", ("selection={}",))
        elif scenario.task == "classification":
            yield Advice(f"{why}; the anomaly filter checks each update", ("admission={}",))
        elif scenario.combination is None:
            yield Advice(f"{why}; robust aggregation limits its weight", ("combination={}",))
    elif may_add_guide(scenario):
        yield Advice(f"{why}; a reference update limits its harm", ("proof.guide=root",))
    elif scenario.hides_updates and protection.search is None:
        yield Advice(f"{why}; a search can find the attacker", ("protection.search={}",))


def _state_excess(run: RunResult) -> list[Advice]:
    excess = find_excess(run)
    if excess is None:
        return []
    return [Advice(describe_excess(excess, has_fork=run.facts.has_fork), ())]


def _explain_by_faults(run: RunResult) -> list[Advice]:
    if excess := _state_excess(run):
        return excess
    faulty = {node for fault in find_acted_faults(run).values() for node in fault.subjects}
    if not faulty:
        return []
    faulty |= lying_hospitals(expand_acted_faults(run))  # a split chooses its hospitals itself
    why = (
        f"the faults of {list_names(faulty)} may be more than this coalition tolerates;"
        " 'tclearn threshold' measures that"
    )
    return [Advice(why, ())]


_EXPLAIN: Final[Mapping[str, Callable[[RunResult], list[Advice]]]] = {
    Invariant.AGREEMENT: _explain_fork,
    Invariant.CONTAINMENT: _explain_accepted_poison,
    Invariant.LEARNING: _explain_lost_rounds,
}
