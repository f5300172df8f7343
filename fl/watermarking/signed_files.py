"""Data files with detached signatures: their rows, and which of them were changed."""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import numpy as np

from tclearn.crypto.digest import Digest
from tclearn.crypto.encoding import encode
from tclearn.crypto.errors import SignatureError
from tclearn.crypto.keys.signature import PrivateKey, PublicKey
from tclearn.crypto.merkle import leaf_hash

from ..data.arrays import read_arrays
from ..errors import DataSignatureError
from ..readers.files import read_bytes
from ..readers.suffixes import ARRAYS_SUFFIX, suffix_of
from .signatures import ALGORITHM, DetachedSignature, changed_rows, sign_rows

SIGNATURE_SUFFIX: Final = ".seal.json"
"""The suffix of the signature, which is stored next to its file."""
NAMED_ROWS_MAX: Final = 5
"""The most changed rows that a message names."""


@dataclass(frozen=True, slots=True)
class Leaf:
    """One row of a file."""

    name: str
    """The location, for messages."""
    value: Digest
    """The Merkle leaf hash of the row's bytes."""


def leaves(path: Path) -> Iterator[Leaf]:
    """Yield the leaves of a signature: each row of each array, or each line of a text.

    Raises:
        DataError: The file cannot be read.
    """
    if suffix_of(path) != ARRAYS_SUFFIX:
        for number, line in enumerate(read_bytes(path).splitlines(keepends=True), 1):
            yield Leaf(f"line {number}", leaf_hash(line))
        return
    for name, values in sorted(read_arrays(path).items()):
        yield Leaf(f"the form of {name}", leaf_hash(encode([name, values.dtype.str, values.shape])))
        for number, row in enumerate(np.atleast_1d(values)):
            yield Leaf(f"{name}[{number}]", leaf_hash(np.ascontiguousarray(row).tobytes()))


def sign_data_file(path: Path, key: PrivateKey) -> bytes:
    """Return the signature of a file.

    Raises:
        DataError: The file cannot be read.
    """
    seal = sign_rows([leaf.value for leaf in leaves(path)], key)
    fields = {"leaves": [leaf.hex() for leaf in seal.leaves], "signature": seal.signature.hex()}
    return json.dumps(fields).encode() + b"\n"


def find_changed_rows(path: Path, seal: Path, signer: PublicKey) -> tuple[str, ...]:
    """Return the rows of a file that have changed since it was signed.

    Raises:
        DataError: A file cannot be read.
        DataSignatureError: The signature is malformed or not the signer's, or rows are missing.
    """
    current = list(leaves(path))
    changed = changed_rows(_read_seal(seal), [leaf.value for leaf in current], signer)
    return tuple(current[row].name for row in changed)


def check_signed(path: Path, signer: str) -> None:
    """Check that a file is unchanged since the signer signed it, before training on it.

    Args:
        path: The file; its signature is stored next to it.
        signer: The public key in hexadecimal.

    Raises:
        DataError: A file cannot be read.
        DataSignatureError: The file was changed, or the signature is not that of the signer.
    """
    changed = find_changed_rows(path, signature_path(path), public_key(signer))
    if changed:
        raise DataSignatureError(f"{path} has changed since it was sealed: {format_rows(changed)}")


def format_rows(changed: tuple[str, ...]) -> str:
    """Format rows for a message, abbreviating a long list."""
    more = len(changed) - NAMED_ROWS_MAX
    return ", ".join(changed[:NAMED_ROWS_MAX]) + (f" and {more} more" if more > 0 else "")


def signature_path(path: Path) -> Path:
    """The path of a file's signature."""
    return path.with_name(path.name + SIGNATURE_SUFFIX)


def public_key(text: str) -> PublicKey:
    """Read the public key of a signer.

    Raises:
        DataSignatureError: The text is not a public key.
    """
    try:
        return PublicKey(ALGORITHM, bytes.fromhex(text))
    except ValueError, SignatureError:
        raise DataSignatureError(
            "expected the 64 hexadecimal digits of a signer that tclearn data seal printed, found "
            f"{text[:64]!r}"
        ) from None


def _read_seal(path: Path) -> DetachedSignature:
    try:
        fields = json.loads(read_bytes(path))
        rows = tuple(Digest(bytes.fromhex(leaf)) for leaf in fields["leaves"])
        return DetachedSignature(rows, bytes.fromhex(fields["signature"]))
    except ValueError, KeyError, TypeError, RecursionError:
        raise DataSignatureError(f"{path} is not a tclearn seal") from None
