"""Exported models with a signed provenance card, which is verified when they are read.

The recorded model is never changed, because training continues from it. A member's copy differs
from it by that member's fingerprint (`fl.watermarking.fingerprint`).
"""

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from tclearn.crypto.digest import sha256
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.tensors import tensor_digest
from tclearn.fl.errors import WeightsError
from tclearn.fl.models.model import ModelSpec, Weights, read_model_spec, to_bytes
from tclearn.fl.watermarking.weight_import import import_weights
from tclearn.ledger.state import ChainState
from tclearn.ledger.storage.blobs import BLOB_SIZE_MAX
from tclearn.ledger.storage.durability import read_regular
from tclearn.simulation.runs.reading.models import RecordedModel

from .errors import CardError, MarkError
from .signers import Signer, is_key_lost, list_keys
from .statements import STATEMENT_SIZE_MAX, sign_statement, verify_statement

CARD_KIND: Final = "urn:tclearn:model-card:v1"
CARD_SUFFIX: Final = ".card.json"
"""The suffix of the card, which is stored next to its model."""


@dataclass(frozen=True, slots=True)
class SuspectModel:
    """A model read from a file of unknown origin, such as a leaked copy."""

    spec: ModelSpec
    weights: Weights
    """The model's parameters."""


@dataclass(frozen=True, slots=True)
class Card:
    """The content of a model card."""

    signer: NodeId
    """The member that exported the model."""
    height: int
    """The height at which the model was accepted."""
    member: str | None
    """The recipient of the copy; None if it has no fingerprint."""
    is_withdrawn: bool = False
    """Whether the chain shows that a rollback or a recall has withdrawn the model."""
    has_retired_key: bool = False
    """Whether the signer has since rotated the key that signed it."""


def sign_model_card(
    files: Mapping[str, bytes],
    source: RecordedModel,
    member: NodeId | None,
    signer: Signer,
    preprocessing: Mapping[str, Any] | None,
    cut_off: Mapping[str, Any] | None,
) -> bytes:
    """Return the card of an exported model, signed with a member's voting key.

    Args:
        files: The exported files by name: the weights first, then the same model in other formats.
        member: The recipient of the copy; None for the recorded model itself.
        preprocessing: The `description` of the run's `ModelInputs`; None if unknown.
        cut_off: The result of `serving.find_cut_off`.
    """
    weights = next(iter(files.values()))
    predicate = {
        "chain": source.chain.chain_id.hex(),
        "height": source.height,
        "recorded": source.chain.model.tensors.hex(),
        "tensors": tensor_digest(weights).hex(),
        "member": member,
        "preprocessing": preprocessing,
        "cut_off": cut_off,
    }
    digests = {name: sha256(file).hex() for name, file in files.items()}
    return sign_statement(CARD_KIND, digests, predicate, signer.node, signer.key)


def load(path: Path) -> SuspectModel:
    """Read a model in any form that `weight_import` knows, without checking its origin.

    Raises:
        MarkError: The file cannot be read, or contains no model.
    """
    try:
        weights = import_weights(_read(path))
        return SuspectModel(read_model_spec(to_bytes(weights)), weights)
    except WeightsError as error:
        raise MarkError(f"{path} contains no model: {error}") from None


def _read(path: Path) -> bytes:
    try:
        return read_regular(path, BLOB_SIZE_MAX)
    except OSError as error:
        raise MarkError(f"cannot read {path}: {error.strerror}") from None


def verify_card(path: Path, chain: ChainState) -> Card:
    """Return the card of a model, if a member signed it and its digest matches the file.

    Args:
        path: The model; its card is stored next to it.
        chain: The newest known state of the chain that accepted the model.

    Raises:
        CardError: The card is forged, has a lost key, or belongs to another file or chain.
        MarkError: A file cannot be read.
    """
    card, file = card_path(path), _read(path)
    if path.suffix == ".onnx" and not card.exists():  # one card covers both files of an export
        card = card_path(path.with_suffix(".safetensors"))
    try:
        data = read_regular(card, STATEMENT_SIZE_MAX)
    except OSError as error:
        raise MarkError(
            f"cannot read {card}, the card of the model: {error.strerror}; tclearn export-model "
            "writes both"
        ) from None
    keys = list_keys(chain)
    try:
        statement = verify_statement(data, CARD_KIND, keys)
    except MarkError as error:
        raise CardError(f"{card}: {error}") from None
    signer, subject, predicate = statement.signer, statement.subject, statement.predicate
    # A card has no date, so a thief could have signed it after the key was replaced.
    if is_key_lost(chain, signer, statement.key):
        raise CardError(f"{card} is signed with a key that {signer} has lost; export again")
    if predicate.get("chain") != chain.chain_id.hex():
        raise CardError(f"{card} belongs to a model of another run")
    digest = sha256(file).hex()
    if digest not in subject.values():
        raise CardError(
            f"{path} was changed: expected SHA-256 {', '.join(subject.values())}, found {digest}"
        )
    height, member = predicate.get("height"), predicate.get("member")
    if type(height) is not int or not isinstance(member, str | None):
        raise CardError(f"{card} does not identify its model")
    return Card(
        signer=signer,
        height=height,
        member=member,
        is_withdrawn=_is_withdrawn(height, predicate.get("recorded"), chain),
        has_retired_key=statement.key != keys[signer][0],
    )


def _is_withdrawn(height: int, tensors: object, chain: ChainState) -> bool:
    """Whether the chain has rolled this model back; False if it is too old to be tracked."""
    is_remembered = chain.models[0].height <= height <= chain.height
    return is_remembered and all(
        recorded.model.tensors.hex() != tensors for recorded in chain.models
    )


def card_path(model: Path) -> Path:
    """The path of a model's card."""
    return model.with_name(model.name + CARD_SUFFIX)
