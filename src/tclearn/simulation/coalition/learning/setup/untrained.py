"""The untrained model that a genesis names."""

from dataclasses import dataclass, field
from functools import cached_property

from tclearn.crypto.digest import sha256
from tclearn.crypto.tensors import tensor_digest
from tclearn.fl.data import Samples
from tclearn.fl.evaluation.scoring import Score
from tclearn.fl.models.model import ModelSpec
from tclearn.fl.models.model_files import from_bytes
from tclearn.fl.validation.candidate import ModelClaim
from tclearn.ledger.format.model import ModelFile

from ..scorable import score_global_set


@dataclass(frozen=True, eq=False)
class UntrainedModel:
    """The initial model, scored lazily so that the run's workers and caches can be used."""

    file: bytes = field(repr=False)
    spec: ModelSpec
    global_set: Samples
    """The shared validation set G of round 1."""
    score: Score

    @cached_property
    def name(self) -> ModelFile:
        """The ledger's reference to the file."""
        return ModelFile(sha256(self.file), tensor_digest(self.file), len(self.file))

    @cached_property
    def claim(self) -> ModelClaim:
        """The model's digests and its score on G; raises like `measure`."""
        return ModelClaim(self.name.file, self.name.tensors, self.measure())

    def measure(self) -> int:
        """Return the score on G, in millionths.

        Raises:
            DataError: G has no score.
        """
        weights = from_bytes(self.spec, self.file)
        return score_global_set(self.spec, weights, self.global_set, self.score, round_number=1)
