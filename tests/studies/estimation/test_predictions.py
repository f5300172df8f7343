"""What theory predicts and guarantees for planned cells, against closed forms and without runs."""

from dataclasses import replace

import pytest

from tclearn.studies.definition.theory import predict_cell
from tclearn.studies.estimation.guarantees import Breach, is_within_bound, report_breaches
from tests.support.studies import planned

pytestmark = pytest.mark.slow

STUDY = """
study: x
scenario: {hospitals: 4, rounds: 1, protocol: pbft, tags: {land: {a: [1, 2], b: [3], c: [4]}}}
faulty: {fault: silence}
question: {of: halt}
"""
"""A quorum has three of four hospitals, so two halt or fork the ledger, and three outvote one."""

FORK = "question.of=fork; faulty.fault=split; "
POISON = "question.of=judgement; faulty.fault={attack: sign-flip, accepts: true}; "
PRICE = FORK + "question.kind=mean; faulty.incentives={gain: 100, bribe: 10, deposit: 5}; "
COST = PRICE + "question.of=attack_cost; "
NO_LEADER = "faults=[{kind: crash, hospital: 1}]"
LOSSY = "network={loss: 5 %, tcp: false, retransmit: never}"
LATE = "network={gst: 1 min, before_gst: {latency: 9 s}}; question.spare_timeouts=2; "
UNKNOWN = [None] * 4
TWO_OR_MORE = 11 / 16


def list_cells(settings):
    return list(planned(STUDY, *filter(None, settings.split("; "))).families[0].cells())


@pytest.mark.parametrize(
    ("settings", "predicted"),
    [
        ("", [0, 0, 1, 1]),
        (LOSSY, UNKNOWN),
        ("rounds=2; faulty.fault.from_round=2", UNKNOWN),
        ("question.of=validity; faulty.count=[3, 4]", [1, None]),
        ("question.of=accountability; faulty.fault=split", [1, 1, 1, 1]),
        ("question={kind: threshold, of: validity, adversaries: [split]}", UNKNOWN),
        ("question.of=judgement; verdicts.asked=false", UNKNOWN),
        ("question.of=judgement; faulty.fault=equivocate", UNKNOWN),
        (LATE, [0, 0, 1, 1]),
        (LATE + "question.of=judgement", UNKNOWN),
        (LATE + "protocol=majority", UNKNOWN),
        (LATE + "protocol=majority; faulty.placement=leaders", [0, 0, 1, 1]),
        (LATE + "protocol=majority; faulty.placement=leaders; rounds=2", UNKNOWN),
        ("faulty.by=land; faulty.placement=first", [0, 1, 1]),
        ("faulty.by=land; faulty.placement=random", [None] * 3),
        ("faulty.chance=50 %", [TWO_OR_MORE]),
        ("faulty.chance=50 %; question.of=fork", [0]),
        ("faulty.chance=50 %; " + LOSSY, [None]),
        (FORK, [0, 0, 1, 0]),
        (FORK + NO_LEADER, UNKNOWN),
        (POISON + "faulty.placement=first", [1, 1, 1, 0]),
        (POISON + "faulty.placement=last", [1, 1, 1, 1]),
        (POISON + "faulty.placement=random", [1, 1, 1, 1 / 4]),
        (POISON + "faulty.placement=random; question.kind=threshold", UNKNOWN),
        (POISON + "faulty.fault.accepts=false", UNKNOWN),
        (POISON + "verdicts.poisoned=50 %", UNKNOWN),
        (POISON + "faults=[{attack: zeros, hospital: 1}]", UNKNOWN),
        (COST, [None, None, 2 * (10 + 5), 2 * (10 + 5)]),
        (COST + NO_LEADER, UNKNOWN),
        (COST + LOSSY, UNKNOWN),
        (COST + "faulty.by=land", [None] * 3),
        (COST + "faulty.fault=silence", UNKNOWN),
        (COST + "quorum=2", UNKNOWN),
        (PRICE + "question.of=least_deposit", [0, 0, 100 / 2 - 10, 100 / 2 - 10]),
    ],
)
def test_theory_gives_the_closed_form_or_nothing(settings, predicted):
    assert list(map(predict_cell, list_cells(settings))) == pytest.approx(predicted)


@pytest.mark.parametrize(
    ("settings", "of", "guaranteed_count"),
    [
        ("", "accountability", 4),
        ("", "agreement", 2),
        ("quorum=4", "agreement", 4),
        ("quorum=4", "validity", 1),
        (
            "fidelity=full; rounds=3; notices=[{kind: leave, hospital: 1, from_round: 2}]",
            "agreement",
            0,
        ),
    ],
)
def test_a_property_is_guaranteed_below_its_bound(settings, of, guaranteed_count):
    cells = list_cells("faulty.fault=equivocate; " + settings)
    within = [cell.task.faulty for cell in cells if is_within_bound(of, cell.task, 0)]
    assert within == list(range(guaranteed_count))


def test_only_a_halt_of_an_own_protocol_is_told_what_to_declare():
    halt = Breach(of="termination", cell="0001", replication=0, liars=1, is_custom_protocol=True)
    breaches = halt, replace(halt, is_custom_protocol=False), replace(halt, of="agreement")
    advised = ["terminates" in next(report_breaches([breach])).found for breach in breaches]
    assert advised == [True, False, False]
