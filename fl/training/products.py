"""Products of stacked matrices, in which each slice has the bits that it would have alone."""

from collections.abc import Callable

import torch

from tclearn import system


def by_slices(product: Callable[..., torch.Tensor], *stacks: torch.Tensor) -> torch.Tensor:
    """Apply `torch.bmm` or `torch.baddbmm` to stacks of one length; at once if that is exact."""
    if system.STACKS_ROUND_ALIKE:
        return product(*stacks)
    slices = zip(*(each.unsqueeze(1) for each in stacks), strict=True)
    return torch.cat([product(*factors) for factors in slices])
