"""Every kind of fault says whether it has acted."""

import pytest
from pydantic import TypeAdapter

from tclearn.config.faults import Fault
from tclearn.config.user_code.permission import code_allowed
from tclearn.simulation.coalition.monitor.fault_log import OCCASIONS
from tclearn.simulation.runs.measurements.account_warnings import warn_of_idle_faults
from tests.support.engine import run

FEDAVG = "training: {scheme: fedavg, epochs: 1}\n"
PROVEN = "proof: {norm_bound: 1}\n"
MASKED = FEDAVG + PROVEN + "protection: {aggregation: masking}\nrounds: 1\n"
WITHDRAWN = "withdraw: [{patients: 20 %, from_round: 2}]\n"
ALL_DOWN = "{kind: crash, hospital: [1, 2, 3, 4], at: 0 s}"
DOWN = "{kind: crash, hospital: 4, at: 0 s}"

# By kind: more settings, keys with which it acts, keys with which it is idle, and a fault beside
# the idle one. Of the four hospitals, the last leads no slot of two rounds.
KINDS = {
    "poison": ("", "hospital: 2, attack: nan", "hospital: 4, attack: nan", ""),
    "long-randomness": (PROVEN, "hospital: 2", "hospital: 4", ""),
    "ignore-consent": (WITHDRAWN, "hospital: 2", "hospital: 1", ""),
    "bias": ("", "hospital: 4, verdict: accept", "hospital: 4, verdict: accept", DOWN),
    "collude": ("", "hospitals: [2]", "hospitals: [4]", ""),
    "frame": (FEDAVG, "hospital: 2, victim: 4", "hospital: 2, victim: 4", DOWN),
    "hide": (FEDAVG, "hospital: 2", "hospital: 2, until_round: 1", ""),
    "equivocate": ("", "hospital: 4", "hospital: 4, what: proposal", ""),
    "slices": ("", "hospital: 4", "hospital: 4", DOWN),
    "mutate": ("", "hospital: 4, probability: 100 %", "hospital: 4, field: view", ""),
    "miscount": (MASKED, "hospital: 1", "hospital: 4", ""),
    "sabotage": (MASKED, "hospital: 1", "hospital: 4", ""),
    "own": ("", "hospital: 2, file: LIE", "hospital: 4, file: LIE", ""),
    "silence": ("", "hospital: 4", "hospital: 4", DOWN),
    "twin": ("", "hospital: 4", "hospital: 4", DOWN),
    "split": ("", "faulty: 2", "faulty: 2", ALL_DOWN),
    "partition": (
        "",
        "groups: [[1], [4]], heal: 1 s",
        "groups: [[1], [4]], start: 9 min, heal: never",
        "",
    ),
    "firewall": ("", "senders: [4], receivers: [1]", "senders: [4], receivers: [1]", DOWN),
    "delay": ("", "hospital: 4, extra: 1 s", "hospital: 4, extra: 1 s", DOWN),
    "crash": ("", "hospital: 4, at: 100 ms", "hospital: 4, at: 4 s", ""),
}
LIE = """
def lie(statement, receiver, values):
    return None if type(statement).__name__ == "Proposal" else statement
"""


def test_every_kind_of_fault_has_an_occasion_and_an_example():
    kinds = TypeAdapter(Fault).json_schema()["discriminator"]["mapping"]
    assert kinds.keys() == OCCASIONS.keys() == KINDS.keys()


@pytest.fixture
def lie_file(tmp_path):
    file = tmp_path / "lie.py"
    file.write_text(LIE, "utf-8")
    with code_allowed(True):
        yield file.as_posix()


@pytest.mark.slow
@pytest.mark.parametrize("acts", [True, False])
@pytest.mark.parametrize("kind", KINDS)
def test_a_fault_acts_only_if_its_occasion_comes(tmp_path, lie_file, kind, acts):
    settings, acting, idle, beside = KINDS[kind]
    faults = f"{{kind: {kind}, {acting}}}" if acts else f"{{kind: {kind}, {idle}}}, {beside}"
    text = f"{settings}faults: [{faults}]".replace("LIE", f"'{lie_file}'")
    accounts = run(tmp_path, text).outcome.accounts
    assert accounts.faults[0].acted is acts
    assert [f"'{kind}'" in each for each in warn_of_idle_faults(accounts)] == [True] * (not acts)


def test_a_partition_by_rounds_has_one_account(tmp_path):
    text = "faults: [{kind: partition, groups: [[1], [4]], from_round: 2}]"
    (account,) = run(tmp_path, text).outcome.accounts.faults
    assert (account.kind, account.acted) == ("partition", True)


def test_the_update_of_a_silent_poisoner_reaches_nobody(tmp_path):
    text = "faults: [{kind: poison, attack: nan, hospital: 1}, {kind: silence, hospital: 1}]"
    assert [each.acted for each in run(tmp_path, text).outcome.accounts.faults] == [False, True]


@pytest.mark.parametrize(
    ("obstacle", "acts"),
    [
        ("{kind: partition, groups: [[1, 2, 3], [4]], heal: 1 min}", False),
        ("{kind: delay, hospital: 4, extra: 4 s}", False),
        ("{kind: delay, hospital: 4, extra: 1 s}", True),
    ],
)
def test_a_poisoner_acts_only_if_its_update_comes_in_time(tmp_path, obstacle, acts):
    text = f"{FEDAVG}faults: [{{kind: poison, attack: nan, hospital: 4}}, {obstacle}]"
    outcome = run(tmp_path, text).outcome
    assert outcome.accounts.faults[0].acted is acts
    assert outcome.accepted_count == (0 if acts else 2)
