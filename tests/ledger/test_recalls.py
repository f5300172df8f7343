"""The evidence of a recall on the ledger."""

from dataclasses import replace

import pytest

from tclearn.ledger.errors import Violation
from tclearn.ledger.format.body import BODY, CANDIDATE
from tclearn.ledger.format.notice import RollBackNotice
from tclearn.ledger.format.recall import RecallEvidence, RecallGround, Trigger
from tclearn.ledger.format.versions.v4 import FORMAT_4
from tests.support.forge import Forge, model_bytes
from tests.support.membership import H3, Coalition, codes

TRIGGER = Trigger(0, ((1, -5_000_000),), 100_000)
EVIDENCE = RecallEvidence(RecallGround.BACKDOOR, 2, (0, 400_000), TRIGGER)


def two_models():
    coalition = Coalition(Forge(round_count=2))
    for number in (1, 2):
        coalition.add(coalition.forge.accepted(coalition.state, model_bytes(number)))
    good = coalition.state.models[1].model.tensors
    return coalition, RollBackNotice(H3, 1, good, "", recall=EVIDENCE)


@pytest.mark.parametrize("signed", [EVIDENCE, replace(EVIDENCE, measured=(0, 1)), None])
def test_the_author_signs_the_evidence_and_the_chain_remembers_the_trigger(tmp_path, signed):
    coalition, notice = two_models()
    forge = coalition.forge
    seals = forge.notice(coalition.state, replace(notice, recall=signed)).seal.attestations
    block = forge.notice(coalition.state, notice)
    coalition.add(replace(block, seal=replace(block.seal, attestations=seals)))
    coalition.add(forge.end(coalition.state))
    assert coalition.state.triggers == (TRIGGER,)
    faulty = {height for _, height in codes(forge.write(tmp_path, coalition.blocks))}
    assert faulty == set() if signed == EVIDENCE else 3 in faulty


@pytest.mark.parametrize("tested", [1, 3])
def test_the_evidence_is_about_a_model_that_is_withdrawn(tested):
    coalition, notice = two_models()
    with pytest.raises(Violation, match="UNKNOWN_MODEL"):
        coalition.notice(replace(notice, recall=replace(EVIDENCE, tested=tested)))


@pytest.mark.parametrize(
    "change", [{"trigger": None}, {"measured": None}, {"ground": RecallGround.LOCAL_HARM}]
)
def test_evidence_has_the_parts_of_its_ground(change):
    _, notice = two_models()
    with pytest.raises(Violation, match="expected"):
        CANDIDATE.read(CANDIDATE.write(replace(notice, recall=replace(EVIDENCE, **change))))


def test_a_ledger_of_format_4_has_no_evidence():
    with pytest.raises(Violation, match="format 5"):
        FORMAT_4.as_now({"body": BODY.write(two_models()[1])})
