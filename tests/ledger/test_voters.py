"""Voting committees on a ledger: the lot, elections, and seals that try to get around them."""

from collections import Counter
from dataclasses import replace
from random import Random

import pytest
from scipy.stats import chisquare

from tclearn.consensus.statements import Vote
from tclearn.crypto.digest import digest, sha256
from tclearn.ledger.audit import AuditOptions, Judgement, Level, audit_run
from tclearn.ledger.codes import Code
from tclearn.ledger.errors import Violation
from tclearn.ledger.evidence.verify import check_evidence
from tclearn.ledger.format.block import RecordType, decode_block, encode_block, founding_core
from tclearn.ledger.format.candidate import Submission
from tclearn.ledger.format.committee import Invitation, Stake, VoterRule
from tclearn.ledger.format.notice import Action, membership
from tclearn.ledger.membership import seat_committee
from tclearn.ledger.voters import Lot, draw_voters
from tests.corpus.attacks import put_blob, whole
from tests.support.forge import Forge, grow, model_bytes, start

pytestmark = pytest.mark.slow

RULE = VoterRule(count=4, quorum=3, seed=1)
NODES = [f"h{number}" for number in range(1, 10)]


class Chain:
    """A forged chain of nine hospitals, of which four vote."""

    def __init__(self, rule=RULE, rounds=3):
        self.forge = Forge(count=9, round_count=rounds, voter_rule=rule)
        self.blocks = [self.forge.genesis()]
        self.state = start(self.blocks[0])

    @property
    def unseated(self):
        return [node for node in NODES if node not in self.forge.committee]

    def add(self, block):
        self.blocks.append(block)
        self.state = grow(self.state, block)
        self.forge.follow(self.state)

    def model_core(self, *stakes, kind=RecordType.ACCEPTED):
        model = self.forge.model(self.state, model_bytes(self.state.height + 1))
        if stakes:
            submitted = (Submission(model.updates[0].author, sha256(b"file")),)
            model = replace(model, submitted=submitted, invited=Invitation(voters=stakes))
        return self.forge.core(self.state, kind, model)

    def accept(self, *stakes):
        self.add(self.forge.seal(self.model_core(*stakes), accepting=self.forge.voters))

    def audit(self, folder, level=Level.L3):
        while self.state.round_count < self.forge.round_count:
            self.accept()
        if not self.state.ended:
            self.add(self.forge.end(self.state))
        run = whole(folder, self.forge, self.blocks)
        for content in (*map(model_bytes, range(len(self.blocks))), *self.forge.exhibits):
            put_blob(run, content)
        return audit_run(run, AuditOptions(level=level))


def list_codes(report):
    return {(finding.level, finding.code, finding.height) for finding in report.findings}


def elect(*nodes):
    return [Stake(node, 1) for node in sorted(nodes)]


@pytest.mark.parametrize("seed", range(20))
def test_the_lot_follows_its_specification(seed):
    rng = Random(seed)
    rule, slot = VoterRule(rng.randint(1, 9), 1, rng.getrandbits(63)), rng.randint(1, 500)
    convicted = frozenset(rng.sample(NODES, rng.randint(0, 3)))
    stakes = {node: rng.randint(1, 10**6) for node in sorted(rng.sample(NODES, rng.randint(0, 9)))}
    tickets = {n: int(digest("tclearn/voter/v1", [rule.seed, slot, n]).hex(), 16) for n in NODES}
    expected = []
    for group in (set(NODES) - convicted, convicted):
        expected += sorted(group & stakes.keys(), key=lambda n: tickets[n] / stakes[n])
        expected += sorted(group - stakes.keys(), key=tickets.get)
    lot = Lot(rule, convicted, tuple(Stake(*entry) for entry in stakes.items()))
    assert lot.draw(slot, rng.sample(NODES, 9)) == tuple(sorted(expected[: rule.count]))


def test_every_committee_is_equally_likely():
    counts = Counter(draw_voters(VoterRule(2, 2, 7), slot, NODES[:5]) for slot in range(1, 1001))
    assert len(counts) == 10
    assert chisquare(list(counts.values())).pvalue > 0.01


def test_a_larger_stake_wins_more_seats():
    lot = Lot(RULE, stakes=tuple(Stake(node, 3 if node == "h1" else 1) for node in NODES))
    seats = Counter(node for slot in range(1, 301) for node in lot.draw(slot, NODES))
    assert seats.pop("h1") > 2 * min(seats.values())


def test_a_sound_chain_is_valid_and_no_block_changes_the_draw(tmp_path):
    accepting, losing = Chain(), Chain()
    for slot in (2, 3):
        accepting.accept()
        losing.add(losing.forge.absent(losing.state))
        drawn = draw_voters(RULE, slot, NODES)
        assert accepting.state.members.committee == losing.state.members.committee == drawn
    report = accepting.audit(tmp_path)
    assert (report.judgement, report.findings) == (Judgement.VALID, ())


def test_an_election_outlasts_lost_rounds_and_ends_with_the_next_model():
    chain, elected = Chain(rounds=9), ("h1", "h2", "h3", "h4")
    chain.accept(*elect(*elected))
    for _ in range(2):
        assert chain.state.members.committee == elected
        chain.add(chain.forge.absent(chain.state))
        chain.add(chain.forge.rejected(chain.state, model_bytes(9)))
    chain.accept()
    assert chain.state.members.committee == draw_voters(RULE, 7, NODES) != elected


def test_a_rejected_model_elects_nobody():
    chain = Chain()
    core = chain.model_core(*elect("h1", "h2", "h3", "h4"), kind=RecordType.REJECTED)
    chain.add(chain.forge.seal(core, accepting=()))
    assert chain.state.members.committee == draw_voters(RULE, 2, NODES)


def test_a_huge_stake_does_not_keep_the_lead():
    chain = Chain(rounds=9)
    chain.accept(*(Stake(node, 10**6 if node == "h1" else 1) for node in NODES))
    slots = range(2, 202)
    assert all("h1" in chain.state.trust_at(slot).voters for slot in slots)
    assert 30 < [chain.state.leader_at(slot) for slot in slots].count("h1") < 70


def test_every_hospital_is_equally_likely_to_lead_the_first_slot():
    state = Chain().state
    leaders = Counter()
    for seed in range(900):
        members = seat_committee(state.members, Lot(replace(RULE, seed=seed)), 1)
        leaders[replace(state, memberships=(members,)).leader] += 1
    assert len(leaders) == len(NODES)
    assert chisquare(list(leaders.values())).pvalue > 0.01


@pytest.mark.parametrize("ahead", [0, 1, 2])
def test_a_convicted_hospital_loses_its_seat_and_its_evidence_stays_valid(tmp_path, ahead):
    """The liar may sign for a later slot, whose committee its conviction then changes."""
    chain = Chain()
    forge, slot = chain.forge, 1 + ahead
    liar = draw_voters(RULE, max(slot, 2), NODES)[0]
    signer = replace(forge)
    signer.quorum_sets = dict(chain.state.trust_at(slot).quorum_sets)
    signer.founded = forge.founding
    evidence = signer.equivocation(liar, Vote(slot, sha256(b"a")), Vote(slot, sha256(b"b")))
    assert check_evidence(evidence, chain.blocks[0]).culprits == (liar,)
    chain.add(forge.evidence(chain.state, evidence, chain.blocks[0]))
    assert all(liar not in chain.state.trust_at(later).voters for later in range(2, 30))
    report = chain.audit(tmp_path)
    assert Code.BAD_EXHIBIT not in {finding.code for finding in report.findings}
    assert report.judgement is Judgement.VALID


def by_the_unseated(chain):
    return chain.forge.seal(chain.model_core(), accepting=chain.unseated, voters=chain.unseated)


def with_more(part):
    """A sound seal, to which a hospital without a seat adds its verdict or its vote."""

    def attack(chain):
        voters = sorted([*chain.forge.voters, chain.unseated[0]])
        sound = chain.forge.seal(chain.model_core(), accepting=chain.forge.voters)
        larger = chain.forge.seal(sound.core, accepting=voters, voters=voters)
        return replace(sound, seal=replace(sound.seal, **{part: getattr(larger.seal, part)}))

    return attack


def one_seat_short(chain):
    voters = sorted([*chain.forge.voters[:2], *chain.unseated])
    return chain.forge.seal(chain.model_core(), accepting=voters, voters=voters)


def by_the_committee_of(slot):
    def attack(chain):
        other = replace(chain.forge)
        other.founded, members = chain.forge.founding, chain.state.trust_at(slot)
        other.quorum_sets = dict(members.quorum_sets)
        assert len({*members.committee} & {*chain.forge.committee}) < RULE.quorum
        voters = members.committee
        return other.seal(chain.model_core(), accepting=voters, voters=voters)

    return attack


def led_without_a_seat(chain):
    core = replace(chain.model_core(), proposer=chain.unseated[0])
    return chain.forge.seal(core, accepting=chain.forge.voters)


@pytest.mark.parametrize(
    ("attack", "codes"),
    [
        (by_the_unseated, {Code.UNKNOWN_SIGNER, Code.UNJUSTIFIED, Code.NO_QUORUM}),
        (one_seat_short, {Code.UNKNOWN_SIGNER, Code.UNJUSTIFIED, Code.NO_QUORUM}),
        (with_more("verdicts"), {Code.UNKNOWN_SIGNER}),
        (with_more("votes"), {Code.NO_QUORUM}),
        (by_the_committee_of(1), {Code.NO_QUORUM, Code.BAD_VOTE_SIGNATURE}),
        (by_the_committee_of(4), {Code.NO_QUORUM, Code.BAD_VOTE_SIGNATURE}),
        (led_without_a_seat, {Code.BAD_PROPOSER}),
    ],
)
def test_the_audit_demands_the_quorum_of_the_slots_committee(tmp_path, attack, codes):
    chain = Chain()
    chain.accept()
    chain.add(attack(chain))
    chain.state = replace(chain.state, voters=tuple(chain.state.trust_at(2).committee))
    assert not chain.audit(tmp_path / "links", Level.L1).findings
    report = chain.audit(tmp_path / "seals")
    assert report.judgement is Judgement.INVALID
    assert {("L2", code, 2) for code in codes} <= list_codes(report)


def test_a_block_names_only_seated_voters_of_its_predecessor():
    chain = Chain()
    named = tuple(sorted([*chain.forge.voters, chain.unseated[0]]))
    chain.accept()
    with pytest.raises(Violation) as refusal:
        chain.add(chain.forge.accepted(replace(chain.state, voters=named), model_bytes(2)))
    assert refusal.value.code is Code.BAD_PREV_VOTERS


@pytest.mark.parametrize(
    "rule",
    [replace(RULE, seed=2), replace(RULE, quorum=2), VoterRule(10, 7, 1), VoterRule(4, 5, 1)],
)
def test_a_genesis_must_have_the_quorum_sets_that_its_lot_gives(rule):
    genesis = Forge(count=9, voter_rule=RULE).genesis()
    forged = replace(genesis, core=founding_core(replace(genesis.core.body, voters=rule)))
    with pytest.raises(Violation) as refusal:
        start(decode_block(encode_block(forged))[0])
    assert refusal.value.code is Code.BAD_GENESIS


def test_nobody_is_elected_where_all_vote():
    with pytest.raises(Violation) as refusal:
        Chain(rule=None).accept(*elect("h1"))
    assert refusal.value.code is Code.BAD_SUBMITTED


def test_members_cannot_change_where_voters_are_drawn():
    chain = Chain()
    with pytest.raises(Violation) as refusal:
        chain.add(chain.forge.notice(chain.state, membership(Action.LEAVE, "h9", "")))
    assert refusal.value.code is Code.BAD_MEMBERSHIP
