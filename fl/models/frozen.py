"""The digest of the tensors that a model needs besides its weights, such as pretrained layers."""

from collections.abc import Mapping

import torch

from tclearn.crypto.digest import Digest, digest, sha256
from tclearn.crypto.encoding import Value

from .model import ModelSpec
from .plain_calls import list_tensors


def frozen_digest(spec: ModelSpec) -> Digest | None:
    """Return the digest of the frozen parameters and constant buffers; None if there are none."""
    if spec.net is None:
        return None
    net = spec.net
    # The module for scoring has been through eval(), which may change frozen tensors.
    tensors = list_tensors(net.template.original if net.follows_pytorch else net.module)
    weights = dict(net.shapes)
    return digest_frozen_tensors({name: tensors[name] for name in tensors.keys() - weights.keys()})


def digest_frozen_tensors(tensors: Mapping[str, torch.Tensor]) -> Digest | None:
    """Return what `frozen_digest` gives for a model with these frozen tensors."""
    rows = [_describe(name, tensors[name]) for name in sorted(tensors)]
    return digest("tclearn/frozen/v1", rows) if rows else None


def _describe(name: str, tensor: torch.Tensor) -> Value:
    raw = tensor.detach().to_dense().cpu().flatten().contiguous().view(torch.uint8)
    dtype = str(tensor.dtype).removeprefix("torch.")
    return [name, dtype, [*tensor.shape], sha256(raw.numpy().tobytes())]
