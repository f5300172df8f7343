"""The unsalted digests of a run's validation sets, by which `compare` recognises equal patients.

They would confirm a guessed record, so their file is never shared.
"""

import json
from contextlib import suppress
from pathlib import Path
from typing import Final

from tclearn.config.scenario import Scenario
from tclearn.crypto.digest import Digest
from tclearn.fl.data import Cohort, samples_digest
from tclearn.ledger.storage.durability import read_regular
from tclearn.loading.data_digest import salt_digest

from ...engine.directory import RunDirectory

DIGESTS_FILE: Final = "digests.json"
_SIZE_MAX: Final = 2**20


def write_plain_digests(directory: RunDirectory, scenario: Scenario, cohort: Cohort) -> None:
    """Store the digests of G and of each L, if the genesis has only salted ones."""
    if scenario.salt is not None and not scenario.keeps_blocks:
        sets = cohort.global_set, *(share.local for share in cohort.shares)
        digests = [samples_digest(samples).hex() for samples in sets]
        directory.write(DIGESTS_FILE, json.dumps(digests).encode())


def read_plain_digests(run: Path, salt: str | None) -> dict[Digest, Digest]:
    """Return the stored digests, each by its salted form; none if the file is missing or damaged.

    A changed digest has another salted form than the genesis, so nobody looks it up.
    """
    with suppress(OSError, ValueError, TypeError, RecursionError):
        texts = json.loads(read_regular(run / DIGESTS_FILE, _SIZE_MAX))
        digests = [Digest(bytes.fromhex(text)) for text in texts]
        return {salt_digest(plain, salt): plain for plain in digests}
    return {}
