"""Whole runs in which a committee votes: followers, elections, and attackers who are too few."""

import shutil
from dataclasses import replace
from random import Random

import pytest

from tclearn.analysis.replay.audit import audit_by_replay
from tclearn.config.errors import ScenarioError
from tclearn.config.user_code.plugins import PluginError
from tclearn.consensus.statements import Verdict
from tclearn.ledger.format.block import Block, core_hash, decode_block, encode_block
from tclearn.ledger.format.committee import Invitation, Stake
from tclearn.ledger.voters import draw_voters
from tclearn.ledger.wire import Purpose
from tclearn.simulation.coalition.hospital import validation
from tclearn.simulation.coalition.state.slot import Slot
from tclearn.simulation.coalition.wire.messages import DecidedBlock, StatementMessage
from tclearn.simulation.engine.payload import Work
from tests.support.campaign import draw_seeds, tries
from tests.support.committees import list_models
from tests.support.engine import PROTOCOLS, faults, run, spoken
from tests.support.forge import grow, start
from tests.support.own_code import allowed

pytestmark = pytest.mark.slow

NAMES = [f"hospital-{number}" for number in range(1, 9)]
FEDAVG = {"scheme": "fedavg", "steps": 2, "baselines": "none"}


@pytest.fixture(autouse=True)
def _allow_code():
    with allowed():
        yield


def play(folder, name="scp", voters=4, **keys):
    return run(folder, **{"hospitals": 8, "protocol": {"name": name, "voters": voters}} | keys)


def play_rule(folder, text, **keys):
    """Run a rule, and keep the copy of it that an audit needs."""
    file = folder / "rule.py"
    file.write_text(text)
    keys = {"training": FEDAVG, "validation": "none", "combination": {"rules": [str(file)]}} | keys
    found = play(folder, made_by=None, **keys)
    (found.folder / "inputs").mkdir()
    shutil.copy(file, found.folder / "inputs")
    stored = found.folder / "scenario.yaml"
    stored.write_text(stored.read_text("utf-8").replace(str(file), "inputs/rule.py"), "utf-8")
    return found


def inviting(voters):
    return f"""
def combine(updates, faulty, round):
    round.invite(voters={voters})
    return updates.mean(0)
"""


def list_states(found, instance="hospital-1"):
    """The chain before each block."""
    genesis, *blocks = found.blocks(instance)
    states = [start(genesis)]
    for block in blocks[:-1]:
        states.append(grow(states[-1], block))
    return states


def list_committees(found):
    return [state.members.committee for state in list_states(found)]


@pytest.mark.parametrize("name", PROTOCOLS)
def test_only_the_committee_signs_and_everybody_records(tmp_path, monkeypatch, name):
    statements = spoken(monkeypatch)
    found = play(tmp_path, name)
    assert found.types == ["accepted", "accepted", "end"]
    for slot, committee in enumerate(list_committees(found), 1):
        assert {node for node, said in statements if said.slot == slot} <= {*committee}
    assert len({core_hash(list(found.blocks(node))[-1].core) for node in NAMES}) == 1
    assert found.report.findings == ()
    assert not found.lines("catch-up")
    assert not found.lines("refuse")
    assert Purpose.CATCH_UP not in {row.stage for row in found.outcome.stages}


def test_a_follower_spends_time_on_one_copy_of_a_block(tmp_path):
    found = play(tmp_path, voters=7, rounds=1, proof={"norm_bound": 1})
    (follower,) = set(NAMES) - {*list_committees(found)[0]}
    checking = [row for row in found.outcome.stages if row.stage is Work.CHECK]
    times_us = {row.instance: row.busy_us for row in checking}
    assert times_us[follower] == min(times_us.values()) > 0


def test_a_follower_whose_blocks_are_lost_asks_for_them(tmp_path):
    def drop(_host, _sender, message):
        return [] if isinstance(message, DecidedBlock) else [message]

    found = play(tmp_path, change=drop)
    assert found.lines("catch-up")
    assert all(list(found.blocks(node))[-1].core.type == "end" for node in NAMES)
    assert found.report.findings == ()


def test_a_committee_without_a_quorum_waits_for_its_voters(tmp_path):
    first = list_committees(play(tmp_path / "honest"))[0]
    crash = {"kind": "crash", "hospital": first[:2], "at": "0 s"}
    halted = play(tmp_path / "halted", faults=[crash])
    assert (halted.types, halted.verdicts["termination"]) == ([], "violated")
    recovered = play(tmp_path / "recovered", faults=[crash | {"recover": "1 min"}])
    assert recovered.types[-1] == "end"
    assert min(line["time_us"] for line in recovered.lines("append")) > 60_000_000


def with_other_time(block, _earlier):
    return replace(block, core=replace(block.core, time_us=block.core.time_us - 1))


def with_two_votes(block, _earlier):
    return replace(block, seal=replace(block.seal, votes=block.seal.votes[:2]))


def with_earlier_seal(block, earlier):
    return Block(block.core, replace(block.seal, votes=earlier.seal.votes))


@pytest.mark.parametrize("falsify", [with_other_time, with_two_votes, with_earlier_seal, None])
def test_a_follower_refuses_a_false_block_and_takes_the_true_one(tmp_path, falsify):
    earlier = []

    def push_lie_first(_host, _sender, message):
        if not isinstance(message, DecidedBlock) or message.slot == 3:
            return [message]
        ((payload, (model,)),) = message.blocks
        block = decode_block(payload)[0]
        if message.slot == 1:
            earlier.append(block)
            return [message]
        false = (payload, (model[:-1] + bytes([model[-1] ^ 1]),))
        if falsify is not None:
            false = encode_block(falsify(block, earlier[0])), (model,)
        return [replace(message, blocks=(false,)), message]

    found = play(tmp_path, change=push_lie_first)
    followers = set(NAMES) - {*list_committees(found)[1]}
    assert {line["at"] for line in found.lines("refuse")} == followers
    assert len({core_hash(list(found.blocks(node))[-1].core) for node in NAMES}) == 1
    assert found.types == ["accepted", "accepted", "end"]
    assert found.report.findings == ()


def test_verdicts_without_a_seat_are_refused_and_enter_no_seal(tmp_path, monkeypatch):
    slots, init = {}, Slot.__init__

    def note(self, *arguments):
        init(self, *arguments)
        slots[self.node, self.number] = self

    def add_followers(_host, _sender, message):
        if not isinstance(message, StatementMessage) or message.slot != 1:
            return [message]
        if not isinstance(verdict := message.signed.statement, Verdict):
            return [message]
        followers = set(NAMES) - {*slots[NAMES[0], 1].state.members.committee}
        signed = (slots[node, 1].signer.sign_lie(verdict) for node in sorted(followers))
        return [*(replace(message, signed=each, supporting=()) for each in signed), message]

    monkeypatch.setattr(Slot, "__init__", note)
    found = play(tmp_path, change=add_followers)
    committee = {*list_committees(found)[0]}
    assert {line["from"] for line in found.lines("refuse")} == set(NAMES) - committee
    for node in NAMES:
        assert {seal.node for seal in list(found.blocks(node))[1].seal.verdicts} <= committee
    assert found.report.findings == ()


def test_a_leader_who_loses_a_round_does_not_cancel_the_election(tmp_path):
    elected = tuple(NAMES[:4])
    honest = play_rule(tmp_path, inviting(elected), rounds=3)
    silence = {"kind": "silence", "hospital": list_states(honest)[1].leader}
    (folder := tmp_path / "attacked").mkdir()
    window = {"from_round": 2, "until_round": 2}
    found = play_rule(folder, inviting(elected), rounds=3, faults=[silence | window])
    assert found.types == ["accepted", "rejected", "accepted", "end"]
    assert list_committees(found)[1:] == [elected] * 3


@pytest.mark.parametrize(
    "stakes",
    [
        "{'hospital-1': 8, 'hospital-2': 2, 'hospital-3': 0}",
        "{'hospital-1': 4e-30, 'hospital-2': 1e-30}",
        "dict(zip(round.hospitals, updates.new_tensor([1, 0.25])))",
    ],
)
def test_stakes_count_in_any_unit(tmp_path, stakes):
    (model,) = list_models(play_rule(tmp_path, inviting(stakes), rounds=1).blocks("hospital-1"))
    assert model.invited.voters == (Stake("hospital-1", 10**6), Stake("hospital-2", 250_000))


@pytest.mark.parametrize("stake", ["-1", "float('nan')", "float('inf')", "'many'", "None"])
def test_a_stake_must_be_a_finite_number_from_zero(tmp_path, stake):
    with pytest.raises(PluginError, match="stake"):
        play_rule(tmp_path, inviting(f"{{'hospital-1': {stake}}}"))


def test_an_election_needs_the_key(tmp_path):
    with pytest.raises(PluginError, match=r"protocol\.voters"):
        play_rule(tmp_path, inviting("[]"), protocol="scp")


def test_a_rule_reads_the_voters_of_its_round(tmp_path):
    found = play_rule(tmp_path, inviting("round.hospitals.keys() - round.voters"))
    first, second, third = map(set, list_committees(found))
    assert (second, third) == (set(NAMES) - first, first)


def test_a_rule_can_reelect_a_voter_that_may_no_longer_train(tmp_path):
    liar = list_states(play(tmp_path / "honest", hospitals=4))[0].leader
    lie = {"kind": "equivocate", "hospital": liar}
    found = play_rule(tmp_path, inviting("round.voters"), hospitals=4, rounds=4, faults=[lie])
    states = list_states(found, min(set(NAMES) - {liar}))
    assert found.types[-2:] == ["accepted", "end"]
    assert states[-2].convicted == {liar}
    assert [stake.node for stake in states[-1].stakes] == NAMES[:4]


@pytest.mark.parametrize("is_owned", [False, True])
def test_a_forged_election_is_rejected_or_else_found_at_l4(tmp_path, is_owned):
    propose, forged = Slot.propose, Invitation(voters=tuple(Stake(name, 1) for name in NAMES[4:]))

    def forging(self, candidate, *arguments, **keywords):
        if self.number == 2:
            candidate = replace(candidate, invited=forged)
        return propose(self, candidate, *arguments, **keywords)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Slot, "propose", forging)
        if is_owned:
            patch.setattr(validation, "find_flaw", lambda *_: None)
        found = play_rule(tmp_path, inviting(NAMES[:4]))
    assert found.types == ["accepted", "accepted" if is_owned else "rejected", "end"]
    assert list_committees(found)[2] == tuple(NAMES[4:] if is_owned else NAMES[:4])
    assert found.report.findings == ()
    assert audit_by_replay(found.folder, "L4").reproduced is not is_owned


LIES = (
    "kind: equivocate",
    "kind: equivocate, what: proposal",
    "kind: twin",
    "kind: silence",
    "kind: slices",
    "kind: bias, verdict: reject",
    "kind: mutate, field: accept, probability: 50 %",
    "kind: poison, attack: sign-flip, factor: 20, accepts: true",
)


@pytest.mark.campaign
@pytest.mark.soak
@pytest.mark.parametrize("seed", draw_seeds(tries(8, 96), len(LIES)))
def test_attackers_below_the_limit_fork_nothing_and_frame_nobody(tmp_path, seed):
    """Four seats withstand one attacker and seven two, wherever the lot puts them."""
    rng = Random(seed)
    count = rng.randint(1, 2)
    liars = rng.sample(range(1, 11), count)
    lies = [LIES[seed % len(LIES)], rng.choice(LIES)]
    events = [f"{{hospital: {liar}, {lie}}}" for liar, lie in zip(liars, lies, strict=False)]
    if rng.random() < 0.5:
        order = rng.sample(range(1, 11), 10)
        timing = f"start: {rng.randint(0, 900)} ms, heal: {rng.choice([1, 30])} s"
        events.append(f"{{kind: partition, groups: [{order[:5]}, {order[5:]}], {timing}}}")
    keys = {"seed": seed, "hospitals": 10, "rounds": 4, "faults": faults(*events)}
    found = play(tmp_path, rng.choice(["scp", "pbft"]), 3 * count + 1, **keys)
    attackers = {f"hospital-{liar}" for liar in liars}
    assert (found.verdicts["agreement"], found.verdicts["termination"]) == ("held", "held")
    assert set(found.outcome.accused) <= attackers
    assert not {"FORK", "BAD_EXHIBIT"} & {finding.code for finding in found.report.findings}
    witness = min({f"hospital-{number}" for number in range(1, 11)} - attackers)
    for state in list_states(found, witness):
        assert state.convicted <= attackers
        assert not state.convicted & {*state.members.committee}


def test_the_seed_alone_decides_the_lots(tmp_path):
    plain, other = play(tmp_path / "a"), play(tmp_path / "b", "pbft", training=FEDAVG)
    rule = plain.coalition.genesis_content.voters
    drawn = [draw_voters(rule, slot, NAMES) for slot in (1, 2, 3)]
    assert list_committees(plain) == list_committees(other) == drawn
    assert list_committees(play(tmp_path / "c", seed=4)) != drawn


PROVEN = {"training": FEDAVG, "proof": {"norm_bound": 1}}


@pytest.mark.parametrize(
    "keys",
    [
        PROVEN | {"protection": {"aggregation": "masking"}},
        PROVEN | {"protection": {"aggregation": "he-threshold"}},
        {"protection": {"trust": "B", "transport": "hybrid"}},
        {"notices": [{"kind": "rotate", "hospital": 2, "from_round": 1}]},
        {"review": {}},
        {"recall": {}},
        {"withdraw": [{"patients": "5 %", "from_round": 2}]},
        {"data": {"arrivals": {"rounds_per_year": 1, "first": "70 %", "rate": "10 %"}}},
        {"training": {"pipeline": True}},
        {"privacy": {"epsilon": 8}},
        {"protocol": {"name": "authority", "authority": 1, "voters": 4}},
        {
            "protocol": {
                "voters": 4,
                "quorum_sets": {"default": {"threshold": 1, "validators": [1]}},
            }
        },
        {"protocol": {"voters": 4, "quorum": 5}},
        {"protocol": {"voters": 9}},
        {"protocol": {"voters": 0}},
    ],
    ids=str,
)
def test_settings_that_need_all_hospitals_as_voters_are_refused(tmp_path, keys):
    with pytest.raises(ScenarioError, match="voters"):
        play(tmp_path, **keys)


def test_a_stateful_adversary_is_refused(tmp_path):
    (file := tmp_path / "mine.py").write_text("class Adversary:\n    def step(self, event): ...\n")
    with pytest.raises(PluginError, match=r"protocol\.voters"):
        play(tmp_path, faults=[{"kind": str(file), "hospital": 1}])


def test_private_federated_averaging_can_have_voters(tmp_path):
    found = play(tmp_path, training=FEDAVG, privacy={"epsilon": 8}, validation="none")
    assert found.types == ["accepted", "accepted", "end"]
