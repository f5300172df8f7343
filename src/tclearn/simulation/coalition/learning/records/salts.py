"""The salts that hide patient records in the Merkle roots on the ledger.

Without a salt, anybody could confirm a guessed record by hashing it. By default the salts derive
from the scenario and the data (`SeedSalts`), so their owner can always compute them again. With
`data.random_salts` they are random, and each round's secret replaces the previous one
(`RandomSalts`). Nobody can then show that a patient who has withdrawn was in an earlier round.

A *keyed* digest is an HMAC of a record under a secret key. Each hospital's `records.json` holds
such digests, so that file and the seed are not enough to confirm a guessed record.

Source: docs/reference/governance.md.
"""

import hashlib
import hmac
import secrets
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from tclearn.crypto.digest import DIGEST_SIZE, Digest, digest, sha256
from tclearn.crypto.encoding import Value
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.data import samples_digest
from tclearn.fl.data.timeline import RecordSet, Timeline
from tclearn.ledger.format.data_blocks import SALT_SIZE, salted_root
from tclearn.ledger.storage.salt_secrets import SaltSecrets
from tclearn.loading.data_digest import salt_digest

Records = tuple[tuple[Digest, str], ...]
"""The digest and the patient's id of each record."""


@dataclass(frozen=True, slots=True, repr=False)
class SetSalts:
    """The secrets behind the commitments to one set of records."""

    key: Digest
    """The key for the digests of the set's records."""
    source: Digest
    """The secret from which the set's salts derive."""
    label: str = "block"
    """A label that separates the blocks of two sets with the same source."""

    def block_root(self, number: int, record_digests: Records) -> Digest:
        """Return the salted Merkle root of the records in one block of data."""
        return salted_root(
            record_digests, _salts(self.source, f"{self.label} {number}", len(record_digests))
        )


def derive_set_salts(
    sets: Sequence[RecordSet], seed: int, salt: str | None, *, keyed: bool
) -> Mapping[RecordSet, SetSalts]:
    """Derive salts from the seed, the scenario's `salt`, and all records of all sets.

    `keyed` says whether the ledger format keys its record digests. If it does not, the salts of a
    set depend only on the seed and that set.
    """
    everything = salt_digest(sets_digest(sets), salt)
    salts = {}
    for number, records in enumerate(sets):
        key = digest("tclearn/set-secret/v1", [seed, everything, number])
        source = _salt_source(records, seed, key if keyed else samples_digest(records.samples))
        salts[records] = SetSalts(key, source)
    return salts


def assign_set_salts(
    timeline: Timeline, secrets: Sequence[SaltSecrets]
) -> Mapping[RecordSet, SetSalts]:
    """Take the salts of all training and validation sets from the hospitals' secrets."""
    shared = secrets[0].global_blocks  # all hospitals hold the same
    salts = {timeline.global_set: SetSalts(shared, shared)}
    for train, local, own_secrets in zip(timeline.train, timeline.local, secrets, strict=True):
        salts[train] = SetSalts(own_secrets.own_blocks, own_secrets.own_blocks)
        salts[local] = replace(salts[train], label="local block")
    return salts


class SeedSalts:
    """One hospital's salts for the records of each round, which can always be derived again."""

    stored_secrets = None
    """There are no secrets to store."""

    def __init__(self, train: SetSalts) -> None:
        self._source = train.source

    def round_root(self, number: int, record_digests: Records) -> Digest:
        """Return the salted Merkle root that commits to a round's training records."""
        return salted_root(record_digests, self.round_salts(number, len(record_digests)))

    def round_salts(self, number: int, count: int) -> bytes:
        """Return one salt for each record of a round, with which its root can be verified."""
        return _salts(self._source, f"round {number}", count)


class RandomSalts:
    """One hospital's salts for the records of each round; a new root destroys all earlier salts.

    A round that is played again, after `--resume` or in a replay, gets its recorded root.
    """

    def __init__(self, secrets: SaltSecrets) -> None:
        self.stored_secrets = secrets
        """The hospital's current secrets."""

    def round_root(self, number: int, record_digests: Records) -> Digest:
        """Return the salted Merkle root of a round's records; a new round ratchets the secret."""
        if number not in self.stored_secrets.roots:
            # The hash replaces the secret, so the salts of earlier rounds cannot be computed again.
            current = digest("tclearn/salt-ratchet/v1", self.stored_secrets.current)
            root = salted_root(
                record_digests, _salts(current, f"round {number}", len(record_digests))
            )
            self.stored_secrets = replace(
                self.stored_secrets,
                current=current,
                roots={**self.stored_secrets.roots, number: root},
            )
        return self.stored_secrets.roots[number]

    def round_salts(self, number: int, count: int) -> bytes | None:
        """Return the salts of a round's records; None unless it is the latest round."""
        if number != max(self.stored_secrets.roots, default=None):
            return None
        return _salts(self.stored_secrets.current, f"round {number}", count)


def draw_secrets(hospitals: Sequence[NodeId]) -> Mapping[NodeId, SaltSecrets]:
    """New secrets from the operating system."""
    shared = _random_secret()
    return {
        node: SaltSecrets(
            own_blocks=_random_secret(), global_blocks=shared, current=_random_secret(), roots={}
        )
        for node in hospitals
    }


def _random_secret() -> Digest:
    return Digest(secrets.token_bytes(DIGEST_SIZE))


def sets_digest(sets: Sequence[RecordSet]) -> Digest:
    """The digest of all records of some sets and their arrival blocks, ignoring withdrawals."""
    rows: list[Value] = [
        [samples_digest(records.samples), sha256(records.blocks.astype("<i8").tobytes())]
        for records in sets
    ]
    return digest("tclearn/record-sets/v1", rows)


def keyed_records(records: RecordSet, secret: Digest) -> Records:
    """The records of a set, with keyed digests: checking a guessed record needs the `secret`.

    Each covers the row number, so that equal records have different digests.
    """
    key = digest("tclearn/record-key/v1", secret)
    return tuple(
        (Digest(hmac.digest(key, row.to_bytes(8, "little") + record, "sha256")), patient)
        for row, (record, patient) in enumerate(records.records)
    )


def _salt_source(records: RecordSet, seed: int, secret: Digest) -> Digest:
    withdrawals = sha256(records.withdrawn_from.astype("<i8").tobytes())
    return digest("tclearn/record-salts/v1", [seed, secret, withdrawals])


def _salts(secret: Digest, purpose: str, count: int) -> bytes:
    return hashlib.shake_256(secret + purpose.encode()).digest(SALT_SIZE * count)
