"""The tamper-evident register of watermarks: the ordered claims to models.

Models are exported after the ledger has ended, so registrations are stored in a file next to it.
Each is signed by a member and names the digest of its predecessor; the first names the chain. If
one watermark is written over another, both are detected and the earlier registration wins. Only a
digest of the key is registered.

A holder of all keys can replace the whole file. To detect that, keep the digest of its last line
elsewhere.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final, Literal

from tclearn.analysis.exporting.errors import ExportError
from tclearn.analysis.exporting.signers import Signer, list_keys
from tclearn.analysis.exporting.statements import (
    STATEMENT_SIZE_MAX,
    sign_statement,
    verify_statement,
)
from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.state import ChainState
from tclearn.ledger.storage.durability import is_absent, open_regular, replace_file

from .errors import MarkError

MARKS_FOLDER: Final = "marks"
"""The folder of a run that contains the register and the fingerprint key."""
REGISTER_FILE: Final = "register.jsonl"
KEY_FILE: Final = "fingerprints.key"
REGISTRATIONS_MAX: Final = 100_000

_KIND: Final = "urn:tclearn:mark:v1"

Role = Literal["owner", "copy"]


@dataclass(frozen=True, slots=True)
class Registration:
    """One line of the register."""

    number: int
    """The entry's position in the register, from 1."""
    role: Role
    """A claim of ownership, or a copy exported for a member."""
    name: NodeId
    """The owner or the recipient."""
    key: str
    """The `keys.key_digest` of the watermark key."""
    height: int
    """Height of the recorded model that was marked."""
    model: str
    """SHA-256 of the marked file, in hexadecimal."""


def read_registrations(run: Path, chain: ChainState) -> tuple[Registration, ...]:
    """Read the register of a run; without a file there are none.

    Raises:
        MarkError: The register was changed, or cannot be read.
    """
    return _read(run, chain)[0]


def register(run: Path, chain: ChainState, entry: Registration, signer: Signer) -> Registration:
    """Sign an entry and append it to the register of a run, under the next number.

    The caller holds the lock of the run, or two entries could get the same number.

    Raises:
        MarkError: The register was changed, or cannot be written.
    """
    earlier, lines, last = _read(run, chain)
    if len(earlier) >= REGISTRATIONS_MAX:
        raise MarkError(f"the register of {run} is full: it has {REGISTRATIONS_MAX} lines")
    number = len(earlier) + 1
    predicate = {
        "number": number,
        "previous": last.hex(),
        "role": entry.role,
        "name": entry.name,
        "key": entry.key,
        "height": entry.height,
    }
    line = sign_statement(_KIND, {"model": entry.model}, predicate, signer.node, signer.key)
    path = run / MARKS_FOLDER / REGISTER_FILE
    try:
        path.parent.mkdir(exist_ok=True)
        replace_file(path, lines + line)
    except OSError as error:
        raise MarkError(f"cannot write {path}: {error.strerror}") from None
    return Registration(number, entry.role, entry.name, entry.key, entry.height, entry.model)


def _read(run: Path, chain: ChainState) -> tuple[tuple[Registration, ...], bytes, Digest]:
    """The registrations, their bytes, and the digest that the next entry must name."""
    path = run / MARKS_FOLDER / REGISTER_FILE
    last, entries, lines = chain.chain_id, list[Registration](), b""
    if is_absent(path):
        return (), lines, last
    try:
        with open_regular(path) as file:
            while line := file.readline(STATEMENT_SIZE_MAX):
                try:
                    entries.append(_parse_registration(line, len(entries) + 1, last, chain))
                except (ExportError, MarkError) as error:
                    raise MarkError(f"{path}:{len(entries) + 1}: {error}") from None
                last, lines = sha256(line), lines + line
    except OSError as error:
        raise MarkError(f"cannot read {path}: {error.strerror}") from None
    return tuple(entries), lines, last


def _parse_registration(
    line: bytes, number: int, previous: Digest, chain: ChainState
) -> Registration:
    # A key may be replaced after its entry, for example if the run was resumed.
    keys = list_keys(chain)
    statement = verify_statement(line, _KIND, keys)
    subject, predicate = statement.subject, statement.predicate
    if predicate.get("previous") != previous.hex() or predicate.get("number") != number:
        raise MarkError("an earlier line was changed, added or removed")
    role, name, key, height = (predicate.get(each) for each in ("role", "name", "key", "height"))
    if (
        role not in ("owner", "copy")
        or not isinstance(name, str)
        or name not in keys
        or not isinstance(key, str)
        or type(height) is not int
        or subject.keys() != {"model"}
    ):
        raise MarkError("expected a registration, found something else")
    return Registration(number, role, NodeId(str(name)), key, height, subject["model"])


def first_claim(claims: Sequence[Registration]) -> Registration | None:
    """Return the claim that wins: the one that was registered first."""
    return min(claims, key=lambda each: each.number, default=None)
