"""What journals, kept copies and earlier reports show of a log whose blocks are valid."""

from dataclasses import replace

import pytest

from tclearn.ledger.audit import Level, Resume
from tclearn.ledger.audit.causes import list_causes
from tclearn.ledger.audit.continuations import SIGNED_AGAIN
from tclearn.ledger.audit.witnesses import _is_other_continuation
from tclearn.ledger.codes import Cause
from tclearn.ledger.format.seal import Seal
from tclearn.ledger.storage.segments import WITNESS_STATE_FILE
from tclearn.ledger.storage.sign_state import WitnessState
from tests.corpus.attacks import (
    H1,
    H2,
    H3,
    H4,
    head,
    rewritten,
    staged,
    state_before,
    whole,
)
from tests.support.audit_scenes import (
    Continuation,
    audit,
    list_blamed,
    mentions,
    sign_log,
    with_another_seal,
    with_false_signature,
)

pytestmark = pytest.mark.slow


def note_cosigning(scene, witnesses, blocks):
    """Give witnesses a replica, and a journal which says that h1 showed them these blocks."""
    checkpoint = head(blocks)
    for witness in witnesses:
        scene.put(scene.blocks, witness)
        with WitnessState(scene.run / "ledger" / witness / WITNESS_STATE_FILE) as journal:
            journal.advance(checkpoint.origin, checkpoint.size, checkpoint.root)


def keep_copy(scene, blocks):
    return (whole(scene.run / "kept", scene.forge, blocks, [H1]) / "ledger" / "h1",)


@pytest.mark.parametrize("size", [2, 4])
@pytest.mark.parametrize(
    ("dissenters", "cosigners", "is_rewritten"),
    [([H2, H3], [], False), ([H2, H3, H4], [], True), ([H2, H3, H4], [H4], False)],
)
def test_a_rewrite_needs_the_word_of_more_than_half(
    scene, size, dissenters, cosigners, is_rewritten
):
    sign_log(scene, scene.blocks, witnesses=cosigners)
    note_cosigning(scene, dissenters, with_another_seal(scene.forge, scene.blocks)[:size])
    report = audit(scene.run)
    assert list_blamed(report) == ([("REWRITTEN", H1)] if is_rewritten else [])
    assert mentions(report.gaps, "another log of h1") != is_rewritten


def test_a_damaged_log_is_not_compared_with_journals(scene):
    note_cosigning(scene, [H2], scene.blocks)
    scene.put(with_false_signature(scene.blocks, 1))
    assert not mentions(audit(scene.run).gaps, "another log")


@pytest.mark.parametrize("size", [3, 4])
def test_a_journal_shows_that_the_newest_checkpoint_was_removed(scene, size):
    note_cosigning(scene, [H2], scene.blocks)
    whole(scene.run, scene.forge, scene.blocks[:size], [H1])
    gaps = audit(scene.run, Level.L1).gaps
    assert mentions(gaps, "h2 noted cosigning one of 4") == (size == 3)
    assert not mentions(gaps, "another log")


@pytest.mark.parametrize(("in_touch", "is_doubted"), [([H3], False), ([H3, H4], True)])
def test_silent_witnesses_raise_a_doubt_if_they_outnumber_the_cosigners(
    scene, in_touch, is_doubted
):
    whole(scene.run, scene.forge, scene.blocks)
    sign_log(scene, scene.blocks, witnesses=[H2])
    for witness in in_touch:
        sign_log(scene, scene.blocks, witness, [H1])
    assert mentions(audit(scene.run).gaps, "h1 is not cosigned by h3, h4") == is_doubted


@pytest.mark.parametrize(("witnesses", "is_enough"), [([H2], False), ([H2, H3], True)])
def test_three_of_four_signers_rule_out_a_second_log(scene, witnesses, is_enough):
    sign_log(scene, scene.blocks, witnesses=witnesses)
    assert mentions(audit(scene.run).limits, "Too few witnesses") != is_enough


@pytest.mark.parametrize("size", range(5))
def test_a_log_must_reach_the_checkpoint_of_a_kept_copy(scene, size):
    scene.put(scene.blocks[:size])
    report = audit(scene.run, copies=keep_copy(scene, scene.blocks[:3]))
    assert list_blamed(report) == ([("ROLLED_BACK", H1)] if size < 3 else [])


def test_a_copy_with_a_false_signature_says_nothing_against_a_log(scene):
    copies = keep_copy(scene, with_false_signature(scene.blocks, 1))
    assert {node for _, node in list_blamed(audit(scene.run, copies=copies))} == {str(copies[0])}


def test_a_fork_with_a_copy_is_not_also_called_a_rewrite(scene):
    report = audit(scene.run, copies=keep_copy(scene, rewritten(scene, [H1, H2, H3])))
    assert Cause.FORK in list_causes(report)
    assert ("REWRITTEN", H1) not in list_blamed(report)


@pytest.fixture
def resumable(tmp_path):
    forge = Continuation(b"first")
    return staged(tmp_path, forge, forge.blocks())


def sign_again(scene):
    """The blocks after resuming from the barrier."""
    return [*scene.blocks[:3], *Continuation(b"second").blocks()[3:]]


def report_on(scene, size):
    """Where an audit of the first blocks ends."""
    scene.put(scene.blocks[:size])
    replica = audit(scene.run).replicas[0]
    root, chain_head = map(bytes.fromhex, (replica.root, replica.chain_head))
    content = replica.content and bytes.fromhex(replica.content)
    return Resume(size, root, "report.json", chain_head=chain_head, content=content)


@pytest.mark.parametrize("source", ["copy", "report"])
def test_resuming_may_change_signatures_but_not_votes(resumable, source):
    if source == "copy":
        options = {"copies": keep_copy(resumable, resumable.blocks[:4])}
    else:
        options = {"resume": {H1: report_on(resumable, 4)}}
    blocks = sign_again(resumable)
    resumable.put(blocks)
    assert list_blamed(audit(resumable.run, **options)) == []
    resumable.put(with_another_seal(resumable.forge, blocks))
    assert list_blamed(audit(resumable.run, **options)) == [("REWRITTEN", H1)]


def test_no_content_is_kept_before_the_first_barrier(resumable):
    assert report_on(resumable, 3).content is None


def test_new_signatures_are_verified_in_spite_of_an_earlier_report(resumable):
    resume = {H1: report_on(resumable, 4)}
    resumable.put(with_false_signature(sign_again(resumable), 3))
    assert list_blamed(audit(resumable.run, resume=resume)) == [("BAD_VERDICT_SIGNATURE", H1)]


def test_an_unchanged_replica_shows_that_the_run_was_not_resumed(resumable):
    resume = dict.fromkeys([H1, H2], replace(report_on(resumable, 4), content=None))
    resumable.put(with_another_seal(resumable.forge, resumable.blocks), "h2")
    assert list_blamed(audit(resumable.run, resume=resume)) == [("REWRITTEN", H2)]


@pytest.mark.parametrize(("size", "blamed"), [(4, []), (5, [("REWRITTEN", H1)])])
def test_a_report_without_content_allows_resuming_only_before_the_end(resumable, size, blamed):
    resume = {H1: replace(report_on(resumable, size), content=None)}
    resumable.put(sign_again(resumable))
    report = audit(resumable.run, resume=resume)
    assert list_blamed(report) == blamed
    assert (SIGNED_AGAIN.format("report.json") in report.gaps) == (not blamed)


@pytest.mark.parametrize("is_sound", [True, False])
def test_only_sound_replicas_are_told_apart_as_two_continuations(resumable, is_sound):
    other = Continuation(b"second").absent(state_before(resumable.blocks, 3))
    blocks = [*resumable.blocks[:3], other]
    resumable.put(blocks if is_sound else with_false_signature(blocks, 3), "h2")
    report = audit(resumable.run)
    assert (("CONTINUATION_DIFFERS", H2) in list_blamed(report)) == is_sound
    assert report.convicted == ()


def test_a_report_with_content_is_not_outdated_by_resuming(resumable):
    resume = {H1: report_on(resumable, 4)}
    resumable.put(sign_again(resumable))
    assert SIGNED_AGAIN.format("report.json") not in audit(resumable.run, resume=resume).gaps


def test_the_journals_of_silent_witnesses_confirm_a_log(scene):
    whole(scene.run, scene.forge, scene.blocks, witnesses=[H1])
    assert mentions(audit(scene.run).gaps, "h1 is not cosigned")
    note_cosigning(scene, [H2, H3, H4], scene.blocks)
    assert audit(scene.run).gaps == ()


@pytest.mark.parametrize("kind", ["verdicts", "votes"])
def test_new_signatures_of_its_owner_alone_make_a_log_no_other_continuation(scene, kind):
    theirs = scene.blocks[1].seal
    again = {each.node: replace(each, signature=b"again") for each in getattr(theirs, kind)}
    assert not _is_other_continuation(Seal(**{kind: (again[H1],)}), theirs, H1)
    assert _is_other_continuation(Seal(**{kind: (again[H1], again[H2])}), theirs, H1)
