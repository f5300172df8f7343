"""The file with the secrets behind a hospital's random salts.

A *salt* is random data that is hashed together with a record, so that nobody can test a guessed
record against a published root.

    hospitals/<hospital>/salts.json

Each round replaces the file, and with it the secret of the round before. Source:
docs/reference/governance.md.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from tclearn.crypto.digest import DIGEST_SIZE, Digest

from ..errors import StoreError
from .durability import read_regular

SALTS_FILE: Final = "salts.json"
SIZE_MAX: Final = 2**27

_FORMAT: Final = "tclearn/salts/v1"


@dataclass(frozen=True, slots=True, repr=False, kw_only=True)
class SaltSecrets:
    """The secrets of one hospital in one round."""

    own_blocks: Digest
    """The secret that salts the hospital's blocks of data. It is kept, as their roots are fixed."""
    global_blocks: Digest
    """The secret that salts the blocks of the shared validation set G. All hospitals have it, so
    that they vote on equal roots."""
    current: Digest
    """The secret that salts the records of the last round in `roots`. It reveals no earlier one."""
    roots: Mapping[int, Digest]
    """By round, the root that the hospital committed to. A replay needs these, because the secrets
    of earlier rounds are erased."""


def encode_salt_secrets(secrets: SaltSecrets) -> bytes:
    """The content of the file."""
    document = {
        "format": _FORMAT,
        "own_blocks": secrets.own_blocks.hex(),
        "global_blocks": secrets.global_blocks.hex(),
        "current": secrets.current.hex(),
        "roots": {number: root.hex() for number, root in secrets.roots.items()},
    }
    return json.dumps(document).encode()


def read_salt_secrets(file: Path) -> SaltSecrets:
    """Read the file.

    Raises:
        StoreError: The file is unreadable or damaged. The message quotes none of it.
    """
    try:
        document = json.loads(read_regular(file, SIZE_MAX))
        secrets = SaltSecrets(
            own_blocks=_digest(document["own_blocks"]),
            global_blocks=_digest(document["global_blocks"]),
            current=_digest(document["current"]),
            roots={int(number): _digest(root) for number, root in document["roots"].items()},
        )
        is_valid = document["format"] == _FORMAT
    except OSError as error:
        raise StoreError(f"cannot read {file}: {error.strerror}") from None
    except ValueError, KeyError, TypeError, AttributeError, RecursionError:
        is_valid = False
    if not is_valid:
        raise StoreError(f"{file} is damaged")
    return secrets


def _digest(text: str) -> Digest:
    if len(raw := bytes.fromhex(text)) != DIGEST_SIZE:
        raise ValueError
    return Digest(raw)
