"""Keeps a resumed run from contradicting the blocks that resuming has discarded.

Resuming cuts the ledgers back to the last resume point, and computes the later blocks again. If a
package or a model checkpoint has changed meanwhile, the new blocks differ from ones that others may
have copied, and different updates would be published under the same noise and masks. The digests of
the discarded blocks are therefore kept. A trial run on a copy finds a difference before any block
is cut off, and the run itself would stop before it records such a block.
"""

import json
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from itertools import islice
from pathlib import Path
from typing import Final

from tclearn.consensus.statements import statement_body
from tclearn.crypto.digest import sha256
from tclearn.crypto.encoding import encode
from tclearn.ledger.errors import StoreError, Violation
from tclearn.ledger.format.block import Block, core_hash, decode_block
from tclearn.ledger.format.seal import sealed_verdict
from tclearn.ledger.storage.durability import read_regular, replace_file
from tclearn.ledger.storage.frames import StoredRecord
from tclearn.ledger.storage.segments import read_records

_SIZE_MAX: Final = 2**28

Discarded = Mapping[str, str]
"""The digest of each discarded block core and verdict, keyed by ``replica/height[/signer]``."""


def remember_blocks(file: Path, replicas: Iterable[Path], height: int) -> Discarded:
    """Add the blocks after a height to a file that outlasts further interruptions; return all.

    Raises:
        OSError: The file cannot be read or written.
        StoreError: The file is damaged.
    """
    discarded = _read_discarded(file)
    for replica in replicas:
        with suppress(StoreError, Violation):  # a power failure can leave anything at the end
            for record in islice(read_records(replica), height + 1, None):
                if isinstance(record, StoredRecord):
                    discarded.update(_digests(replica.name, decode_block(record.payload)[0]))
    replace_file(file, json.dumps(discarded).encode())
    return discarded


def _read_discarded(file: Path) -> dict[str, str]:
    try:
        return {**json.loads(read_regular(file, _SIZE_MAX))} if file.exists() else {}
    except (ValueError, TypeError, RecursionError):
        raise StoreError(f"{file} is damaged") from None


def check_repeated(discarded: Discarded, replica: str, block: Block) -> None:
    """Check that a block agrees with the one that the replica had at its height, if it had one.

    Raises:
        StoreError: The block differs.
    """
    if discarded and any(discarded.get(key, new) != new for key, new in _digests(replica, block)):
        raise StoreError(
            f"the resumed run computes a different block at height {block.core.height} than before "
            "it was interrupted; restore the packages and files that changed, or start a new run"
        )


def list_discarded_heights(discarded: Discarded) -> set[tuple[str, int]]:
    """The replica and the height of each discarded block."""
    places = (key.partition("/") for key in discarded)
    return {(replica, int(height)) for replica, _, height in places if height.isdecimal()}


def _digests(replica: str, block: Block) -> Iterator[tuple[str, str]]:
    height = block.core.height
    yield f"{replica}/{height}", core_hash(block.core).hex()
    for seal in block.seal.verdicts:
        content = encode(statement_body(sealed_verdict(seal, height)))
        yield f"{replica}/{height}/{seal.node}", sha256(content).hex()
