"""Signs data files (`tclearn data seal`), and checks these seals before a run trains.

A seal is a detached signature, stored next to its file. It covers a Merkle root over the rows, so
it also identifies the rows that were changed.
"""

import json
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final

import numpy as np

from tclearn.crypto.digest import Digest
from tclearn.crypto.encoding import Value, encode
from tclearn.crypto.errors import SignatureError
from tclearn.crypto.keys.envelope import sign_value, verify_value
from tclearn.crypto.keys.signature import Algorithm, PrivateKey, PublicKey
from tclearn.crypto.merkle import leaf_hash, merkle_root
from tclearn.fl.errors import DataSignatureError

from .arrays import read_arrays
from .files.contents import read_bytes
from .files.suffixes import ARRAYS_SUFFIX, suffix_of

SIGNATURE_SUFFIX: Final = ".seal.json"
"""The suffix of the signature, which is stored next to its file."""
NAMED_ROWS_MAX: Final = 5
"""The most changed rows that a message names."""
ALGORITHM: Final = Algorithm.ED25519
"""The algorithm of data signatures; a signature must fit into images."""

_DETACHED: Final = "tclearn/data-seal/v1"


@dataclass(frozen=True, slots=True)
class Leaf:
    """One row of a file."""

    name: str
    """The location, for messages."""
    value: Digest
    """The Merkle leaf hash of the row's bytes."""


@dataclass(frozen=True, slots=True)
class DetachedSignature:
    """A detached signature."""

    leaves: tuple[Digest, ...]
    """The leaf hash of each row, in order."""
    signature: bytes
    """The signature over their number and their Merkle root."""


def sign_rows(leaves: Sequence[Digest], key: PrivateKey) -> DetachedSignature:
    """Sign the rows of a data set, given by their leaf hashes."""
    return DetachedSignature(tuple(leaves), sign_value(key, _DETACHED, _fields(leaves)))


def changed_rows(
    seal: DetachedSignature, leaves: Sequence[Digest], signer: PublicKey
) -> tuple[int, ...]:
    """Return the indices of changed rows; additional rows count as changed.

    Raises:
        DataSignatureError: The signer did not make this signature, or rows are missing.
    """
    try:
        verify_value(signer, _DETACHED, _fields(seal.leaves), seal.signature)
    except SignatureError:
        raise DataSignatureError(f"the seal is not signed by the {signer}") from None
    if len(leaves) < len(seal.leaves):
        raise DataSignatureError(
            f"{len(seal.leaves)} rows were sealed, and there are {len(leaves)}"
        )
    return tuple(
        row
        for row, leaf in enumerate(leaves)
        if row >= len(seal.leaves) or leaf != seal.leaves[row]
    )


def _fields(leaves: Sequence[Digest]) -> list[Value]:
    return [len(leaves), merkle_root(leaves)]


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
