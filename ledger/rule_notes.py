"""Reads the extra tensors that aggregation rules store in a model file, without torch.

These *notes* are the weight that each update was given, and any state that a custom rule carries to
the next round. `fl.aggregation.chain` writes them. They are the leader's claim, which validators
and an audit at level L4 check by building the model again.
"""

import math
import struct
from collections.abc import Callable, Mapping, Sequence
from typing import Final, TypeAlias

from tclearn.crypto.digest import Digest
from tclearn.crypto.errors import TensorFileError
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.tensors import TensorEntry, read_tensors

from .errors import BlobError
from .format.candidate import ModelCandidate

UPDATE_WEIGHTS: Final = "~rule.weights"
"""The name of the float32[n] tensor with the weight of each aggregated update, sorted by author."""
OWN_STATE: Final = "~rule.own."
"""The prefix of the tensor names of a custom rule's state, which may hold single updates."""

UpdateWeights: TypeAlias = Mapping[NodeId, float]
"""The weight of each author's update in a step. Zero says that a rule has dropped it."""
WeightsOf: TypeAlias = Callable[[ModelCandidate], UpdateWeights]


def find_update_weights(
    read: Callable[[Digest], bytes], candidate: ModelCandidate
) -> UpdateWeights:
    """The weights of a candidate's updates; empty if its file has none, or cannot be `read`."""
    if not candidate.submitted:
        return {}  # no rule has combined its updates
    try:
        file = read(candidate.model.file)
    except BlobError:
        return {}
    return read_update_weights(file, [entry.author for entry in candidate.updates])


def read_update_weights(file: bytes, authors: Sequence[NodeId]) -> UpdateWeights:
    """The weights in a model file; empty unless it has a valid one for each of the authors."""
    for tensor in _read_leniently(file):
        if (tensor.name, tensor.dtype, *tensor.shape) == (UPDATE_WEIGHTS, "F32", len(authors)):
            weights = struct.unpack(f"<{len(authors)}f", tensor.raw)
            if all(0 <= weight < math.inf for weight in weights):
                return dict(zip(authors, weights, strict=True))
    return {}


def find_sole_author(weights: UpdateWeights) -> NodeId | None:
    """The only author with a nonzero aggregation weight, as under Krum; otherwise None."""
    authors = [author for author, weight in weights.items() if weight]
    return authors[0] if len(authors) == 1 else None


def has_own_state(file: bytes) -> bool:
    """Whether a file is a model that includes the state of a custom aggregation rule."""
    return any(tensor.name.startswith(OWN_STATE) for tensor in _read_leniently(file))


def _read_leniently(file: bytes) -> Sequence[TensorEntry]:
    try:
        return read_tensors(file)
    except TensorFileError:
        return ()  # validators and audits report a malformed file
