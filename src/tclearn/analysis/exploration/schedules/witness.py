"""Minimises a schedule that shows a violation, and describes it move by move."""

from collections.abc import Callable, Sequence
from dataclasses import replace

from tclearn.config.plugins import PluginError
from tclearn.consensus.messages import Input, Justified, Receive, TimerExpired
from tclearn.consensus.proofs.forensics import Signed
from tclearn.simulation.consensus_only.properties import Violation
from tclearn.simulation.consensus_only.shrinking import ddmin

from ..findings import CaseTrace, Counterexample, find_culprits
from ..system import value_digests
from ..wording import describe_statement, make_value_namer
from .execution import Execution, Testbed, execute
from .replica import Replica
from .schedule import LIAR, Action, Move, Schedule

_REPLAYED_MAX = 500_000
"""Moves that are replayed to minimise one schedule; only large coalitions need more."""


def minimise_schedule(
    testbed: Testbed,
    schedule: Schedule,
    violation: Violation,
    stop: Callable[[], bool] = lambda: False,
) -> Counterexample[Schedule]:
    """Remove moves as long as the same property is violated, or until `stop`."""
    replayed = 0

    def violates(moves: tuple[Move, ...]) -> bool:
        nonlocal replayed
        replayed += len(moves)
        if replayed > _REPLAYED_MAX or stop():
            return False
        try:
            observed = execute(testbed, replace(schedule, moves=moves)).violation
        except PluginError:
            return False
        return observed is not None and observed.property is violation.property

    smallest = replace(schedule, moves=ddmin(schedule.moves, violates))
    confirmed = execute(testbed, smallest).violation
    return Counterexample(confirmed or violation, smallest, schedule)


def minimise_error(testbed: Testbed, schedule: Schedule, error: PluginError) -> PluginError:
    """The error of a user's protocol, with the shortest schedule that raises it in that line."""
    errors = [error]

    def raises(moves: tuple[Move, ...]) -> bool:
        try:
            execute(testbed, replace(schedule, moves=moves))
        except PluginError as raised:
            if raised.place == error.place:
                errors.append(raised)
                return True
        return False

    smallest = replace(schedule, moves=ddmin(schedule.moves, raises))
    errors[-1].case = str(smallest)
    return errors[-1]


def trace(testbed: Testbed, schedule: Schedule) -> CaseTrace:
    """Play a schedule and describe it.

    Raises:
        OwnCodeError: A user's protocol failed; its notes are the lines up to there.
    """
    narrator = _Narrator(testbed, schedule)
    run = Execution(testbed, schedule.setup, narrator.observe)
    try:
        run.play(replace(schedule, heals=False))
        if schedule.heals and run.violation is None:
            narrator.lines.append("the network heals; Byzantine hospitals stop responding")
            run.heal()
    except PluginError as error:
        for line in narrator.lines:
            error.add_note(line)
        raise
    return CaseTrace(
        lines=tuple(narrator.lines),
        violation=run.violation,
        undecided=tuple(each.hospital for each in run.replicas.values() if not each.decided),
        length=f"{len(run.moves)} moves",
        culprits=find_culprits(testbed.system, narrator.signed),
    )


class _Narrator:
    """Writes a line for each move, and an indented one for each reaction."""

    def __init__(self, testbed: Testbed, schedule: Schedule) -> None:
        setup, hospitals = schedule.setup, testbed.hospitals
        led = testbed.system.led or setup.judged
        self.lines = [f"{hospitals[setup.leader]} leads"] if led else []
        roles = zip(hospitals, setup.roles, strict=True)
        liars = [name for name, role in roles if role == LIAR]
        self.lines += [f"{name} lies" for name in liars]
        self._liars = ", ".join(liars)
        self.signed: list[Signed] = []
        self._name = make_value_namer(value_digests())
        self._before: dict[str, tuple[int, bool]] = {}

    def observe(self, move: Move | None, events: Sequence[Input], replica: Replica) -> None:
        self.signed += [(e.sender, e.statement) for e in events if isinstance(e, Receive)]
        self.lines.append(f"{replica.hospital} {self._describe_cause(move, events, replica)}")
        count, decided = self._before.get(replica.hospital, (0, False))
        for each in replica.signed[count:]:
            self.signed.append((replica.hospital, each.statement))
            self.lines.append(f"  and signs '{describe_statement(each.statement, self._name)}'")
        if replica.decided is not None and not decided:
            self.lines.append(f"  and decides {self._name(replica.decided)}")
        self._before[replica.hospital] = len(replica.signed), replica.decided is not None

    def _describe_cause(self, move: Move | None, events: Sequence[Input], replica: Replica) -> str:
        match events[-1]:
            case Justified(value=value):
                return f"may decide {self._name(value)}"
            case TimerExpired(timer=timer):
                return f"times out ({timer})"
            case Receive(sender=sender, statement=statement):
                source = sender if move and move.action is Action.HEAR else self._liars
                return f"receives '{describe_statement(statement, self._name)}' from {source}"
            case _:
                verdict = "accepts" if replica.accepts else "rejects"
                return "restarts" if move else f"{verdict} any candidate"
