"""The protocols in examples/: thresholds where theory has them, and a planted bug that is found."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from tclearn.analysis.exploration.limits import Limit
from tclearn.analysis.exploration.system import build_system
from tclearn.analysis.exploration.twins.configurations import RoundTiming
from tclearn.analysis.exploration.twins.lockstep import Lockstep
from tclearn.analysis.exploration.twins.search import TwinsResult, search
from tclearn.analysis.exploration.twins.space import Bounds, Space
from tclearn.config.user_code.plugins import PluginError, load_plugin
from tclearn.consensus.messages import Broadcast, Externalize, SetTimer, TimerExpired
from tclearn.consensus.quorums.bitsets import CompiledQuorumSets
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.loading.scenario import parse
from tclearn.protocols import Growing, Message, Persist
from tclearn.simulation.adversaries import plan_split
from tclearn.simulation.consensus_only.properties import Property
from tclearn.simulation.consensus_only.properties import Property as Explored
from tclearn.simulation.consensus_only.run import run_trial
from tclearn.simulation.consensus_only.trial import Trial
from tclearn.simulation.engine.findings import Status
from tclearn.simulation.engine.node_config import Me
from tclearn.simulation.engine.protocols import protocol_kind
from tclearn.studies.definition.plan import plan
from tclearn.studies.definition.source import parse as parse_study
from tclearn.studies.execution.cell import replications
from tclearn.studies.storage.identity import compute_identity
from tests.support.own_code import (
    EXAMPLES,
    H1,
    H2,
    H3,
    H4,
    A,
    allowed,
    given,
    heard,
    machine,
    may,
    opened,
    written,
)
from tests.support.trials import MINUTE_US, coalition, faults, names, run, silent, status, violated

PROTOCOLS = tuple(str(EXAMPLES / f"{name}.py") for name in ("tendermint", "hotstuff", "vote"))


@pytest.fixture(autouse=True)
def _allowed() -> Iterator[None]:
    with allowed():
        yield


@pytest.mark.parametrize("protocol", PROTOCOLS, ids=lambda each: Path(each).stem)
@pytest.mark.parametrize(("count", "bound"), [(4, 1), (7, 2)])
def test_agreement_and_termination_break_where_theory_has_it(
    protocol: str, count: int, bound: int
) -> None:
    sets = coalition(count)
    for faulty in (bound, bound + 1):
        expected = Status.HELD if faulty == bound else Status.VIOLATED
        split = plan_split(sets, faulty, deletion=False).faults
        trial = Trial(sets, protocol, faults=split, time_limit_us=MINUTE_US)
        assert status(run(trial), Property.AGREEMENT) is expected
        outcome = run(
            Trial(sets, protocol, faults=silent(names(count)[:faulty]), time_limit_us=MINUTE_US)
        )
        assert (status(outcome, Property.TERMINATION) is Status.HELD) is (faulty == bound)


@pytest.mark.parametrize("protocol", PROTOCOLS[:2], ids=lambda each: Path(each).stem)
def test_who_crashes_takes_up_where_it_stopped(protocol: str) -> None:
    for at_ms in (30, 90, 150):
        crash = {"kind": "crash", "hospital": "h02", "at": f"{at_ms} ms", "recover": "3 s"}
        outcome = run(Trial(coalition(4), protocol, faults=faults(crash), slots=3))
        assert violated(outcome) == []
        assert status(outcome, Property.TERMINATION) is Status.HELD


@pytest.mark.parametrize("count", [4, 7])
def test_linear_hotstuff_sends_a_linear_number_of_messages(count: int) -> None:
    """Four phases go to the leader and back."""
    trial = Trial(coalition(count), f"{EXAMPLES}/hotstuff.py:Linear")
    assert run(trial).message_count == 8 * (count - 1)


def explored(name: str, cases: int) -> TwinsResult:
    text = f"scenario: mine\nhospitals: 4\nrounds: 1\nprotocol: {{name: '{PROTOCOLS[0]}:{name}'}}\n"
    system = build_system(parse(text, "mine.yaml"))
    space = Space(system, Bounds(5, 1, 1, 12))
    return search(Lockstep(system, RoundTiming(free=True)), space, Limit(cases))


@pytest.mark.slow
def test_the_exploration_finds_the_rule_that_is_missing_in_the_twin() -> None:
    report = explored("Forgetful", 1000)
    assert report.found is not None
    assert report.found.violation.property is Explored.AGREEMENT
    assert len(str(report.found.case)) < len(str(report.found.first)), "and makes the case smaller"
    assert explored("Protocol", report.coverage.explored).found is None


def test_a_protocol_is_explored_after_a_copy_of_its_file_was_loaded(tmp_path: Path) -> None:
    copy = tmp_path / Path(PROTOCOLS[0]).name
    copy.write_bytes(Path(PROTOCOLS[0]).read_bytes())
    for file in (PROTOCOLS[0], copy):
        load_plugin(str(file), "Protocol")
    assert explored("Protocol", 3).found is None


STUDY = """
study: mine
fidelity: protocol
scenario: {hospitals: 4, rounds: 1, protocol: {name: mine.py}}
question: {kind: rate, of: agreement}
"""


def test_an_edit_while_a_study_runs_changes_nothing(tmp_path: Path) -> None:
    """Replications get the file as it was when the study was checked, wherever they run."""
    source = (EXAMPLES / "vote.py").read_text()
    written(tmp_path, "mine.py", source)
    planned = plan(parse_study(STUDY, "mine.yaml", tmp_path))
    task, identity = planned.families[0].cell(None).task, compute_identity(planned)
    before = replications(task, 0, 3)
    written(tmp_path, "mine.py", "this is half a li")
    assert replications(task, 0, 3) == before
    assert compute_identity(planned) == identity
    with allowed(), pytest.raises(PluginError, match=r"^mine.py:1: SyntaxError"):
        run_trial(Trial(coalition(4), str(tmp_path / "mine.py")))  # the next command reads it anew
    with allowed():
        other = plan(parse_study(STUDY, "mine.yaml", tmp_path))
        assert compute_identity(other) != identity


def test_a_protocol_counts_by_whatever_quorum_sets_are_declared() -> None:
    """Nothing in a user's file says how many are enough."""
    hospitals = names(5)
    sets = dict.fromkeys(hospitals, QuorumSet(3, tuple(hospitals)))
    for protocol in PROTOCOLS:
        outcome = run(Trial(sets, protocol, faults=silent(hospitals[3:]), time_limit_us=MINUTE_US))
        assert status(outcome, Property.TERMINATION) is Status.HELD


@pytest.mark.parametrize(("name", "phase"), [("tendermint", "prevote"), ("hotstuff", "prepare")])
def test_a_liar_cannot_pad_the_write_ahead_log(name: str, phase: str) -> None:
    vote = Message(1, phase, 0, A)
    outputs = given(
        machine(str(EXAMPLES / f"{name}.py")),
        opened(H2),
        may(A),
        heard(H2, Message(1, "proposal", 0, A, ("no round",))),
        heard(H2, Message(1, "proposal", 0, A, (-1,))),
        heard(H2, Message(1, phase, 0, A, (bytes(8000),))),
        heard(H2, Growing(1, phase, 0, A)),
        heard(H3, vote),
        heard(H4, vote),
    )
    (persist,) = (output for output in outputs if isinstance(output, Persist))
    assert persist.statements == ((H1, vote), (H3, vote), (H4, vote))


def test_tendermint_decides_after_liars_made_a_hospital_skip_a_round() -> None:
    """Two hospitals in round 2 are too few to be followed, and three wait for votes of round 1."""
    hospitals = names(7)
    liars, honest = hospitals[:2], hospitals[2:]
    ahead, skipping, *waiting = honest
    kind = protocol_kind(PROTOCOLS[0], ledger=True)
    sets = CompiledQuorumSets(coalition(7))
    nodes = {name: kind.make(Me(name, sets, 1_000_000), {}) for name in honest}
    inboxes = {name: [opened(liars[0]), may(A)] for name in honest}
    timers = {name: [] for name in honest}
    decided = set()

    def lie(phase, number, receivers):
        for name in receivers:
            inboxes[name] += [heard(liar, Message(1, phase, number)) for liar in liars]

    def settle(awake):
        """Deliver all messages to these hospitals, and fire timers when no message is left."""
        while due := [
            (name, queue) for queue in (inboxes, timers) for name in awake if queue[name]
        ]:
            name, queue = due[0]
            for output in nodes[name].step(queue[name].pop(0)):
                match output:
                    case Broadcast(statement=message):
                        for other in set(honest) - {name}:
                            inboxes[other].append(heard(name, message))
                    case SetTimer(timer=timer):
                        timers[name].append(TimerExpired(1, timer))
                    case Externalize():
                        decided.add(name)

    for phase, number in (("prevote", 0), ("commit", 0), ("prevote", 1)):
        lie(phase, number, [ahead, *waiting])
    lie("commit", 1, [ahead])
    lie("prevote", 2, [skipping])
    settle([ahead, *waiting])
    # A vote of round 2 overtakes all other honest messages.
    vote = heard(ahead, Message(1, "prevote", 2, A))
    inboxes[skipping].remove(vote)
    inboxes[skipping].insert(1, vote)
    settle(honest)
    assert decided == set(honest)
