"""Caches a model's small results on a set, such as scores, for a whole run and its resumption.

A GPU may round differently the next time, while hospitals sign such results and must agree on them.
"""

from collections.abc import Callable, Hashable
from functools import partial
from typing import cast

from ..data import Samples
from ..kept_work import Entry, Form, current_store, name_samples
from ..models.model import ModelSpec, Weights
from ..models.weight_names import name_weights
from .outputs import name_set


class Settled[Result]:
    """The cache entry for one result of a model on a set.

    The result is looked up in the model's cache, and then among those stored for resuming the run.
    """

    def __init__(
        self,
        form: Form[Result],
        spec: ModelSpec,
        weights: Weights,
        samples: Samples,
        *question: str | int | None,
    ) -> None:
        """Look the result up; `question` names its kind and all other inputs that it depends on."""
        model = name_weights(weights)
        self._scores = spec.cache.scores
        # A result from before the run began to keep its work would be missing at a resumption.
        store = cast("Hashable", current_store())
        self._key = question, model, name_set(spec, samples), store
        self._open = partial(Entry, form, lambda: [*question, model, name_samples(samples)])
        self._entry = None if self._key in self._scores else self._open()

    @property
    def is_kept(self) -> bool:
        """Whether the result is already cached or stored."""
        return self._entry is None or self._entry.is_kept

    def recall_or(self, compute: Callable[[], Result]) -> Result:
        """Return the cached result; if there is none, compute and store it."""
        result: Result = self._scores.get_or_compute(
            self._key, lambda: (self._entry or self._open()).recall_or(compute)
        )
        return result
