"""Chooses the training rows that remain after a withdrawal; the ledger has only their number."""

from dataclasses import dataclass

import numpy as np
from numpy.typing import NDArray

from tclearn.config.rng import stream
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.data import Samples
from tclearn.ledger.format.notice import MILLION
from tclearn.ledger.state import ChainState


def count_remaining(count: int, fraction_ppm: int) -> int:
    """The number of rows that a notice leaves; it withdraws at least one."""
    return max(0, count - max(1, count * fraction_ppm // MILLION))


@dataclass(frozen=True, slots=True)
class WithdrawalOrder:
    """The random order in which the training rows of one hospital are withdrawn."""

    seed: int
    """The scenario's seed."""
    node: NodeId
    """The hospital."""
    first: Samples
    """The training set before any withdrawal."""

    def list_remaining(self, count: int) -> NDArray[np.int64]:
        """Return the positions in `first` of the rows that remain when only `count` are left."""
        order = stream(self.seed, self.node, "consent").permutation(len(self.first))
        return np.sort(order[:count])

    def take_remaining(self, count: int) -> Samples:
        """The training set once only `count` rows remain."""
        return self.first.take(self.list_remaining(count))

    def restrict_to_consent(self, current: Samples, state: ChainState) -> Samples:
        """The training set after a chain's withdrawals; `current` itself if none of them is new."""
        count = state.consented.get(self.node, len(current))
        return self.take_remaining(count) if count < len(current) else current
