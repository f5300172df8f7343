"""Voting committees on a ledger: the lot and elections. `tests.corpus.voters` has attacks."""

from collections import Counter
from dataclasses import replace
from random import Random

import pytest
from scipy.stats import chisquare

from tclearn.consensus.statements import Vote
from tclearn.crypto.digest import digest, sha256
from tclearn.ledger.audit import Judgement, audit_run
from tclearn.ledger.codes import Code
from tclearn.ledger.evidence.verify import check_evidence
from tclearn.ledger.format.block import RecordType
from tclearn.ledger.format.committee import Stake, VoterRule
from tclearn.ledger.membership import seat_committee
from tclearn.ledger.voters import Lot, draw_voters
from tests.corpus.attacks import put_blob, whole
from tests.corpus.voters import NODES, RULE, Chain, elect
from tests.support.forge import model_bytes

pytestmark = pytest.mark.slow


def audit(chain, folder):
    """Finish a chain with sound blocks, and audit it."""
    while chain.state.round_count < chain.forge.round_count:
        chain.accept()
    chain.add(chain.forge.end(chain.state))
    run = whole(folder, chain.forge, chain.blocks)
    for content in (*map(model_bytes, range(len(chain.blocks))), *chain.forge.exhibits):
        put_blob(run, content)
    return audit_run(run)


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
    report = audit(accepting, tmp_path)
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
    report = audit(chain, tmp_path)
    assert Code.BAD_EXHIBIT not in {finding.code for finding in report.findings}
    assert report.judgement is Judgement.VALID
