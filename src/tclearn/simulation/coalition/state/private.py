"""What belongs to one hospital alone and outlasts its crashes: keys, patients and a disk.

Each hospital gets one `PrivateContext`, and can reach only its own part of the run through it. An
*instance* is a hospital or its Byzantine twin.
"""

from collections.abc import Mapping
from dataclasses import dataclass

from tclearn.config.faults import hospital_of
from tclearn.crypto.digest import Digest
from tclearn.crypto.keys.signature import PrivateKey
from tclearn.ledger.format.block import Block
from tclearn.ledger.storage.record_list import RECORDS_FILE, RecordList, encode_record_list
from tclearn.ledger.storage.salt_secrets import SALTS_FILE, SaltSecrets, encode_salt_secrets
from tclearn.ledger.storage.stores import Blobs, LedgerStore

from ...engine.directory import RunStore
from ..learning.training.local_data import OwnData
from ..learning.training.own_training import OwnTraining
from ..learning.training.prover import OwnRandomness
from ..wire.joint_key import SumKeys


class OwnDisk:
    """One instance's view of the run's storage (`RunStore`), limited to its own files."""

    def __init__(self, directory: RunStore, instance: str) -> None:
        self._directory = directory
        self._instance = instance

    def open_ledger(self) -> LedgerStore:
        """The storage of the instance's ledger, and of what it has signed."""
        return self._directory.store(self._instance)

    def open_models(self) -> Blobs:
        """The models and proofs that ledgers name; a run stores them once for all hospitals."""
        return self._directory.models

    def recall_block(self, block: Block) -> Block:
        """Return the version of a block that this instance stored before an interruption, if any.

        Otherwise return the block unchanged.
        """
        return self._directory.recall_block(self._instance, block)

    def keep_record_list(self, record_list: RecordList) -> None:
        """Replace the list that opens the instance's last commitment to records."""
        self._directory.keep_private(self._instance, RECORDS_FILE, encode_record_list(record_list))

    def keep_salts(self, secrets: SaltSecrets) -> None:
        """Replace the secrets of the instance's salts, which a twin shares with its hospital."""
        content = encode_salt_secrets(secrets)
        self._directory.keep_private(hospital_of(self._instance), SALTS_FILE, content, durable=True)


@dataclass(frozen=True, slots=True, kw_only=True, repr=False)
class PrivateContext:
    """The secrets and the data of one instance; a twin has those of its hospital."""

    voting_keys: tuple[PrivateKey, ...]
    """The keys that sign statements and updates, in the order of their use."""
    witness_key: PrivateKey
    """The key that signs checkpoints."""
    first_secret: Digest | None
    """The secret from which the hospital's pairwise keys derive, if the scenario needs any."""
    sum_keys: SumKeys | None
    """The joint public key and the hospital's key share, if updates are encrypted."""
    randomness: OwnRandomness
    """The randomness of the instance's proofs."""
    data: OwnData
    """The hospital's patient records."""
    answers: Mapping[str, Mapping[int, int]]
    """The ratings of the hospital's experts, by answer file and height."""
    training: OwnTraining
    """The instance's part of the batched training."""
    disk: OwnDisk
    """The instance's part of the run's storage."""
