"""Which replica answers for a run, and which others are called damaged."""

import pytest

from tclearn.ledger.audit import Level
from tclearn.ledger.audit.finding import Counters
from tclearn.ledger.audit.reading import read_in_lockstep
from tclearn.ledger.audit.reference import choose_reference
from tclearn.ledger.audit.replica import AuditContext, ReplicaAudit
from tclearn.ledger.errors import StoreError
from tclearn.ledger.format.block import core_hash
from tclearn.ledger.signatures import SignatureVerifier
from tests.corpus.attacks import H1, H2, H3, flip, rewritten
from tests.corpus.runs import summarise
from tests.support.audit_scenes import sign_log, with_false_signature
from tests.support.forge import Forge

pytestmark = pytest.mark.slow


def choose(run):
    reference = choose_reference(run)
    return reference.directory.name, [folder.name for folder in reference.damaged]


def test_without_any_genesis_the_first_replica_stands_for_the_run(scene):
    scene.put([])
    reference = choose_reference(scene.run)
    assert (reference.directory.name, reference.state, reference.is_intact) == (H1, None, False)


def test_an_empty_replica_has_no_keys_and_the_lowest_rank(scene):
    scene.put([])
    with SignatureVerifier() as verifier:
        context = AuditContext(
            root=scene.run, level=Level.L2, verifier=verifier, counters=Counters()
        )
        replica = ReplicaAudit(H1, scene.segment.parent, context)
        read_in_lockstep([replica])
    assert replica.rank() == (False, False, -1, True, 0, False)
    with pytest.raises(StoreError):
        _ = replica.keys


@pytest.mark.parametrize(("signed_size", "damaged"), [(2, []), (3, [H1])])
def test_a_short_replica_is_damaged_only_if_it_once_signed_more(scene, signed_size, damaged):
    scene.put(scene.blocks[:2])
    sign_log(scene, scene.blocks[:signed_size])
    scene.put(scene.blocks, "h2")
    assert choose(scene.run) == (H2, damaged)


def test_the_only_replica_is_not_passed_over_for_being_cut(scene):
    sign_log(scene, scene.blocks)
    scene.put(scene.blocks[:3])
    assert choose(scene.run) == (H1, [])
    assert not choose_reference(scene.run).is_intact


def test_a_lagging_replica_is_not_audited(scene):
    scene.put(with_false_signature(scene.blocks[:3], 1), "h2")
    assert choose(scene.run) == (H1, [])


@pytest.mark.parametrize(
    ("size", "signed_size", "witnesses", "goes_on"),
    [(4, 4, [H2, H3], False), (4, 4, [H2], True), (4, 3, [H2, H3], True), (3, 2, [H2, H3], False)],
)
def test_the_search_stops_at_a_replica_that_witnesses_confirm(
    scene, size, signed_size, witnesses, goes_on
):
    scene.put(scene.blocks[:size])
    sign_log(scene, scene.blocks[:signed_size], witnesses=witnesses)
    scene.put(with_false_signature(scene.blocks[:size], 1), "h2")
    assert choose(scene.run) == (H1, [H2] if goes_on else [])


def test_a_certified_replica_beats_a_longer_one_without_a_quorum(scene):
    scene.put(with_false_signature(scene.blocks, 3, "votes"))
    scene.put(scene.blocks[:2], "h2")
    assert choose(scene.run) == (H2, [H1])


def test_among_damaged_replicas_unsigned_blocks_add_nothing(scene):
    flip(scene, 2, 0, 1)
    scene.put(with_false_signature(scene.blocks, 3, "votes"), "h2")
    assert choose(scene.run) == (H1, [H2])


def test_the_scored_side_of_a_fork_beats_the_longer_one(scene):
    branch = rewritten(scene, [H1, H2, H3], since=2)[:3]
    scene.put(branch, "h2")
    assert choose(scene.run) == (H1, [])
    summarise(scene, branch, chain_head=core_hash(branch[-1].core).hex())
    reference = choose_reference(scene.run)
    assert reference.directory.name == H2
    assert (reference.rivals, reference.fork_height) == ((scene.segment.parent,), 2)


@pytest.mark.parametrize("is_signed", [True, False])
def test_another_genesis_disputes_the_run_only_if_its_founders_signed_it(scene, is_signed):
    other = [Forge(label="other").genesis()]
    scene.put(other if is_signed else with_false_signature(other, 0, "possessions"))
    for name in H2, H3:
        scene.put(scene.blocks, name)
    assert choose(scene.run) == (H2, [] if is_signed else [H1])
    assert bool(choose_reference(scene.run).others) == is_signed
