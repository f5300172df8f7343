"""Ledgers of every format that a release wrote: random sound ones are read back and are valid."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

import pytest
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st

from tclearn.consensus.statements import Vote
from tclearn.crypto.digest import sha256
from tclearn.crypto.encoding import decode, encode
from tclearn.ledger.audit import Judgement, audit_run
from tclearn.ledger.errors import StoreError, Violation
from tclearn.ledger.format.block import (
    Block,
    RecordType,
    core_hash,
    decode_block,
    encode_block,
)
from tclearn.ledger.format.body import BODY
from tclearn.ledger.format.committee import Sheet
from tclearn.ledger.format.notice import Action, OpinionNotice, QualityNotice, membership
from tclearn.ledger.format.versions import CURRENT, FORMATS
from tclearn.ledger.state import ChainState
from tests.corpus.attacks import put_blob, whole, write_segment
from tests.corpus.sheets import scored
from tests.support.campaign import tries
from tests.support.forge import Forge, grow, model_bytes, start

pytestmark = pytest.mark.slow

ROUNDS = 3
Step = Callable[[Forge, ChainState, Block], Block | None]
"""The next block of a chain; None where the chain allows none of the kind."""


def _model(forge: Forge, state: ChainState, _: Block, *, accept: bool) -> Block | None:
    if state.round_count == ROUNDS:
        return None
    make = forge.accepted if accept else forge.rejected
    return make(state, model_bytes(state.height + 1))


def _absent(forge: Forge, state: ChainState, _: Block) -> Block | None:
    return None if state.round_count == ROUNDS else forge.absent(state)


def _evidence(forge: Forge, state: ChainState, genesis: Block) -> Block | None:
    liar = forge.nodes[-1]
    if liar in state.excluded:
        return None
    said = (Vote(1, sha256(each)) for each in (b"one", b"other"))
    return forge.evidence(state, forge.equivocation(liar, *said), genesis)


def _opinion(forge: Forge, state: ChainState, _: Block) -> Block:
    text = sha256(b"a good model")
    return forge.notice(state, OpinionNotice(forge.nodes[0], state.model.tensors, 750_000, text))


def _review(forge: Forge, state: ChainState, _: Block) -> Block:
    reviews = tuple((node, 900_000) for node in forge.nodes[1:3])
    return forge.notice(state, QualityNotice(forge.nodes[0], sha256(b"samples"), reviews))


def _quarantine(forge: Forge, state: ChainState, _: Block) -> Block | None:
    node = next((each for each in forge.nodes if state.may_quarantine(each)), None)
    if node is None or node in state.excluded:
        return None
    return forge.notice(state, membership(Action.QUARANTINE, node, "a model was refused"))


STEPS: Mapping[str, Step] = {
    "accepted": partial(_model, accept=True),
    "rejected": partial(_model, accept=False),
    "absent": _absent,
    "evidence": _evidence,
    "opinion": _opinion,
    "review": _review,
    "quarantine": _quarantine,
}


def chain_of(forge: Forge, steps: list[str]) -> list[Block]:
    """A finished chain with these steps, and rounds without a candidate up to the last."""
    blocks = [forge.genesis()]
    state = start(blocks[0])
    for name in [*steps, *["absent"] * ROUNDS, "end"]:
        made = forge.end(state) if name == "end" else STEPS[name](forge, state, blocks[0])
        if made is not None:
            blocks.append(made)
            state = grow(state, made)
    return blocks


@pytest.mark.campaign
@pytest.mark.parametrize("number", FORMATS)
@settings(
    max_examples=tries(3, 50),
    deadline=None,
    derandomize=True,
    suppress_health_check=[HealthCheck.too_slow],
)
@example(steps=list(STEPS), protocol="scp")
@example(steps=["rejected", "quarantine", "accepted"], protocol="pbft")
@given(
    steps=st.lists(st.sampled_from(sorted(STEPS)), max_size=8),
    protocol=st.sampled_from(["majority", "scp", "pbft"]),
)
def test_a_random_sound_ledger_of_each_format_is_valid(
    number: int, steps: list[str], protocol: str
) -> None:
    made = Forge(
        round_count=ROUNDS,
        quarantine_after=1,
        protocol=protocol,
        format=FORMATS[number],
    )
    blocks = chain_of(made, steps)
    for block in blocks:
        payload = encode_block(block)
        assert decode(decode(payload)["core"])["version"] == number  # type: ignore[call-overload,index,arg-type]
        assert decode_block(payload) == (block, core_hash(block.core))
    with TemporaryDirectory() as folder:
        run = whole(Path(folder), made, blocks)
        for content in (*map(model_bytes, range(len(blocks))), *made.exhibits):
            put_blob(run, content)
        report = audit_run(run)
        assert (report.judgement, report.findings) == (Judgement.VALID, ())


def test_leaders_of_format_1_take_turns_in_the_order_of_their_names_as_texts() -> None:
    old, new = (start(Forge(count=11, format=FORMATS[each]).genesis()) for each in (1, 4))
    assert [old.leader_at(slot) for slot in (1, 2, 3, 4)] == ["h1", "h10", "h11", "h2"]
    assert [new.leader_at(slot) for slot in (1, 2, 3, 4)] == ["h1", "h2", "h3", "h4"]


def _relabelled(forge: Forge, **changes: Any) -> bytes:
    """The payload of a genesis with other keys in its core, or in its body after `body_`."""
    payload: Any = decode(encode_block(forge.genesis()))
    core: Any = decode(payload["core"])
    for name, value in changes.items():
        if name == "writer":
            payload["seal"]["launch"]["environment"]["tclearn"] = value
            continue
        place = core["body"] if name.startswith("body_") else core
        place[name.removeprefix("body_")] = value
    return encode({**payload, "core": encode(core)})


@pytest.mark.parametrize(
    ("changes", "found"),
    [
        ({"version": 3}, "format 3, written by an unreleased version of tclearn"),
        ({"version": 13}, "format 13: get a newer tclearn"),
        (
            {"version": 13, "writer": "0.6.0"},
            "format 13: get tclearn 0.6.0 or a later one",
        ),
        (
            {"version": 13, "body": ["another", "form"]},
            "format 13: get a newer tclearn",
        ),
        ({"version": True}, "version True"),
        (
            {"body_unreleased": "another", "body_new": 1},
            "a draft, written by an unreleased version of tclearn",
        ),
    ],
)
def test_a_ledger_that_cannot_be_read_says_who_wrote_it_and_is_not_judged(
    tmp_path: Path, changes: dict[str, Any], found: str
) -> None:
    write_segment(tmp_path / "ledger" / "h1", [_relabelled(Forge(), **changes)])
    with pytest.raises(StoreError) as refusal:
        audit_run(tmp_path)
    assert str(refusal.value).startswith("h1 cannot be audited: BAD_VERSION: expected ")
    assert str(refusal.value).endswith(f", found {found}")


@pytest.mark.parametrize("later", [{"body_protocol": "own"}, {"body_norm": {"search": {}}}])
def test_format_4_has_no_later_features(later: dict[str, Any]) -> None:
    with pytest.raises(Violation, match="without features of format 5"):
        decode_block(_relabelled(Forge(), version=4, **later))


@pytest.mark.parametrize(
    ("number", "changes", "message"),
    [
        (5, {"body_semantics": 1}, "without features of format 6"),
        (5, {"body_frozen": bytes(32)}, "without features of format 6"),
        (5, {"body_witnesses": 2}, "without features of format 6"),
        (5, {"body_data": {"blocks": {"sets": bytes(32)}}}, "without features of format 6"),
        (5, {"version": 6, "body_semantics": 1}, "without environment"),
        (6, {"body_unreleased": "a6157697b80ae6f6"}, "without environment or draft mark"),
        *(
            (number, {"body_candidate": {key: []}}, "without features of format 11")
            for number in FORMATS.keys() - {1, 11, 12}  # format 1 has its own list of keys
            for key in ("sheets", "invited")
        ),
        *(
            (number, {"body_voters": {}}, "without features of format 12")
            for number in FORMATS.keys() - {1, 12}
        ),
        (11, {"body_candidate": {"invited": {"voters": []}}}, "without features of format 12"),
        (7, {"body_selection": {"clips": True}}, "without features of format 8"),
        (8, {"body_candidate": {"guide": {}}}, "without features of format 9"),
        (6, {"body_candidate": {"guide": {}}}, "without features of format 9"),
        (8, {"body_step_limit": {}}, "without features of format 9"),
        (5, {"body_step_limit": {}}, "without features of format 9"),
        (7, {"body_comparison": {}}, "without features of format 8"),
        (5, {"body_comparison": {}}, "without features of format 8"),
        (6, {"body_selection": {}}, "without features of format 7"),
        (5, {"body_selection": {}}, "without features of format 7"),
    ],
)
def test_a_format_has_no_features_of_another(
    number: int, changes: dict[str, Any], message: str
) -> None:
    with pytest.raises(Violation, match=message):
        decode_block(_relabelled(Forge(format=FORMATS[number]), **changes))


@pytest.mark.parametrize(
    ("number", "stored", "scores"),
    [
        (11, [-(10**12), 250_001], (-1e6, 0.250001)),
        (11, [10**12 + 1], None),
        (12, [0xBE80_0000, 1, 0], (-0.25, 2**-149, 0)),
        (12, [0x8000_0000], None),  # minus zero
        (12, [0x7F80_0000], None),  # infinity
        (12, [-250_000], None),
        (12, [2**32], None),
    ],
)
def test_a_sheet_has_the_scores_of_its_format(number, stored, scores) -> None:
    forge = Forge()
    state = start(forge.genesis())
    model = replace(scored(forge, state), sheets=(Sheet(forge.voters[0], (0,)),))
    block = forge.seal(forge.core(state, RecordType.ACCEPTED, model), accepting=forge.voters)
    parts = decode(encode_block(block))
    core = decode(parts["core"]) | {"version": number}
    core["body"]["candidate"]["sheets"][0][1] = stored
    payload = encode(parts | {"core": encode(core)})
    if scores is None:
        with pytest.raises(Violation, match="BAD_SCHEMA"):
            decode_block(payload)
        return
    block, _ = decode_block(payload)
    (sheet,) = block.core.body.sheets
    assert (sheet.scores, list(sheet.stored), encode_block(block)) == (scores, stored, payload)
    assert encode(BODY.write(block.core.body)) == encode(core["body"])


@pytest.mark.parametrize("number", [5, 6])
def test_format_5_keeps_its_limit_of_16_scores(tmp_path: Path, number: int) -> None:
    forge = Forge(format=FORMATS[number])
    genesis, first, *_ = forge.blocks()
    verdict = replace(first.seal.verdicts[0], scores=tuple((f"s{n:02}", n) for n in range(17)))
    first = replace(first, seal=replace(first.seal, verdicts=(verdict, *first.seal.verdicts[1:])))
    codes = {each.code for each in audit_run(forge.write(tmp_path, [genesis, first])).findings}
    assert ("BAD_SCHEMA" in codes) is (number == 5)


@pytest.mark.parametrize("mark", ["another", "a6157697b80ae6f6"])
def test_a_broken_ledger_is_judged_with_the_mark_of_the_release_alone(
    tmp_path: Path, mark: str
) -> None:
    forge = Forge(round_count=1, format=FORMATS[5])
    forge.founded = decode_block(_relabelled(forge, body_unreleased=mark))[0].core
    blocks = forge.blocks()
    run = whole(tmp_path, forge, blocks)
    for number in range(2):
        put_blob(run, model_bytes(number))
    assert audit_run(run).judgement is Judgement.VALID
    write_segment(run / "ledger" / "h2", [encode_block(each) for each in (blocks[0], blocks[2])])
    if mark == "another":
        with pytest.raises(StoreError, match="its format is a draft, written by an unreleased"):
            audit_run(run)
    else:
        assert audit_run(run).judgement is Judgement.INVALID


def test_a_record_of_another_format_than_its_genesis_is_a_finding() -> None:
    old, new = Forge(format=FORMATS[4]), Forge()
    state = start(new.genesis())
    block = old.accepted(state, model_bytes(1))
    with pytest.raises(Violation, match=rf"BAD_VERSION: expected format {CURRENT.number}, found"):
        grow(state, block)


@pytest.mark.parametrize(("number", "allowed"), [(1, True), (4, False), (5, False)])
def test_a_quarantine_that_is_turned_down_settles_the_matter_since_format_4(
    number: int, allowed: bool
) -> None:
    forge = Forge(round_count=ROUNDS, quarantine_after=1, format=FORMATS[number])
    state = start(forge.genesis())
    author = state.leader
    state = grow(state, forge.rejected(state, model_bytes(1)))
    assert state.may_quarantine(author)
    notice = membership(Action.QUARANTINE, author, "a model was refused")
    refused = forge.seal(forge.core(state, RecordType.REJECTED, notice), accepting=())
    assert grow(state, refused).may_quarantine(author) is allowed
