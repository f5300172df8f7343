"""Exported models with a signed provenance card, which is verified when they are read.

The recorded model is never changed, because training continues from it. A member's copy differs
from it by that member's fingerprint.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from safetensors.torch import load as load_tensors

from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.errors import TensorFileError
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.tensors import read_tensors, tensor_digest
from tclearn.fl.models.batch_norm import as_state, is_log_variance
from tclearn.fl.models.frozen import digest_frozen_tensors
from tclearn.fl.models.model_files import without_extras
from tclearn.ledger.audit.target import BLOBS_FOLDER
from tclearn.ledger.errors import BlobError, StoreError
from tclearn.ledger.evidence.reading import read_trusted_chain, read_trusted_state
from tclearn.ledger.state import ChainState
from tclearn.ledger.storage.blobs import BLOB_SIZE_MAX, BlobStore
from tclearn.ledger.storage.durability import read_regular
from tclearn.simulation.runs.reading.models import RecordedModel

from .errors import CardError, ExportError
from .signers import Signer, is_key_lost, list_keys
from .statements import STATEMENT_SIZE_MAX, sign_statement, verify_statement

CARD_KIND: Final = "urn:tclearn:model-card:v1"
CARD_SUFFIX: Final = ".card.json"
"""The suffix of the card, which is stored next to its model."""
_VARIANCE_ROUNDING: Final = 1e-6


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
    doubt: str | None = None
    """Why the file could not be compared with its block, and how to check it; None if it was."""


def sign_model_card(
    files: Mapping[str, bytes],
    source: RecordedModel,
    member: NodeId | None,
    signer: Signer,
    preprocessing: Mapping[str, Any] | None,
    cut_off: Mapping[str, Any] | None,
    *,
    is_exact: bool = True,
) -> bytes:
    """Return the card of an exported model, signed with a member's voting key.

    Args:
        files: The exported files by name: the weights first, then the same model in other formats.
        member: The recipient of the copy; None for the recorded model itself.
        preprocessing: The `description` of the run's `ModelInputs`; None if unknown.
        cut_off: The result of `serving.find_cut_off`.
        is_exact: False if a watermark or a custom module has changed the recorded tensors.
    """
    weights = next(iter(files.values()))
    predicate = {
        "chain": source.chain.chain_id.hex(),
        "height": source.height,
        "recorded": source.chain.model.tensors.hex(),
        "tensors": tensor_digest(weights).hex(),
        "exact": is_exact,
        "member": member,
        "preprocessing": preprocessing,
        "cut_off": cut_off,
    }
    digests = {name: sha256(file).hex() for name, file in files.items()}
    return sign_statement(CARD_KIND, digests, predicate, signer.node, signer.key)


def read_model_file(path: Path) -> bytes:
    """The bytes of a model's file; an `ExportError` if it cannot be read."""
    try:
        return read_regular(path, BLOB_SIZE_MAX)
    except OSError as error:
        raise ExportError(f"cannot read {path}: {error.strerror}") from None


def verify_card(path: Path, ledger: Path) -> Card:
    """Return the card of a model, if a member signed it for this file, and its block agrees.

    Args:
        path: The model; its card is stored next to it.
        ledger: A trusted replica, or its first segment.

    Raises:
        CardError: The card is forged, has a lost key, or belongs to another file, chain or model.
        ExportError: A file cannot be read.
        StoreError: The ledger cannot be read.
    """
    chain = read_trusted_chain(ledger)
    card, file = card_path(path), read_model_file(path)
    if path.suffix == ".onnx" and not card.exists():  # one card covers both files of an export
        card = card_path(path.with_suffix(".safetensors"))
    try:
        data = read_regular(card, STATEMENT_SIZE_MAX)
    except OSError as error:
        raise ExportError(
            f"cannot read {card}, the card of the model: {error.strerror}; tclearn export-model "
            "writes both"
        ) from None
    keys = list_keys(chain)
    try:
        statement = verify_statement(data, CARD_KIND, keys)
    except ExportError as error:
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
    if type(height) is not int or height < 0 or not isinstance(member, str | None):
        raise CardError(f"{card} does not identify its model")
    return Card(
        signer=signer,
        height=height,
        member=member,
        is_withdrawn=_is_withdrawn(height, predicate.get("recorded"), chain),
        has_retired_key=statement.key != keys[signer][0],
        doubt=_compare_with_block(path, file, predicate, ledger, chain),
    )


def _compare_with_block(
    path: Path, file: bytes, predicate: Mapping[str, Any], ledger: Path, chain: ChainState
) -> str | None:
    """Compare an exported model with the block that its card names.

    Return None if they match, or else why they could not be compared. Raise a `CardError` if the
    block contradicts the card.
    """
    height = predicate["height"]
    state = read_trusted_state(ledger, chain, height)
    if state is None:
        return (
            f"the given ledger ends at height {chain.height}; to check the claim, give --genesis "
            "the folder of a whole replica"
        )
    recorded = state.model
    contradiction = f"{path} is not a model that the ledger accepted at height {height}"
    if state.models[-1].height != height or predicate.get("recorded") != recorded.tensors.hex():
        raise CardError(contradiction)
    try:
        if tensor_digest(file) == recorded.tensors:
            return None
    except TensorFileError:
        return (
            "only a .safetensors file can be compared with a block; to check the claim, check that "
            "file of the export, and compare the predictions of both"
        )

    # The digest in a block also covers the state of a server optimiser or of a rule.
    replica = ledger.resolve() if ledger.is_dir() else ledger.resolve().parent
    try:
        weights = without_extras(BlobStore(replica.parent.parent / BLOBS_FOLDER).get(recorded.file))
    except BlobError, StoreError:
        weights = None
    if weights is not None and _is_completion(file, weights, state.genesis.frozen):
        return None
    # Cards of releases up to 0.14.0 do not say whether their model has an owner's watermark.
    if predicate.get("member") is not None or predicate.get("exact") is not True:
        return (
            "its tensors are not the block's, as in a watermarked copy or the state of a custom "
            "module; to check the claim, ask for the recorded model (tclearn export-model RUN "
            f"--height {height}), check that, and compare the predictions of both"
        )
    if weights is None and len(file) < recorded.size_bytes:
        return (
            "the block's model holds more than weights, and its file is not here; to check the "
            f"claim, give --genesis a replica in a run or shared copy with readable {BLOBS_FOLDER}/"
        )
    raise CardError(contradiction)


def _is_completion(file: bytes, weights: bytes, frozen: Digest | None) -> bool:
    """Whether `file` holds exactly `weights`, plus at most the frozen tensors in the genesis."""
    tensors = {entry.name: entry for entry in read_tensors(file)}
    others = [entry.name for entry in read_tensors(weights) if tensors.pop(entry.name, 0) != entry]
    if not all(map(is_log_variance, others)):
        return False
    if not tensors:
        return not others

    # A module holds variances where the ledger has their logarithms; exp() rounds by processor.
    loaded, recorded = load_tensors(file), load_tensors(weights)
    rest = {name: loaded[name] for name in tensors}
    variances = as_state({name: recorded[name] for name in others}, frozenset(others))
    for name, variance in variances.items():
        held = rest.get(name)
        if held is None or (held.shape, held.dtype) != (variance.shape, variance.dtype):
            return False
        if not held.allclose(variance, rtol=_VARIANCE_ROUNDING, atol=0):
            return False
        rest[name] = held.new_ones(held.shape)  # the genesis commits to a new layer's variance
    return not loaded.keys() & others and digest_frozen_tensors(rest) == frozen


def _is_withdrawn(height: int, tensors: object, chain: ChainState) -> bool:
    """Whether the chain has rolled this model back; False if it is too old to be tracked."""
    is_remembered = chain.models[0].height <= height <= chain.height
    return is_remembered and all(
        recorded.model.tensors.hex() != tensors for recorded in chain.models
    )


def card_path(model: Path) -> Path:
    """The path of a model's card."""
    return model.with_name(model.name + CARD_SUFFIX)
