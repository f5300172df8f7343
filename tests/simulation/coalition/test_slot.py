"""The lifetimes of a hospital's state: the slot ends its exchanges, and a crash its memory."""

from dataclasses import replace

import pytest

from tclearn.ledger.secure_aggregation.key_exchange import KeyMessage
from tclearn.simulation.coalition.aggregation.clear import ClearAggregation
from tclearn.simulation.coalition.state.incarnation import Incarnation
from tclearn.simulation.coalition.wire.messages import UpdateMessage
from tests.support.engine import check_harmless, crash, run

pytestmark = pytest.mark.slow

MASKED = """
hospitals: 5
training: {epochs: 1, scheme: fedavg}
proof: {norm_bound: 0.5}
protection: {aggregation: masking}
"""


def test_a_message_of_an_exchange_that_is_not_running_is_dropped(tmp_path):
    cards, injected = [], []

    def with_an_old_card(host, sender, message):
        if isinstance(message, KeyMessage):
            cards.append(message)
        if not isinstance(message, UpdateMessage):
            return [message]
        injected.append(replace(cards[0], card=replace(cards[0].card, slot=message.slot)))
        return [injected[-1], message]

    found = run(tmp_path, MASKED, change=with_an_old_card, rounds=1)
    check_harmless(found)
    assert injected
    assert not found.lines("refuse")


def test_a_leader_that_proposes_a_notice_aggregates_no_updates(tmp_path, monkeypatch):
    aggregated, received, aggregate = set(), set(), ClearAggregation.aggregate

    def noted(aggregation, parts):
        aggregated.add(aggregation._slot.number)
        return aggregate(aggregation, parts)

    def seen(host, sender, message):
        if isinstance(message, UpdateMessage):
            received.add(message.slot)
        return [message]

    monkeypatch.setattr(ClearAggregation, "aggregate", noted)
    leaves = [{"kind": "leave", "hospital": "hospital-5", "from_round": 2}]
    text = "{hospitals: 5, rounds: 4, training: {epochs: 1, scheme: fedavg}}"
    found = run(tmp_path, text, change=seen, notices=leaves)
    notice = found.types.index("membership") + 1
    assert notice in received
    assert aggregated == {slot for slot, kind in enumerate(found.types, 1) if kind == "accepted"}


def test_a_recovered_hospital_remembers_nothing_that_is_not_on_its_disk(tmp_path, monkeypatch):
    memories, make = [], Incarnation.__init__

    def made(incarnation, config, *others):
        make(incarnation, config, *others)
        if config.instance == "hospital-2":
            memories.append((incarnation.memory, replace(incarnation.memory)))

    monkeypatch.setattr(Incarnation, "__init__", made)
    check_harmless(
        run(tmp_path, MASKED, faults=[crash("hospital-2", 1_500_000, 1_600_000)], rounds=3)
    )
    (before_crash, new), (_, after_crash) = memories
    assert before_crash.masked_update is not None
    assert after_crash == new
