"""What the chain remembers of a rejected model."""

from dataclasses import replace

from tclearn.crypto.digest import sha256
from tclearn.ledger.format.verdict_scores import GLOBAL_MIN
from tclearn.ledger.reputation import Rejection, left_out_after, refusal_score_name
from tests.corpus.attacks import H1, H2, H3, H4, resealed
from tests.support.forge import Forge, grow, model_bytes, start


def test_a_rejection_names_who_refused_this_model_and_by_how_much():
    forge = Forge(quarantine_after=2)
    state = start(forge.genesis())
    block = forge.rejected(state, model_bytes(1))
    refusal = block.seal.verdicts[0]
    verdicts = (
        replace(refusal, node=H1, scores=(("global", 5), (GLOBAL_MIN, 7))),
        replace(refusal, node=H2),
        replace(refusal, node=H3, accept=True),
        replace(refusal, node=H4, candidate=sha256(b"another")),
    )
    after = grow(state, resealed(block, verdicts=verdicts))
    assert after.rejections == {state.leader: (Rejection(1, frozenset({H1, H2}), {H1: 2}),)}


def test_a_left_out_author_is_noted_with_the_validators_who_refused_its_update():
    forge = Forge(quarantine_after=2)
    block = forge.accepted(start(forge.genesis()), model_bytes(1))
    body = replace(block.core.body, scheme="fedavg")
    absent = min({H1, H2} - {entry.author for entry in body.updates})
    verdict = block.seal.verdicts[0]
    verdicts = (
        replace(verdict, node=H3, scores=((refusal_score_name(absent), 1),)),
        replace(verdict, node=H4, scores=(("global", 5),)),
    )
    block = resealed(replace(block, core=replace(block.core, body=body)), verdicts=verdicts)
    assert left_out_after({}, block, 2, {absent}) == {absent: (Rejection(1, frozenset({H3})),)}
