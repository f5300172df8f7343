"""What the six steps towards one learner cost, with elliptic curves and with lattices.

    python -m benchmarks.six_steps [--rows 569] [--batches 10] [--repeat 20]

Bytes and processor time of each step for one source, the two suites in turn.
"""

import argparse
import time
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from statistics import median
from typing import Final

from tclearn.crypto.digest import sha256
from tclearn.crypto.pki import (
    Authority,
    ClassicalSuite,
    Identity,
    certified_key,
    check_model,
    create_authority,
    deliver,
    issue,
    receive,
    sign_model,
)

NOW: Final = datetime(2026, 1, 1, tzinfo=UTC)
RUN: Final = sha256(b"benchmark")
VALUES: Final = 30
"""Measurements of a record: 8 bytes each, as in the Wisconsin diagnostic data."""


class Steps:
    """Bytes and milliseconds by step."""

    def __init__(self) -> None:
        self.sizes: dict[str, int] = {}
        self.times: dict[str, list[float]] = {}

    @contextmanager
    def timed(self, step: str) -> Iterator[None]:
        """Add processor time to a step."""
        start = time.process_time()
        yield
        self.times.setdefault(step, []).append(1e3 * (time.process_time() - start))

    def run(self, suite: ClassicalSuite, batches: list[bytes], model: bytes) -> None:
        """Take all steps once."""
        authority = create_authority(suite, sha256(b"authority"), NOW)
        root = authority.identity.certificate
        opener = suite.derive_decryption_key(sha256(b"learner"))
        source, learner = (_identity(authority, name) for name in ("source", "learner"))
        certificate = issue(authority, "learner", opener.public_key(), NOW)
        with self.timed("I    certificate checked"):
            learner_key = certified_key(root, certificate, "learner", NOW)
        with self.timed("II-V sealed, hashed, signed"):
            sent = deliver(suite, RUN, source, learner_key, sha256(b"session"), batches)
        with self.timed("II-V opened and checked"):
            source_key = certified_key(root, source.certificate, "source", NOW)
            receive(suite, RUN, sent, opener, source_key)
        with self.timed("VI   signed and checked"):
            signed = sign_model(suite, RUN, learner, model)
            check_model(suite, RUN, signed, learner.key.public_key())
        self.sizes = {
            "I    certificate": len(certificate),
            "II   session key": len(sent.wrapped_key),
            "III  batches, beyond their records": sum(
                len(each.sealed) - len(batch)
                for each, batch in zip(sent.batches, batches, strict=True)
            ),
            "IV-V digests and signatures": sum(32 + len(each.signature) for each in sent.batches),
            "VI   model, beyond its file": 32 + len(signed.signature),
        }


def _identity(authority: Authority, name: str) -> Identity:
    key = authority.suite.signing_key(sha256(name.encode()))
    return Identity(name, key, issue(authority, name, key.public_key(), NOW))


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=569)
    parser.add_argument("--batches", type=int, default=10)
    parser.add_argument("--repeat", type=int, default=20)
    options = parser.parse_args()
    size = 8 * VALUES * options.rows // options.batches
    batches = [bytes([number]) * size for number in range(options.batches)]
    taken = {suite: Steps() for suite in ClassicalSuite}
    for _ in range(options.repeat):
        for suite, steps in taken.items():
            steps.run(suite, batches, bytes(436_000))
    print(f"{options.rows} records in {options.batches} batches of {size} bytes")
    print(f"{'':38}" + "".join(f"{suite:>16}" for suite in ClassicalSuite))
    for name in taken[ClassicalSuite.CLASSICAL].sizes:
        print(f"{name:38}" + "".join(f"{each.sizes[name]:14} B" for each in taken.values()))
    for name in taken[ClassicalSuite.CLASSICAL].times:
        print(f"{name:38}" + "".join(f"{median(x.times[name]):13.2f} ms" for x in taken.values()))


if __name__ == "__main__":
    main()
