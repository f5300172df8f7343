"""Who sees what: the traffic of runs, opened with the keys that observers hold."""

import json
from collections.abc import Mapping
from contextlib import suppress
from itertools import product
from typing import Any, cast

import pytest
from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import ChaCha20Poly1305
from ruamel.yaml import YAML

from tclearn.analysis.leakage.epoch_keys import derive_epoch_keys, read_card
from tclearn.analysis.leakage.matrix import Matrix, build_matrix, make_wiretap
from tclearn.analysis.leakage.quantum_horizon import (
    DEFAULT_BREAK_YEARS,
    Algorithm,
    BreakYears,
    break_years,
    read_years,
)
from tclearn.analysis.leakage.transcript import walk_message
from tclearn.analysis.replay.repetition import replay_in_scratch
from tclearn.config.errors import ScenarioError
from tclearn.config.scenario import Scenario
from tclearn.crypto.channel import ChannelError, Receiver, SessionKeys, Suite
from tclearn.crypto.errors import ProofError
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.masking import payload_count, read_words, remove_mask
from tclearn.crypto.norm_proof import check_sum
from tclearn.ledger.format.epoch import EpochCandidate
from tclearn.ledger.format.norm import decode_proof_file, derive_proof_params
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.runs.measurements.wiretap import KIND, Wiretap, read_frames
from tclearn.simulation.runs.reading.inputs import RunInputs
from tests.support.engine import MADE_BY, SMALL

pytestmark = pytest.mark.slow

PROVEN = {
    "proof": {"norm_bound": 1.0},
    "training": {"epochs": 1, "scheme": "fedavg", "baselines": "none"},
    "rounds": 1,
}
HIDDEN: Mapping[str, Any] = {"aggregation": "masking", "transport": "hybrid", "trust": "C"}
LISTENER, ONE, TWO, THREE = range(4)


def scenario_with(more: Mapping[str, Any] = {}, **protection: Any) -> Scenario:
    changes = {**YAML(typ="safe").load(SMALL), **PROVEN, **more, "protection": protection}
    present = {name: value for name, value in changes.items() if value is not None}
    return parse(json.dumps(present), "small.yaml")


def heard(
    years: BreakYears = DEFAULT_BREAK_YEARS, more: Mapping[str, Any] = {}, **protection: Any
) -> tuple[Wiretap, Matrix, list[str]]:
    scenario = scenario_with(more, **protection)
    inputs = RunInputs(scenario, bootstrap(scenario, MADE_BY))
    tap = make_wiretap(inputs)
    with replay_in_scratch(inputs, lambda *_: None, follower=tap) as repetition:
        directory, outcome = repetition.directory, repetition.outcome
        types = [row.type.value for row in outcome.rounds]
        return tap, build_matrix(tap, inputs, directory, years), types


def opened(matrix: Matrix) -> list[tuple[int, int]]:
    """Updates of others by observer, of how many; without the auditor."""
    return [(row.updates, row.updates_of) for row in matrix.rows[:-1]]


def on_disk(matrix: Matrix) -> tuple[int, int, int]:
    """Updates, sums and models that an auditor has."""
    auditor = matrix.rows[-1]
    return auditor.updates, auditor.sums, auditor.models


def keys_of(tap: Wiretap, own: set[NodeId]) -> set[bytes]:
    """The keys of all sessions of some hospitals, and of all messages that they get."""
    keys: set[bytes] = set()
    receivers: dict[tuple[str, str], Receiver] = {}
    for frame in tap.frames:
        for receiver, record in zip(frame.receivers, frame.records, strict=True):
            if {frame.sender, receiver} & own:
                session = tap.session_of(frame.sender, receiver)
                keys |= {session.upward, session.downward}
                fresh = Receiver(session, NodeId(frame.sender))
                opener = receivers.setdefault((frame.sender, receiver), fresh)
                keys.add(opener.decrypt("message", record))
    return keys


def test_in_clear_everybody_who_listens_has_every_update() -> None:
    _, matrix, types = heard(aggregation="clear")
    assert types == ["accepted", "end"]
    assert opened(matrix)[LISTENER] == (4, 4)
    assert (matrix.rows[LISTENER].sums, matrix.rows[LISTENER].models) == (1, 1)
    assert on_disk(matrix) == (0, 1, 1)


@pytest.fixture(scope="module")
def hidden() -> tuple[Wiretap, Matrix, list[str]]:
    """A run in which everything is hidden."""
    years = {Algorithm.X25519: 2035, Algorithm.ML_KEM: 2060}
    return heard(years, **HIDDEN)


def test_masks_hide_updates_from_all_but_all_others_together_and_sessions_hide_the_rest(
    hidden: tuple[Wiretap, Matrix, list[str]],
) -> None:
    tap, matrix, types = hidden
    assert types == ["epoch", "collected", "accepted", "end"]
    listener, in_2035, in_2060, *hospitals, _ = matrix.rows
    for row in (listener, in_2035):  # one of the two algorithms is enough
        assert (row.updates, row.sums, row.models, row.read_ppm) == (0, 0, 0, 0)
    # Once both are broken, the roots of masks open that members had sealed to each other.
    assert (in_2060.updates, in_2060.sums, in_2060.read_ppm) == (4, 1, 1_000_000)
    assert on_disk(matrix) == (0, 0, 0)  # what members keep is sealed
    # Whoever subtracts its own updates from the sum has the last one: no scheme can prevent it.
    assert [(row.updates, row.updates_of) for row in hospitals] == [(0, 3), (0, 2), (1, 1)]

    frame = next(each for each in tap.frames if len(each.receivers) == 3)
    (one, other, _), record = frame.receivers, frame.records[0]
    keys = tap.session_of(frame.sender, other)
    with pytest.raises(ChannelError, match="fails to decrypt"):
        Receiver(keys, NodeId(frame.sender)).decrypt("message", record)
    assert one != other


def test_what_others_tell_each_other_opens_with_no_key_that_two_hospitals_have(
    hidden: tuple[Wiretap, Matrix, list[str]],
) -> None:
    """What the table says of them, by trying."""
    tap, _, _ = hidden
    one, other, *others = sorted(bootstrap(scenario_with(**HIDDEN), MADE_BY).nodes)
    link = tap.session_of(*others).link
    between = [each for each in tap.frames if {each.sender, *each.receivers} == set(others)]
    assert between
    for frame, key in product(between, keys_of(tap, {one, other})):
        receiver = Receiver(SessionKeys(link, key, key), NodeId(frame.sender))
        with pytest.raises(ChannelError, match="fails to decrypt"):
            receiver.decrypt("message", frame.records[0])
        with pytest.raises(InvalidTag):
            ChaCha20Poly1305(key).decrypt(bytes(12), frame.body, b"message")


def test_no_seed_that_two_hospitals_have_takes_the_last_mask_off_an_update(
    hidden: tuple[Wiretap, Matrix, list[str]],
) -> None:
    """They lack one: that of the two others. All that they hold or heard is tried in its place."""
    tap, _, _ = hidden
    coalition = bootstrap(scenario_with(**HIDDEN), MADE_BY)
    one, other, *others = sorted(coalition.nodes)
    said = [cast(Any, content) for _, content in read_frames(tap.frames, tap.session_of)]
    updates = [each for each in said if each[KIND] == "UpdateMessage"]
    update = next(each for each in updates if each["entry"]["author"] in others)
    author = update["entry"]["author"]
    (partner,) = (each for each in others if each != author)
    own_seeds: dict[str, bytes] = {
        each["author"]: each["own_seed"] for each in said if each[KIND] == "SeedMessage"
    }
    parts = [part for each in said for part in walk_message(each)]
    epoch: Any = next(each for each in parts if each[KIND] == "EpochCandidate")
    names = ("number", "since", "slot_count", "members", "pairs", "files")
    agreed = EpochCandidate(*[epoch[name] for name in names])
    cards = [read_card(each) for each in parts if each[KIND] == "KeyCard"]
    place = (coalition.first_secrets, coalition.chain_id, coalition.nodes)
    (all_keys,) = (each.keys for each in derive_epoch_keys(cards, [agreed], *place))
    held = [all_keys[each] for each in (one, other)]
    slot = update["slot"]
    known = {(author, str(each.node)): each.pair_seeds(slot)[author] for each in held}
    assert coalition.plan.norm is not None
    params = derive_proof_params(coalition.plan.norm.rule)
    words = read_words(update["payload"], payload_count(params))
    assert words is not None

    def opens(seed: bytes) -> bool:
        pairs = {**known, (author, str(partner)): seed}
        values = remove_mask(params, words, [own_seeds[author]], pairs)
        with suppress(ProofError):
            check_sum(params, [decode_proof_file(update["proof"]).commitment], values)
            return True
        return False

    assert opens(all_keys[author].pair_seeds(slot)[partner])
    seeds = {*own_seeds.values(), *keys_of(tap, {one, other})}
    for keys, tried in product(held, range(2, 9)):
        seeds |= {keys.own, keys.files, keys.own_seed(tried), *keys.pairs.values()}
        seeds |= set(keys.pair_seeds(tried).values())
    assert not any(map(opens, seeds))


def test_liars_who_fork_the_ledger_open_an_honest_update() -> None:
    """Three of five; no honest hospital alone sees more than ever."""
    forked = {"hospitals": 5, "faults": [{"kind": "split"}], "rounds": 2}
    _, matrix, _ = heard(more=forked, aggregation="masking")
    *_, liars, _ = matrix.rows
    assert liars.observer.startswith("Byzantine hospitals together")
    assert (liars.updates, liars.updates_of) == (2, 3)  # of both rounds, one on each side
    assert matrix.rows[ONE].updates == 0


def test_a_sum_that_is_never_put_to_the_vote_is_open_to_who_hears_the_seeds() -> None:
    """Its leader has signed a false one; in the dispute all authors show what they handed in."""
    false = {"faults": [{"kind": "miscount", "hospital": "hospital-1"}]}
    _, matrix, types = heard(more=false, aggregation="masking")
    assert types == ["epoch", "collected", "rejected", "evidence", "end"]
    assert [(row.updates, row.sums, row.models) for row in matrix.rows] == [
        (0, 1, 0),
        (0, 1, 0),  # once X25519 is broken
        (0, 1, 0),
        (0, 1, 0),
        (1, 1, 0),
        (0, 0, 0),
    ]


def test_who_was_away_reads_what_it_had_missed() -> None:
    away = {"kind": "crash", "hospital": "hospital-1", "at": "600 ms", "recover": "4 s"}
    tap, matrix, types = heard(more={"rounds": 2, "faults": [away]}, **HIDDEN)
    assert types.count("accepted") == 2
    said = [content for _, content in read_frames(tap.frames, tap.session_of)]
    assert any(each[KIND] == "MissedAnswer" and each["blocks"] for each in said)
    one = next(row for row in matrix.rows if row.observer.startswith("one hospital"))
    assert (one.updates, one.sums, one.models) == (0, 2, 2)


def test_a_joint_key_hides_updates_until_its_holders_break_the_rules() -> None:
    _, matrix, types = heard({Algorithm.BFV: 2050}, aggregation="he-threshold")
    assert types == ["accepted", "end"]
    assert opened(matrix) == [(0, 4), (4, 4), (0, 3), (0, 2), (1, 1)]  # the second in 2050
    assert matrix.rows[LISTENER].sums == 1


def test_whoever_holds_the_one_key_can_open_all_that_it_gets() -> None:
    _, matrix, types = heard(aggregation="he-single-key", holder="hospital-1")
    assert types == ["accepted", "end"]
    # It hears what is sent to leaders, too: nothing seals it.
    assert opened(matrix) == [(0, 4), (3, 3), (2, 2), (1, 1)]


def test_years_are_what_somebody_assumes() -> None:
    assert read_years([]) == DEFAULT_BREAK_YEARS
    assert read_years(["x25519=never", "bfv-8192=2050"]) == {Algorithm.BFV: 2050}
    for wrong, reason in (("rsa=2030", "no algorithm 'rsa'"), ("x25519=soon", "a year or 'never'")):
        with pytest.raises(ScenarioError, match=reason):
            read_years([wrong])
    both = {Algorithm.X25519: 2040, Algorithm.BFV: 2040, Algorithm.ML_KEM: 2030}
    classical = break_years(both, Suite.CLASSICAL, encrypts=True)
    assert list(classical) == [(2040, frozenset({Algorithm.X25519, Algorithm.BFV}))]
    assert not list(break_years(both, None, encrypts=False))  # what is in clear waits for nobody


@pytest.mark.parametrize(
    ("protection", "reason"),
    [
        ({"trust": "B"}, "an eavesdropper can read them"),
        ({"trust": "C", "transport": "hybrid"}, "the leader sees them"),
        (
            {"trust": "C", "transport": "hybrid", "aggregation": "he-threshold"},
            "trusts the dealer of its key",
        ),
        (
            {"trust": "C", "transport": "hybrid", "aggregation": "he-single-key"},
            "one hospital can decrypt them",
        ),
        ({"aggregation": "he-threshold", "openers": 5}, "5 cannot decrypt a sum"),
        ({"aggregation": "he-threshold", "openers": 2}, "2 of 4 could decrypt a different sum"),
        ({"aggregation": "masking", "openers": 3}, "requires 'he-threshold'"),
        ({"aggregation": "he-single-key", "holder": "nobody"}, "there is no hospital 'nobody'"),
        ({"holder": "hospital-1"}, "requires 'he-single-key'"),
    ],
)
def test_what_cannot_protect_is_refused_with_the_reason(
    protection: dict[str, Any], reason: str
) -> None:
    with pytest.raises(ScenarioError, match=reason):
        scenario_with(**protection)


@pytest.mark.parametrize(
    ("more", "reason"),
    [
        ({"training": {"scheme": "sequential"}}, "needs the 'fedavg' scheme"),
        ({"proof": None}, "needs norm proofs"),
        ({"hospitals": 3}, "needs 4 to 64 hospitals, found 3"),
        ({"hospitals": 65}, "needs 4 to 64 hospitals, found 65"),
        (
            {"protocol": {"rule": "majority"}},
            "a fork of the ledger would expose individual updates",
        ),
        (
            {"protocol": {"name": "authority"}},
            "a fork of the ledger would expose individual updates",
        ),
        ({"combination": {"rules": ["median"]}}, "needs individual updates"),
    ],
    ids=["in turn", "unproven", "three", "65", "by majority", "by one", "compared"],
)
def test_where_updates_cannot_be_hidden_the_reason_is_said(
    more: dict[str, Any], reason: str
) -> None:
    with pytest.raises(ScenarioError, match=reason):
        scenario_with(more, aggregation="masking")


def test_who_has_left_or_not_joined_yet_is_sent_no_models() -> None:
    """Neither in proposals nor with the blocks that it reads."""
    notices = [
        {"kind": "leave", "hospital": "hospital-5", "from_round": 2},
        {"kind": "join", "hospital": "hospital-6", "from_round": 2},
    ]
    more = {"hospitals": 6, "rounds": 4, "protocol": "pbft", "notices": notices}
    tap, matrix, types = heard(more=more, **HIDDEN)
    assert types.count("membership") == 2
    assert types.count("accepted") == 4
    (former,) = (row for row in matrix.rows if row.observer == "hospital-5, which has left")
    before = types[: types.index("membership")].count("accepted")
    assert before + 1 < types.count("accepted")
    assert former.models in (before, before + 1)
    sent = [frame for frame in tap.frames if "hospital-6" in frame.receivers]
    first = next(
        (
            cast(Any, content)
            for _, content in read_frames(sent, tap.session_of)
            if "blocks" in content
        )
    )
    assert all(not files for _, files in first["blocks"])


def test_where_hospitals_learn_in_turn_every_model_shows_its_update() -> None:
    """Base and model give the update but for rounding, and so not the digest that was signed."""
    in_turn = {"proof": None, "training": {"epochs": 1, "baselines": "none"}, "rounds": 4}
    _, matrix, types = heard(more=in_turn, aggregation="clear")
    assert opened(matrix)[LISTENER] == (len(types) - 1, len(types) - 1)
