"""The systematic search covers its class: compared with a brute-force twin that merges nothing."""

from collections import Counter, defaultdict
from dataclasses import replace
from functools import partial
from itertools import product

import pytest

from tclearn.analysis.exploration.schedules.execution import execute
from tclearn.analysis.exploration.schedules.features import Features
from tclearn.analysis.exploration.schedules.replica import receipts, signed_in
from tclearn.analysis.exploration.schedules.sampling import prepare_testbed
from tclearn.analysis.exploration.schedules.schedule import Action, Move, Schedule, Setup
from tclearn.analysis.exploration.schedules.systematic import SystematicSearch
from tclearn.analysis.exploration.system import value_digests
from tclearn.consensus.statements import values_of
from tclearn.simulation.consensus_only.properties import Property
from tests.mutants.catalogue import MUTANTS
from tests.support.campaign import CAMPAIGN
from tests.support.exploration import system

pytestmark = pytest.mark.slow


def long(*values):
    return pytest.param(*values, marks=pytest.mark.skipif(not CAMPAIGN, reason="make campaign"))


def searched(protocol, count, faulty, views, **options):
    search = SystematicSearch(prepare_testbed(system(protocol, count)), faulty, views, **options)
    for _ in search.states():
        pass
    return search


def without_slot(value):
    """Each leader has a slot of its own."""
    if isinstance(value, Features):
        return replace(value.statement, slot=0)
    return type(value)(map(without_slot, value)) if isinstance(value, tuple | frozenset) else value


def outcome(step, replicas):
    """What the hospitals have signed and decided, whatever their names."""
    summaries = ((without_slot(step.summary(each)), each.decided) for each in replicas)
    return frozenset(Counter(summaries).items())


def choices(run, step, receiver, replicas):
    if step.delivers is None:
        return [None]
    lies = [
        receipts(run.liars.tell(lie, receiver.hospital, partial(signed_in, replicas)))
        for lie in run.lies.of_round(step.round)
        if step.tells(lie.statement) and value_digests()[2] not in values_of(lie.statement)
    ]
    messages = [
        [sum((sent.events for sent in step.message(sender)), ())]
        for sender in replicas
        if sender is not receiver
    ]
    return {sum(each, ()) for each in product(*([(), *some] for some in (lies, *messages)))}


def successors(run, states, inputs):
    """The next states of one hospital, grouped by what can be seen of it from outside."""
    groups = defaultdict(dict)
    for (snapshot, before), events in product(states.items(), inputs):
        after = replace(before)
        after.node.restore(snapshot)
        after.take(after.next_timeout(run.begin.slot) if events is None else events)
        groups[after.sent, after.decided, after.timers][after.node.snapshot()] = after
    return groups.values()


def brute_force(run, steps, world, found, done=0):
    """Every choice in every state. Hospitals interact through messages only, so a world holds, for
    each hospital, all the states in which it has sent the same."""
    replicas = [next(iter(states.values())) for states in world]
    if done:
        found[done].add(outcome(steps[done - 1], replicas))
    if done < len(steps):
        inputs = [choices(run, steps[done], each, replicas) for each in replicas]
        for following in product(*map(partial(successors, run), world, inputs, strict=True)):
            brute_force(run, steps, following, found, done + 1)


@pytest.mark.campaign
@pytest.mark.parametrize(
    ("protocol", "count", "faulty", "views"),
    [
        ("majority", 4, 1, 2),
        ("authority", 4, 0, 2),
        ("pbft", 3, 1, 1),
        ("pbft", 2, 0, 2),
        ("scp", 2, 0, 1),
        long("pbft", 4, 1, 1),
        long("pbft", 2, 1, 2),
        long("scp", 2, 1, 1),
        long("scp", 2, 0, 2),
    ],
)
def test_symmetry_and_merging_lose_no_outcome(protocol, count, faulty, views):
    testbed = prepare_testbed(system(protocol, count))
    search = SystematicSearch(testbed, faulty, views)
    reduced, complete = defaultdict(set), defaultdict(set)
    for done, replicas in search.states():
        if done:
            reduced[done].add(outcome(search.steps[done - 1], replicas))
    leaders = range(count if testbed.system.led and views == 1 else 1)
    for leader, roles in product(leaders, product("xAB", repeat=count)):
        if roles.count("x") == faulty:
            honest = [index for index, role in enumerate(roles) if role != "x"]
            moves = [Move(index, Action.JUSTIFY, number=n) for index in honest for n in (0, 1)]
            run = execute(testbed, Schedule(Setup(leader, "".join(roles)), tuple(moves)))
            world = [{each.node.snapshot(): each} for each in run.replicas.values()]
            brute_force(run, search.steps, world, complete)
    assert search.progress.complete
    assert reduced == complete


def test_the_number_of_cases_is_the_product_of_the_choices():
    first_values, each_hospital = 2**3, 3 * 2 * 2  # no lie, A or B; two senders, heard or not
    assert searched("majority", 4, 1, 3).progress.cases == first_values * each_hospital**9
    assert searched("majority", 3, 1, 1, symmetry=False).progress.cases == 3 * 2**2 * (3 * 2) ** 2


def test_the_placements_of_scp_are_merged_after_nomination():
    search = SystematicSearch(prepare_testbed(system("scp", 3)), 1, 1)
    honest = defaultdict(set)
    for done, replicas in search.states():
        honest[done].add(frozenset(each.hospital for each in replicas))
    assert (len(honest[1]), len(honest[len(search.steps)])) == (2, 1)


@pytest.mark.parametrize("protocol", ["majority", "pbft", "scp"])
def test_two_liars_of_four_fork_and_the_schedule_repeats_it(protocol):
    schedule, violation = searched(protocol, 4, 2, 1).found
    assert violation.property is Property.AGREEMENT
    assert execute(prepare_testbed(system(protocol, 4)), schedule).violation == violation


@pytest.mark.campaign
@pytest.mark.parametrize(
    ("name", "views"), [("pbft-few-commits", 2), long("pbft-oldest-certificate", 3)]
)
def test_a_fault_of_the_view_change_is_found_with_enough_views(name, views):
    with MUTANTS[name].applied():
        assert searched("pbft", 4, 1, views - 1).progress.complete
        assert searched("pbft", 4, 1, views).found[1].property is Property.AGREEMENT


@pytest.mark.campaign
@pytest.mark.parametrize("protocol", ["majority", long("pbft"), long("scp")])
def test_three_views_with_one_liar_of_four_are_safe(protocol):
    assert searched(protocol, 4, 1, 3).progress.complete
