"""The guided search: what it finds, that sound protocols withstand it, and its schedules."""

from contextlib import suppress
from dataclasses import replace
from itertools import islice

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tclearn.analysis.exploration.schedules.attacks import count_reversals
from tclearn.analysis.exploration.schedules.execution import execute
from tclearn.analysis.exploration.schedules.guided import GuidedSearch
from tclearn.analysis.exploration.schedules.sampling import prepare_testbed
from tclearn.analysis.exploration.schedules.schedule import Schedule, parse_schedule
from tclearn.analysis.exploration.schedules.witness import minimise_schedule, trace
from tclearn.analysis.exploration.system import ExplorationError, build_system
from tclearn.config.user_code.plugins import PluginError
from tclearn.consensus.messages import Receive
from tclearn.loading.scenario import parse
from tclearn.simulation.consensus_only.properties import Property
from tests.mutants.catalogue import MUTANTS
from tests.support.campaign import tries
from tests.support.exploration import attacked, system
from tests.support.own_code import EXAMPLES, allowed

pytestmark = pytest.mark.slow


def own(folder, example, old="", new=""):
    source = (EXAMPLES / example).read_text()
    assert old in source
    (folder / "mine.py").write_text(source.replace(old, new))
    text = f"scenario: mine\nhospitals: 4\nprotocol: {{name: '{folder}/mine.py'}}\n"
    return prepare_testbed(build_system(parse(text, "mine.yaml")))


@pytest.mark.campaign
@pytest.mark.parametrize("protocol", ["pbft", "scp"])
@pytest.mark.parametrize(("count", "faulty"), [(4, 1), (5, 2)])
def test_a_sound_protocol_withstands_runs_that_differ_and_change_views(protocol, count, faulty):
    runs = tries(40, 1000)
    run, coverage = attacked(prepare_testbed(system(protocol, count)), faulty, runs)
    assert run is None
    assert min(coverage.distinct, coverage.later_rounds) > runs / 3
    assert coverage.blocked == (runs if faulty == 2 else 0)


def test_equal_runs_count_once_and_a_seed_gives_the_same_runs():
    first, second, other = (
        attacked(prepare_testbed(system("majority", 4)), 1, 100, seed) for seed in (1, 1, 2)
    )
    assert first[1].distinct < 70
    assert first == second != other


@pytest.mark.parametrize("protocol", ["majority", "pbft", "scp"])
def test_a_fork_is_minimal_convicts_only_liars_and_is_repeated_by_its_id(protocol):
    testbed = prepare_testbed(system(protocol, 4))
    run, _ = attacked(testbed, 2, 500)
    case = minimise_schedule(testbed, run.schedule(), run.violation).case
    again = trace(prepare_testbed(system(protocol, 4)), parse_schedule(str(case), 4))
    assert again.violation.property is Property.AGREEMENT
    assert set(again.culprits) == set(run.liars.names)
    for index in range(len(case.moves)):
        fewer = replace(case, moves=case.moves[:index] + case.moves[index + 1 :])
        assert execute(testbed, fewer).violation is None


def test_a_stalled_run_stalls_only_the_broken_protocol():
    testbed = prepare_testbed(system("pbft", 4))
    with MUTANTS["pbft-same-primary"].applied():
        case = parse_schedule(str(attacked(testbed, 1, 200)[0].schedule()), 4)
        assert execute(testbed, case).violation.property is Property.TERMINATION
    assert execute(testbed, case).decisions


FOUR_BALLOTS = (
    "s1/xAAA/3j1,4j1,2l0.0,3l0.1,3l0.3,3l0.2,4l0.12,2h3.0.1,3h2.0.1,2h3.0.2,4h3.0.2,3h4.0.1,3l0.4,"
    "4h3.0.3,2l1.2,3l1.2,2h3.1.0,3h2.1.1,2h3.1.1,2l1.1,4l1.11,4h3.1.1,3t,4t,3l2.25,3h4.2.0,4h3.2.1,"
    "3l2.26,4l2.26,3t,4t,3l3.9,3h4.3.0,4h3.3.1,4l3.13,3l3.1,4t,4l4.41,2l4.27/heal"
)
"""The values take turns, and a vote to commit the first ballot is counted for the third."""


def test_a_fault_that_needs_four_ballots_stalls_only_the_broken_protocol():
    testbed, case = prepare_testbed(system("scp", 4)), parse_schedule(FOUR_BALLOTS, 4)
    with MUTANTS["scp-commit-any-range"].applied():
        assert execute(testbed, case).violation.property is Property.TERMINATION
    assert execute(testbed, case).decisions


def test_the_search_finds_a_vote_that_counts_for_other_ballots():
    with MUTANTS["scp-prepared-any-counter"].applied():
        run, _ = attacked(prepare_testbed(system("scp", 4)), 1, 400)
    assert run.violation.property is Property.TERMINATION


def test_a_value_that_returns_after_its_rival_is_a_reversal():
    testbed, case = prepare_testbed(system("scp", 4)), parse_schedule(FOUR_BALLOTS, 4)
    runs = [execute(testbed, Schedule(case.setup, case.moves[:end])) for end in (29, None)]
    two_ballots, four_ballots = (count_reversals(each.replicas.values()) for each in runs)
    assert two_ballots == 0 < four_ballots


def test_liars_forge_no_honest_signature():
    testbed = prepare_testbed(system("pbft", 4))
    found = (each for run in GuidedSearch(testbed, 1, 7).runs() for each in run.discoveries)
    received = []
    for schedule in islice(filter(None, (each.schedule for each in found)), 30):
        received.clear()
        run = execute(testbed, schedule, lambda _, got, __: received.extend(got))
        signed = {Receive(e.hospital, s.statement) for e in run.replicas.values() for s in e.signed}
        honest = {e for e in received if isinstance(e, Receive) and e.sender not in run.liars.names}
        assert honest <= signed


@pytest.mark.parametrize(
    ("example", "old", "new"),
    [
        ("tendermint.py", ' and self.quorum("prevote", since, value)', ""),
        ("tendermint.py", "self.locked[0] <= since", "since != NEVER or self.locked[0] == NEVER"),
        ("hotstuff.py", "since > self.locked[0]", "since >= 0"),
    ],
)
def test_a_fault_in_the_file_of_a_user_is_found(example, old, new, tmp_path):
    with allowed():
        run, _ = attacked(own(tmp_path, example, old, new), 1, 1000)
    assert run.violation.property is Property.AGREEMENT


@pytest.mark.campaign
@pytest.mark.parametrize("example", ["tendermint.py", "hotstuff.py"])
def test_nothing_is_found_in_the_same_files_without_the_fault(example, tmp_path):
    with allowed():
        assert attacked(own(tmp_path, example), 1, tries(10, 500))[0] is None


def test_an_exception_in_the_file_of_a_user_comes_with_its_schedule(tmp_path):
    with allowed():
        testbed = own(tmp_path, "tendermint.py", "self.locked = self.valid\n", "1 / 0\n")
        with pytest.raises(PluginError, match="ZeroDivisionError") as raised:
            attacked(testbed, 1, 100)
        with pytest.raises(PluginError, match="ZeroDivisionError"):
            trace(testbed, parse_schedule(raised.value.case, 4))


MOVE = r"[2-4]([tr]|j[0-4]|l[0-9]\.[0-9]{1,2}|[hef][1-5]\.[01]\.[01])"


@given(st.from_regex(rf"s[1-5]/x(ABA|yny|AB)/{MOVE}(,{MOVE}){{0,6}}", fullmatch=True) | st.text())
def test_any_id_is_played_or_refused(text):
    with suppress(ExplorationError):
        schedule = parse_schedule(text, 4)
        assert parse_schedule(str(schedule), 4) == schedule
        assert trace(prepare_testbed(system("pbft", 4)), schedule).violation is None
