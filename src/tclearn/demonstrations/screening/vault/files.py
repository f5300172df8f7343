"""The files of a vault: a line with kind and format, the encoded fields, and their SHA-256.

The line is ``tclearn vault KIND 1``. The fields have the ledger's encoding, and the hash covers
both the line and the fields.
"""

import hashlib
import math
import re
from dataclasses import asdict, dataclass, field
from functools import cached_property
from pathlib import Path
from typing import Annotated, ClassVar, Final

from pydantic import Field, TypeAdapter, ValidationError

from tclearn.config.schema.units import PPM
from tclearn.crypto.digest import digest
from tclearn.crypto.encoding import decode, encode
from tclearn.crypto.errors import EncodingError
from tclearn.osutil.files import read_input

from .errors import VaultError
from .scoring import Ciphertexts, ModelColumn

FORMAT: Final = 1
VISITS_MAX: Final = 1000
"""Visits of one person: fewer than the slots of a ciphertext."""

_HEADER: Final = re.compile(rb"tclearn vault ([a-z ]{1,20}) (\d{1,9})\n")
_HEADERLESS_VISIT: Final = b"\x83\x58\x20"
"""How the temporary visits of tclearn 0.1.0 begin."""
_CHECKSUM_BYTES: Final = 32


@dataclass(frozen=True, slots=True)
class SecretKeyFile:
    """The only file that opens a vault."""

    KIND: ClassVar = "secret key"
    owner: bytes
    secret: bytes = field(repr=False)


@dataclass(
    frozen=True,
)
class PublicKeyFile:
    """A vault's public keys, for a researcher to encrypt and a cloud to multiply ciphertexts."""

    KIND: ClassVar = "public key"
    encryption: bytes
    relinearisation: bytes

    @cached_property
    def owner(self) -> bytes:
        """The digest by which all other files name their vault."""
        return digest("tclearn/vault-owner/v1", [self.encryption])


@dataclass(frozen=True, slots=True)
class VisitFile:
    """One visit."""

    KIND: ClassVar = "visit"
    owner: bytes
    number: int
    """The number of the visit, counted from 1."""
    terms: Ciphertexts
    cells: bytes
    """The exact cells, under a symmetric key of the owner: CKKS returns only approximations."""


@dataclass(frozen=True, slots=True)
class ModelFile:
    """A logistic model, encrypted for one vault."""

    KIND: ClassVar = "model"
    owner: bytes
    positive: str
    """The class whose probability the model estimates."""
    weights: Annotated[Ciphertexts, Field(min_length=1)]
    columns: tuple[ModelColumn, ...] = ()
    """How the model's training data were read; empty in files of release 0.2.0."""
    cut_off_ppm: int | None = None
    """The log odds above which a visit is positive, in millionths; None if its run stored none."""


@dataclass(frozen=True, slots=True)
class ResultFile:
    """The encrypted scores of all visits."""

    KIND: ClassVar = "result"
    owner: bytes
    positive: str
    absent: Annotated[tuple[tuple[str, ...], ...], Field(max_length=VISITS_MAX)]
    """For each visit, the model's columns that it does not have."""
    scores: bytes
    columns: tuple[ModelColumn, ...] = ()
    """The model's numeric columns that have bounds, or codes for a missing value."""
    cells: tuple[bytes, ...] = ()
    """The encrypted cells of each `VisitFile`, if `columns` is not empty: only the owner can check
    them against these columns."""
    cut_off_ppm: int | None = None
    """The cut-off of the `ModelFile`."""

    @property
    def cut_off(self) -> float | None:
        """The cut-off as a probability."""
        if self.cut_off_ppm is None:
            return None
        return (1 + math.tanh(self.cut_off_ppm / PPM / 2)) / 2


VaultFile = SecretKeyFile | PublicKeyFile | VisitFile | ModelFile | ResultFile


def fingerprint(owner: bytes) -> str:
    """The first 128 bits of a vault's `PublicKeyFile.owner`, in groups that can be read aloud."""
    return owner[:16].hex(" ", 2)


def to_bytes(file: VaultFile) -> bytes:
    """Return the content of a file."""
    fields = asdict(file)
    for name in fields.keys() & {"terms", "weights"}:
        fields[name] = [[list(term), ciphertext] for term, ciphertext in fields[name]]
    content = f"tclearn vault {file.KIND} {FORMAT}\n".encode() + encode(fields)
    return content + hashlib.sha256(content).digest()


def read[File: VaultFile](kind: type[File], path: Path) -> File:
    """Read a file of one kind.

    Raises:
        StoreError: The file cannot be read.
        VaultError: The file is of another kind or format, or damaged.
    """
    data = read_input(path)
    content, checksum = data[:-_CHECKSUM_BYTES], data[-_CHECKSUM_BYTES:]
    if data.startswith(_HEADERLESS_VISIT):
        raise VaultError(
            f"{path} is in the older format of tclearn 0.1.0, which fits only one model's scaling; "
            "add the measurements to a new vault"
        )
    header = _HEADER.match(data)
    if header is None:
        raise VaultError(f"{path} is not the {kind.KIND} of a vault, or is cut short")
    if int(header[2]) != FORMAT:
        raise VaultError(
            f"{path} has vault format {int(header[2])}, and this tclearn reads {FORMAT}; "
            "use the version that wrote it"
        )
    if header[1].decode() != kind.KIND:
        raise VaultError(f"{path}: expected a {kind.KIND}, found a {header[1].decode()}")
    if hashlib.sha256(content).digest() != checksum:
        raise VaultError(f"{path} is cut short or damaged; restore it from a copy")
    try:
        return TypeAdapter(kind).validate_python(decode(content[header.end() :]))
    except EncodingError, ValidationError:
        raise VaultError(f"{path} is a malformed {kind.KIND}") from None
