"""In random scenarios, the accounts agree with the ledgers and the trace."""

from collections import Counter
from random import Random

import pytest

from tclearn.simulation.coalition.accounts import Cause
from tests.support.campaign import tries
from tests.support.engine import run

pytestmark = pytest.mark.slow


def draw_scenario(seed):
    rng = Random(seed)
    names = [f"hospital-{number}" for number in range(1, rng.randint(5, 7))]
    protocol = {"name": rng.choice(["scp", "pbft"])}
    if len(names) > 4 and rng.random() < 0.6:
        core = {"threshold": 3, "validators": names[:4]}
        follower = {"threshold": 2, "validators": [rng.choice(names[:4]), names[-1]]}
        protocol = {"rule": "quorum-sets", "quorum_sets": {"default": core, names[-1]: follower}}
    if rng.random() < 0.4:
        protocol["proposal_timeout"] = rng.choice(["300 ms", "1 s"])
    faults = [
        {"kind": "silence", "from_round": rng.randint(1, 3)},
        {"kind": "crash", "at": rng.choice(["0 s", "700 ms", "50 min"])},
        {"kind": "delay", "extra": rng.choice(["100 ms", "4 s", "8 s"])},
        {"kind": "bias", "verdict": "reject"},
        {"kind": "poison", "attack": "nan", "from_round": rng.randint(1, 3)},
    ]
    chosen = rng.sample(faults, rng.randint(0, 3))
    return {
        "seed": seed,
        "hospitals": names,
        "rounds": rng.randint(3, 5),
        "protocol": protocol,
        "data": {"source": "breast-cancer", "partition": "dirichlet", "alpha": 2},
        "training": {"scheme": rng.choice(["sequential", "fedavg"]), "epochs": 1},
        "network": {"bandwidth": rng.choice(["100 kbit/s", "100 Mbit/s"])},
        "time_limit": "90 s",
        "faults": [
            {**e, "hospital": name}
            for e, name in zip(chosen, rng.sample(names, len(chosen)), strict=True)
        ],
    }


@pytest.mark.campaign
@pytest.mark.parametrize("seed", range(tries(30, 300)))
def test_accounts_agree_with_ledgers_and_trace(tmp_path, seed):
    scenario = draw_scenario(seed)
    done = run(tmp_path, **scenario)
    ledgers = {name: [*done.blocks(name)][1:] for name in scenario["hospitals"]}
    cores = [each.core for each in max(ledgers.values(), key=len)]
    check_rounds(done, cores, scenario["rounds"])
    check_hospitals(done, cores, ledgers)
    check_faults(done)
    if not scenario["faults"] and "proposal_timeout" not in scenario["protocol"]:
        assert not any(row.late or row.is_empty for row in done.outcome.rounds)


def check_rounds(done, cores, round_count):
    outcome = done.outcome
    rounds = [e for e in cores if e.body is None or hasattr(e.body, "updates")][:round_count]
    assert [row.height for row in outcome.rounds if row.ends_round] == [e.height for e in rounds]
    lost_count = sum(each.type == "rejected" for each in rounds)
    assert sum(each.rounds for each in outcome.accounts.losses) == lost_count
    assert outcome.findings["learning"].reason.startswith(f"{lost_count} of {len(rounds)} round")
    for row, core in zip(outcome.rounds, cores, strict=True):
        assert (row.loss is not None) == (core.type == "rejected")
        if row.loss is None:
            continue
        assert (row.loss.cause is Cause.REJECTED) == (core.body is not None)
        senders = {e["at"] for e in done.lines("send") if e["slot"] == row.height}
        verdicts = {e["reason"] for e in done.lines("verdict") if e["slot"] == row.height}
        if row.loss.cause is Cause.SPLIT_VERDICTS:
            assert {"ok", row.loss.detail} <= verdicts
        elif row.loss.cause is Cause.ABSENT_LEADER:
            (leader,) = row.loss.hospitals
            assert leader not in senders or done.lines("crash", leader)
        elif row.loss.cause is Cause.LATE_CANDIDATE:
            assert "deadline" in verdicts


def check_hospitals(done, cores, ledgers):
    accepted = [core for core in cores if core.type == "accepted"]
    used = Counter(entry.author for core in accepted for entry in core.body.updates)
    termination = done.outcome.findings["termination"]
    for name, account in done.outcome.accounts.hospitals.items():
        assert account.height == len(ledgers[name]) == len(done.lines("append", name))
        assert used[name] == account.used <= account.made
        assert account.late <= account.due
        if termination.status == "held":
            assert account.stranded == (name in termination.reason)
    for core in accepted:
        late = set(done.outcome.rounds[core.height - 1].late)
        authors = {entry.author for entry in core.body.entries}
        assert not late & authors
        if core.body.scheme == "fedavg" and not done.outcome.accounts.faults:
            assert late | authors == ledgers.keys()


def check_faults(done):
    for fault in done.outcome.accounts.faults:
        (name,) = fault.hospitals
        if fault.kind == "crash":
            has_ended = any(each["type"] == "end" for each in done.lines("append", name))
            assert fault.acted == (bool(done.lines("crash", name)) and not has_ended)
        elif fault.kind == "poison":
            fates = {each.fate for each in done.outcome.updates if each.origin.poisoned}
            if fates != {"left-out"}:  # such an update may have been late, or its round lost
                assert fault.acted == bool(fates)
        elif fault.kind == "bias":
            assert fault.acted == any(
                e["reason"] != "deadline" for e in done.lines("verdict", name)
            )
