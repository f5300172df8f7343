"""Describes a case round by round: partitions, messages and decisions."""

from collections.abc import Iterable, Sequence
from itertools import chain, pairwise

from tclearn.config.user_code.plugins import PluginError
from tclearn.consensus.messages import Receive
from tclearn.consensus.statements import Statement
from tclearn.crypto.keys.identity import NodeId
from tclearn.formatting.humanize import plural

from ...history.folding import TraceLine, fold_lines
from ...history.wording import Namer, ValueLetters, describe_forwarded, describe_statement
from ..findings import CaseTrace, find_culprits
from ..system import VALUES
from .case import Case
from .configurations import Configuration, Round
from .history import record_rounds
from .lockstep import Lockstep
from .search import find_case_violation


def trace(lockstep: Lockstep, case: Case, *, live: bool = False) -> CaseTrace:
    """Play a case and write down what happens.

    Raises:
        PluginError: A custom protocol went wrong; with the lines up to there as its notes.
    """
    rounds: list[Round] = []
    try:
        end = lockstep.play(case, rounds.append)
    except PluginError as error:
        for line in chain(*_describe_case(lockstep, case, rounds)):
            error.add_note(line.text)
        raise
    described, names = _describe_case(lockstep, case, rounds), end.roster.names
    attack = len(case.script) + 1
    unfolded = (line.text for line in chain(*described[:attack]))
    return CaseTrace(
        lines=tuple(line.text for line in chain(*described)),
        folded=(*unfolded, *fold_lines(described[attack:], names)),
        history=record_rounds(rounds, lockstep.values, lockstep.system),
        violation=find_case_violation(end, case, lockstep, live=live),
        undecided=tuple(end.roster.names[index] for index in end.undecided),
        length=plural(end.round_number, "round"),
        culprits=find_culprits(lockstep.system, _collect_signed(rounds)),
    )


def _describe_case(
    lockstep: Lockstep, case: Case, rounds: Sequence[Round]
) -> list[list[TraceLine]]:
    """The lines of the opening, and those of each round."""
    name = ValueLetters(lockstep.values)
    return [
        *(_describe_opening(case, each, name) for each in rounds[:1]),
        *(_describe_round(each, before.after, name) for before, each in pairwise(rounds)),
    ]


def _describe_opening(case: Case, opened: Round, name: Namer) -> list[TraceLine]:
    roster = opened.after.roster
    lines = ["start"]
    if case.leader is not None:
        lines.append(f"  {roster.hospitals[case.leader]} leads")
    lines += [f"  {roster.hospitals[twin]} has a twin" for twin in case.twins]
    justified: dict[str, list[str]] = {}
    for instance, value in zip(roster.names, case.values, strict=True):
        justified.setdefault(VALUES[value], []).append(instance)
    lines += [f"  {', '.join(who)} may decide {value}" for value, who in sorted(justified.items())]
    return [*map(TraceLine, lines), *_describe_steps(opened, None, name)]


def _describe_round(played: Round, before: Configuration, name: Namer) -> list[TraceLine]:
    after, faults = played.after, played.faults
    names = after.roster.names
    heading = f"round {after.round_number}, {after.now_us / 1_000_000:.2f} s: "
    if faults.cut:
        sides = [
            _join_names(names, [each for each, side in enumerate(faults.cut) if side == wanted])
            for wanted in (0, 1)
        ]
        heading += " | ".join(sides)
    else:
        heading += "the network is connected"
    lines = [heading]
    by_values: dict[str, list[str]] = {}
    for instance, justified in zip(names, faults.spread, strict=False):
        by_values.setdefault(", ".join(name(each.value) for each in justified), []).append(instance)
    for values, who in by_values.items():
        lines.append(
            f"  {'everybody' if len(by_values) == 1 else ', '.join(who)} may decide {values}"
        )
    return [*map(TraceLine, lines), *_describe_steps(played, before, name)]


def _describe_steps(played: Round, before: Configuration | None, name: Namer) -> list[TraceLine]:
    """The steps of the instances in a round, equal ones on one line."""
    instances_by_action: dict[tuple[TraceLine, ...], list[str]] = {}
    names = played.after.roster.names
    for index, step in enumerate(played.steps):
        if step is None:
            continue
        for timer in step.expired_timers:
            instances_by_action.setdefault(
                (TraceLine(f"the {timer} timer expires at"),), []
            ).append(names[index])
        for outgoing in step.sent:
            words = describe_statement(outgoing.statement, name)
            forwarded = describe_forwarded(outgoing.supporting, name)
            content = (TraceLine(f"    with {each}", is_receipt=True) for each in forwarded)
            instances_by_action.setdefault(
                (TraceLine(f"'{words}' is sent by"), *content), []
            ).append(names[index])
        earlier = None if before is None else before.states[index].decided
        if step.state.decided is not None and earlier is None:
            decision = TraceLine(f"{name(step.state.decided)} is decided by", is_decision=True)
            instances_by_action.setdefault((decision,), []).append(names[index])
    lines = []
    for (act, *carried), who in instances_by_action.items():
        lines += [act._replace(text=f"  {act.text} {', '.join(who)}"), *carried]
    mutation = played.faults.mutation
    if mutation is not None:
        receiver = "everybody" if mutation.receiver is None else names[mutation.receiver]
        lie = _describe_lie(played, name)
        lines.append(TraceLine(f"  {names[mutation.sender]} lies to {receiver}: {lie}"))
    return lines


def _describe_lie(played: Round, name: Namer) -> str:
    """Describe a round's mutated statement, found among the pending messages."""
    mutation = played.faults.mutation
    step = None if mutation is None else played.steps[mutation.sender]
    if mutation is None or step is None:
        return "it sends nothing in this round"
    for receiver, waiting in enumerate(played.after.mail):
        if mutation.receiver not in (None, receiver):
            continue
        for sender, parcel in waiting:
            event = parcel.events[-1]
            if sender != mutation.sender or not isinstance(event, Receive):
                continue
            if event.statement not in step.state.signed:
                return describe_statement(event.statement, name)
    return "the change makes no difference"


def _collect_signed(rounds: Iterable[Round]) -> list[tuple[NodeId, Statement]]:
    """All statements that were sent, lies included, in the order of their first appearance."""
    heard: dict[tuple[NodeId, Statement], None] = {}
    for each in rounds:
        for waiting in each.after.mail:
            for _, parcel in waiting:
                for event in parcel.events:
                    if isinstance(event, Receive):
                        heard[event.sender, event.statement] = None
    return list(heard)


def _join_names(names: Sequence[str], indices: Iterable[int]) -> str:
    return ", ".join(names[index] for index in indices)
