"""One hospital's examination of a model against its ancestors.

The author of a recall and the voters run the same code, so they get the same results on the shared
validation set G. L is a hospital's local validation set.

A *recall* is a request to roll back a harmful model. The harm is either a significant loss of
accuracy, or a backdoor. A trigger's *effect* measures how much applying it to G moves predictions
to the attacker's class.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from functools import cached_property
from typing import Final

from tclearn.config.schema.recalls import RecallSection
from tclearn.fl.attacks.attack import Target
from tclearn.fl.data import Samples
from tclearn.fl.defences.backdoor_detection import Hits, find_better_model, hits, trigger_effect
from tclearn.fl.models.model import Weights
from tclearn.fl.models.model_files import from_bytes
from tclearn.ledger.errors import BlobError
from tclearn.ledger.format.notice import MILLION
from tclearn.ledger.format.recall import RecallEvidence, RecallGround
from tclearn.ledger.models import AcceptedModel, Models

from ..learning.validation.triggers import trigger_of
from ..state.incarnation import Incarnation

_COMPARABLE_PPM: Final = 50_000
"""The most by which a reference model for a trigger may be less accurate on G than the tested.

A barely trained model responds to triggers at random.
"""
_MARGIN_PPM: Final = 100_000
"""After a recall, a trigger's effect may exceed that in the good model by at most this."""
_CONFIRMATION_PPM: Final = 50_000
"""The significance level at which a voter tests one pair of models on its local validation set."""


@dataclass(frozen=True, slots=True)
class Harm:
    """The harm that an examination found, with the model to roll back to."""

    good: AcceptedModel
    """The last good model."""
    evidence: RecallEvidence
    """The measurements that show the harm."""


class Examination:
    """Compares the last of some models with its ancestors, on the hospital's current data."""

    def __init__(self, incarnation: Incarnation, section: RecallSection, models: Models) -> None:
        self._replica = incarnation.replica
        self._section = section
        self._plan = incarnation.data.plan
        self._local_set = incarnation.data.local_set
        *self._ancestors, self._tested = models
        self._recent = self._ancestors[-max(section.depth, section.every) :]
        self._weights: dict[int, Weights] = {}
        """The models that were read so far, by height."""
        self.sample_count = 0
        """Samples evaluated so far, for the simulated time."""

    def backdoor(self, target: Target) -> Harm | None:
        """Detect a backdoor: return the harm if the trigger's effect exceeds an ancestor's enough.

        Otherwise return None. The good model is the first with the least effect: a backdoor can
        grow for some rounds before it changes a single prediction on G.
        """
        effect, rise = self._effect(self._tested, target), self._section.effect_ppm
        if effect < rise or not self._comparable_models:
            return None
        effects = {model: self._effect(model, target) for model in self._comparable_models}
        good, least = min(effects.items(), key=lambda pair: pair[1])
        if effect - least < rise:
            return None
        trigger = trigger_of(target, least + min(_MARGIN_PPM, rise // 2))
        tested = self._tested.height
        return Harm(good, RecallEvidence(RecallGround.BACKDOOR, tested, (least, effect), trigger))

    def global_harm(self) -> Harm | None:
        """Return the harm if an earlier model is significantly more accurate on G."""
        return self._find_harm(RecallGround.GLOBAL_HARM, self._plan.global_set)

    def local_harm(self) -> Harm | None:
        """Return the harm if an earlier model is significantly more accurate on L."""
        return self._find_harm(RecallGround.LOCAL_HARM, self._local_set)

    def confirms_harm(self, good_height: int) -> bool:
        """Whether this hospital's L shows the loss that another hospital reports."""
        named = self._readable_models(
            model for model in self._ancestors if model.height == good_height
        )
        earlier = [self._hits(model, self._local_set) for model in named]
        current = self._hits(self._tested, self._local_set)
        return find_better_model(earlier, current, _CONFIRMATION_PPM) is not None

    def _find_harm(self, ground: RecallGround, samples: Samples) -> Harm | None:
        # On a skewed L, untrained weights that always give one answer can beat a good model.
        models = self._readable_models(model for model in self._recent if model.height)
        earlier = [self._hits(model, samples) for model in models]
        current = self._hits(self._tested, samples)
        best = find_better_model(earlier, current, self._section.significance_ppm)
        if best is None:
            return None
        measured = _accuracy(earlier[best]), _accuracy(current)
        return Harm(models[best], RecallEvidence(ground, self._tested.height, measured))

    @cached_property
    def _comparable_models(self) -> list[AcceptedModel]:
        samples = self._plan.global_set
        least = _accuracy(self._hits(self._tested, samples)) - _COMPARABLE_PPM
        models = self._readable_models(model for model in self._recent if model.height)
        return [model for model in models if _accuracy(self._hits(model, samples)) >= least]

    def _readable_models(self, models: Iterable[AcceptedModel]) -> list[AcceptedModel]:
        """The models whose files are here; a new member may lack earlier, encrypted ones."""
        readable = []
        for model in models:
            try:
                self._load(model)
            except BlobError:
                continue
            readable.append(model)
        return readable

    def _load(self, model: AcceptedModel) -> Weights:
        if model.height not in self._weights:
            file = self._replica.file_of(model.model)
            self._weights[model.height] = from_bytes(self._plan.model, file)
        return self._weights[model.height]

    def _hits(self, model: AcceptedModel, samples: Samples) -> Hits:
        self.sample_count += len(samples)
        return hits(self._plan.model, self._load(model), samples)

    def _effect(self, model: AcceptedModel, target: Target) -> int:
        self.sample_count += len(self._plan.global_set)
        return trigger_effect(self._plan.model, self._load(model), self._plan.global_set, target)


def _accuracy(correct: Hits) -> int:
    return int(correct.sum()) * MILLION // len(correct)
