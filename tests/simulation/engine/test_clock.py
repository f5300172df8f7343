"""The clock runs events in the order of simpy's own loop."""

import random

import pytest
import simpy

from tclearn.simulation.engine.clock import WINDOW_US, Clock

SPREADS = [3, WINDOW_US, 5 * WINDOW_US, 1000 * WINDOW_US]


class PlainClock(simpy.Environment):
    """Every call and every delivery is a timeout of simpy."""

    def call(self, delay_us, act, *values):
        self.timeout(delay_us).callbacks.append(lambda _: act(*values))

    def post(self, sender, message, targets, delays_us):
        for target, delay_us in zip(targets, delays_us, strict=True):
            self.call(delay_us, target, sender, message)

    def play(self):
        self.run()


def gossip(clock, seed, spread):
    """Schedule events that schedule further ones, often for the same time; return their log."""
    chance, log = random.Random(seed), []

    def delay_us():
        return chance.choice([0, WINDOW_US, chance.randrange(spread), chance.randrange(spread)])

    def target(name):
        return lambda sender, number: happen((name, sender, number))

    def happen(what):
        log.append((clock.now, what))
        number = len(log)
        if number > 300:
            return
        if chance.random() < 0.6 or number < 10:
            names = range(chance.randint(1, 5))
            clock.post("a", number, [*map(target, names)], [delay_us() for _ in names])
        if chance.random() < 0.3:
            clock.call(delay_us(), happen, number)
        if chance.random() < 0.2:
            clock.timeout(delay_us()).callbacks.append(lambda _: happen(-number))

    for start in range(5):
        clock.call(delay_us(), happen, start)
    return log


@pytest.mark.parametrize("spread", SPREADS)
@pytest.mark.parametrize("seed", range(10))
def test_events_run_in_the_order_of_simpy(seed, spread):
    logs = []
    for clock in (Clock(), PlainClock()):
        logs.append(gossip(clock, seed, spread))
        clock.play()
    assert len(logs[0]) > 300
    assert logs[0] == logs[1]


def test_a_clock_is_interrupted_before_an_event_and_continues_with_it():
    clock, log = Clock(), []
    clock.post("a", "b", 3 * [lambda *_: log.append(clock.now_us)], [90_000, 10_000, 50_000])
    clock.play(lambda next_us: next_us == 50_000)
    assert (log, clock.now_us, clock.horizon_us, clock.quiet) == ([10_000], 10_000, 90_000, False)
    clock.play()
    assert (log, clock.quiet) == ([10_000, 50_000, 90_000], True)


def test_forgotten_deliveries_never_arrive():
    clock, log = Clock(), []
    clock.post("a", "old", 2 * [lambda _, message: log.append(message)], [10_000, 90_000])
    clock.forget()
    assert clock.quiet
    clock.post("a", "new", [lambda _, message: log.append(message)], [200_000])
    clock.play()
    assert log == ["new"]
