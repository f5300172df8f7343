from dataclasses import replace
from datetime import UTC, datetime, timedelta
from typing import Any, NamedTuple

import pytest

from tclearn.crypto.digest import Digest, sha256
from tclearn.demonstrations.classical.authority import (
    Authority,
    ClassicalSuite,
    Identity,
    certified_key,
    create_authority,
    issue,
)
from tclearn.demonstrations.classical.errors import StepError
from tclearn.demonstrations.classical.steps import (
    Delivery,
    check_model,
    deliver,
    receive,
    sign_model,
)

NOW = datetime(2026, 1, 1, tzinfo=UTC)
RUN = sha256(b"run")
SESSION_KEY = bytes(range(32))
BATCHES = (b"first", b"second", b"third")


class Cast(NamedTuple):
    suite: ClassicalSuite
    authority: Authority
    learner: Identity
    """Signs models."""
    opener: Any
    """The learner's private key that opens session keys."""
    sealing_certificate: bytes
    source: Identity


def identity(authority: Authority, name: str) -> Identity:
    key = authority.suite.signing_key(sha256(name.encode()))
    return Identity(name, key, issue(authority, name, key.public_key(), NOW))


@pytest.fixture(scope="module", params=list(ClassicalSuite))
def cast(request: pytest.FixtureRequest) -> Cast:
    suite: ClassicalSuite = request.param
    authority = create_authority(suite, sha256(b"authority"), NOW)
    opener = suite.derive_decryption_key(sha256(b"learner"))
    certificate = issue(authority, "learner", opener.public_key(), NOW)
    people = (identity(authority, name) for name in ("learner", "source"))
    learner, source = people
    return Cast(suite, authority, learner, opener, certificate, source)


def sent(cast: Cast) -> Delivery:
    root = cast.authority.identity.certificate
    learner_key = certified_key(root, cast.sealing_certificate, "learner", NOW)
    return deliver(cast.suite, RUN, cast.source, learner_key, SESSION_KEY, BATCHES)


def received(cast: Cast, delivery: Delivery, run: Digest = RUN) -> tuple[bytes, ...]:
    root = cast.authority.identity.certificate
    source_key = certified_key(root, cast.source.certificate, "source", NOW)
    return receive(cast.suite, run, delivery, cast.opener, source_key)


def test_six_steps_bring_records_to_the_learner_and_a_model_back(cast: Cast) -> None:
    delivery = sent(cast)
    assert received(cast, delivery) == BATCHES
    assert not any(
        batch in each.sealed for batch, each in zip(BATCHES, delivery.batches, strict=True)
    )
    model = sign_model(cast.suite, RUN, cast.learner, b"model")
    root = cast.authority.identity.certificate
    check_model(
        cast.suite, RUN, model, certified_key(root, cast.learner.certificate, "learner", NOW)
    )


def test_a_certificate_serves_its_name_for_its_time_by_its_authority(cast: Cast) -> None:
    root, certificate = cast.authority.identity.certificate, cast.source.certificate
    other = create_authority(cast.suite, sha256(b"another"), NOW).identity.certificate
    by_leaf = issue(Authority(cast.suite, cast.source), "learner", cast.opener.public_key(), NOW)
    late = NOW + timedelta(days=366)
    for reason, case in {
        "by this authority": (other, certificate, "source", NOW),
        "by an authority": (cast.source.certificate, by_leaf, "learner", NOW),
        "one of learner": (root, certificate, "learner", NOW),
        "valid on 2027-01-02, found one from 2026-01-01": (root, certificate, "source", late),
        "valid on 2025": (root, certificate, "source", NOW - timedelta(days=1)),
        "X.509 in DER": (root, certificate[:-1], "source", NOW),
    }.items():
        with pytest.raises(StepError, match=reason):
            certified_key(*case)
    with pytest.raises(StepError, match="by this authority"):
        certified_key(root, by_leaf, "learner", NOW)


def test_a_certificate_with_a_damaged_byte_is_refused(cast: Cast) -> None:
    root = cast.authority.identity.certificate
    for place in range(256):  # the version, the algorithms, the names and the dates
        damaged = bytearray(cast.source.certificate)
        damaged[place] ^= 1
        with pytest.raises(StepError):
            certified_key(root, bytes(damaged), "source", NOW)


def test_whatever_is_done_to_a_delivery_is_seen(cast: Cast) -> None:
    good = sent(cast)
    first, second, third = good.batches
    forged = deliver(
        cast.suite,
        RUN,
        replace(cast.learner, name="source"),
        cast.opener.public_key(),
        SESSION_KEY,
        BATCHES,
    )
    flipped = first.sealed[:-1] + bytes([first.sealed[-1] ^ 1])
    for reason, bad in {
        "session key": replace(good, wrapped_key=good.wrapped_key[:-1]),
        "session key of other": replace(good, source="other"),
        "batch 1": replace(good, batches=(replace(first, sealed=flipped), second, third)),
        "in its position": replace(good, batches=(second, first, third)),
        "batch 1 of source: expected it intact and in its position among 2": replace(
            good, batches=(first, second)
        ),
        "in its position among 4": replace(good, batches=(*good.batches, third)),
        "match their digest": replace(
            good, batches=(replace(first, digest=third.digest), second, third)
        ),
        "signed by source": replace(
            good, batches=(replace(first, signature=third.signature), second, third)
        ),
        "digest signed by source": forged,
    }.items():
        with pytest.raises(StepError, match=reason):
            received(cast, bad)
    with pytest.raises(StepError, match="for this run"):
        received(cast, good, sha256(b"another run"))


def test_a_shorter_session_key_is_refused(cast: Cast) -> None:
    """AES would take 16 bytes as well."""
    with pytest.raises(StepError, match="a session key of 32 bytes"):
        deliver(cast.suite, RUN, cast.source, cast.opener.public_key(), SESSION_KEY[:16], BATCHES)


def test_a_model_that_the_learner_did_not_sign_is_refused(cast: Cast) -> None:
    good = sign_model(cast.suite, RUN, cast.learner, b"model")
    key = cast.learner.key.public_key()
    for bad in (replace(good, model=b"other"), replace(good, signature=good.signature[:-1])):
        with pytest.raises(StepError, match="model: expected"):
            check_model(cast.suite, RUN, bad, key)
    with pytest.raises(StepError, match="for this run"):
        check_model(cast.suite, sha256(b"another run"), good, key)
    with pytest.raises(StepError, match="signed by the learner"):
        check_model(cast.suite, RUN, good, cast.source.key.public_key())


def test_a_delivery_that_lost_all_its_batches_is_refused(cast: Cast) -> None:
    with pytest.raises(StepError, match="at least one batch"):
        received(cast, replace(sent(cast), batches=()))
