"""The owner's side of a vault: everything that needs the secret key."""

import json
import math
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from nacl.exceptions import CryptoError
from nacl.secret import Aead

from tclearn.config.schema.units import PPM
from tclearn.crypto.digest import digest
from tclearn.crypto.homomorphic.ckks import CkksKey
from tclearn.ledger.storage.durability import replace_file, write_private
from tclearn.osutil.files import check_new, write_new

from .errors import VaultError
from .files import VISITS_MAX, PublicKeyFile, ResultFile, SecretKeyFile, VisitFile, read, to_bytes
from .scoring import PARAMETERS, Term, encrypt_values
from .store import PUBLIC_KEY, Vault

_PADDING_BYTES: Final = 2**14
"""Cells are padded to a multiple of this, so that their length does not show their values."""


@dataclass(frozen=True, slots=True)
class Visit:
    """The measurements of one visit."""

    cells: Mapping[str, str]
    """The text of each cell, by column; a missing value is an empty string."""
    terms: Mapping[Term, float]
    """The measurements as numeric inputs of a model."""


def own_public_key(key_path: Path) -> Path:
    """The owner's copy of the public key: the cloud could replace the one in the vault."""
    return key_path.with_name(f"{key_path.name}.pub")


def create_vault(folder: Path, key_path: Path) -> Vault:
    """Create an empty vault, its secret key, and the owner's copy of its public key."""
    if key_path.resolve().is_relative_to(folder.resolve()):
        raise VaultError(f"{key_path} would be handed over with the vault; give another --key")
    check_new(key_path, "--key")
    check_new(own_public_key(key_path), "--key")
    if (folder / PUBLIC_KEY).exists() or any(folder.glob("*.visit")):
        raise VaultError(f"{folder} already holds a vault; give another folder")
    key = CkksKey(PARAMETERS)
    public = PublicKeyFile(key.public_key(), key.evaluation_keys().relinearisation)
    for parent in (folder, key_path.parent):
        parent.mkdir(parents=True, exist_ok=True)
    # The key comes first: after a crash there must be no vault without one.
    write_private(key_path, to_bytes(SecretKeyFile(public.owner, key.secret())), durable=True)
    replace_file(own_public_key(key_path), to_bytes(public))
    write_new({folder / PUBLIC_KEY: to_bytes(public)}, "VAULT")
    return Vault(folder)


class VaultOwner:
    """The holder of a secret key."""

    def __init__(self, key_path: Path) -> None:
        if not key_path.exists():
            raise VaultError(
                f"{key_path}: no such key; use a backup of it, since nothing else opens the vault"
            )
        self._path = key_path
        self._file = read(SecretKeyFile, key_path)
        self._key = CkksKey(PARAMETERS, self._file.secret)
        self._box = Aead(digest("tclearn/vault-cells/v1", [self._file.secret]))

    def add(self, vault: Vault, visit: Visit) -> Path:
        """Encrypt a visit into the vault, and return its file."""
        self._check(vault.public_key.owner, str(vault.folder))
        number = vault.visit_count() + 1
        if number > VISITS_MAX:
            raise VaultError(f"{vault.folder} is full with {VISITS_MAX} visits; start a new vault")
        cells = json.dumps(dict(visit.cells)).encode()
        cells += b" " * (-len(cells) % _PADDING_BYTES)
        file = VisitFile(
            owner=self._file.owner,
            number=number,
            terms=encrypt_values(visit.terms, number - 1, self._key),
            cells=bytes(self._box.encrypt(cells, b"%d" % number)),
        )
        write_new({vault.path_of(number): to_bytes(file)}, "VAULT")
        return vault.path_of(number)

    def records(self, vault: Vault) -> list[dict[str, str]]:
        """Return the exact cells of all visits."""
        self._check(vault.public_key.owner, str(vault.folder))
        return [
            self._open_cells(visit.cells, visit.number, str(vault.path_of(visit.number)))
            for visit in vault.visits()
        ]

    def explain_misread(self, result: ResultFile) -> dict[int, str]:
        """Return, by visit number, why its encrypted score differs from the plaintext model's.

        Visits whose score is correct are left out.
        """
        self._check(result.owner, "this result")
        reasons = {}
        for number, sealed in enumerate(result.cells, 1):
            stored = self._open_cells(sealed, number, "this result")
            cells = [(column, stored.get(column.name, "")) for column in result.columns]
            if names := [column.name for column, cell in cells if column.is_missing_code(cell)]:
                reasons[number] = (
                    f"the model reads its number in {', '.join(names)} as a missing value. "
                    "Add the visit again with --model."
                )
            elif names := [column.name for column, cell in cells if column.is_clipped(cell)]:
                reasons[number] = (
                    f"its number in {', '.join(names)} is far from those of the training patients. "
                    "The model would limit it, which is impossible under encryption."
                )
        return reasons

    def _open_cells(self, sealed: bytes, number: int, where: str) -> dict[str, str]:
        try:
            cells: dict[str, str] = json.loads(self._box.decrypt(sealed, b"%d" % number))
        except CryptoError, ValueError:  # PyNaCl raises the latter for a short message
            raise VaultError(f"{where} was altered") from None
        return cells

    def log_odds(self, result: ResultFile) -> list[float]:
        """Return the exact scores. They leak the key (Li and Micciancio 2021): share `percents`."""
        self._check(result.owner, "this result")
        return [float(score) for score in self._key.decrypt(result.scores)[: len(result.absent)]]

    def percents(self, result: ResultFile) -> list[int]:
        """Return the probability of the positive class at each visit, in whole percent."""
        return [round(50 + 50 * math.tanh(score / 2)) for score in self.log_odds(result)]

    def classify(self, result: ResultFile) -> list[bool]:
        """Return whether each visit is above the model's cut-off, or else above one half."""
        return [score * PPM > (result.cut_off_ppm or 0) for score in self.log_odds(result)]

    def pseudonym(self, study: str) -> str:
        """Return a name that cannot be linked to the vault or to other studies without the key."""
        return "p" + digest("tclearn/vault-pseudonym/v1", [self._file.secret, study]).hex()[:16]

    def _check(self, owner: bytes, what: str) -> None:
        if owner != self._file.owner:
            raise VaultError(f"{self._path} is the key of another vault and does not open {what}")
