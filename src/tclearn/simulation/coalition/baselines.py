"""The baselines of a run, which are trained after its last block."""

from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from typing import TYPE_CHECKING, Final

from tclearn.config.load import iter_files
from tclearn.config.plugin_refs import is_plugin
from tclearn.config.scenario import Scenario
from tclearn.crypto.digest import Digest, digest

if TYPE_CHECKING:
    from tclearn.fl.baselines import BaselineModels
    from tclearn.fl.validate import Score

    from .bootstrap import Coalition

Progress = Callable[[int, int], None]
"""Receives the number of trained baselines, and their total."""

_PROGRESS: Final[ContextVar[Progress]] = ContextVar("progress", default=lambda _done, _total: None)

_CACHE: Final[dict[Digest, Mapping[str, int]]] = {}
_CACHE_SIZE_MAX: Final = 1000

_LEARNING_SECTIONS: Final = ("task", "model", "training")


@contextmanager
def watching_baselines(progress: Progress) -> Iterator[None]:
    """Report the progress of all baselines that are trained in this context."""
    token = _PROGRESS.set(progress)
    try:
        yield
    finally:
        _PROGRESS.reset(token)


def measure_baselines(
    scenario: Scenario, coalition: "Coalition", score: "Score"
) -> tuple[Mapping[str, int], "BaselineModels | None"]:
    """Return the scores on T without a coalition, and the models if they were trained for this.

    The scores are cached for the replications of a study. With a user's code they are not: it may
    read any file.
    """
    from tclearn.fl.baselines import mean_scores

    if scenario.training.baselines == "none":
        return {}, {}
    files = iter_files(scenario)
    has_code = any(path[0] in _LEARNING_SECTIONS and is_plugin(file.name) for path, file in files)
    key = None if has_code else _digest_inputs(scenario, coalition, score)
    if key is not None and key in _CACHE:
        return _CACHE[key], None
    models = train_run_baselines(scenario, coalition, score)
    scores = mean_scores(coalition.plan.model, models, coalition.cohort.test_set, score)
    if key is not None:
        if len(_CACHE) >= _CACHE_SIZE_MAX:
            _CACHE.clear()
        _CACHE[key] = scores
    return scores, models


def train_run_baselines(
    scenario: Scenario, coalition: "Coalition", score: "Score"
) -> "BaselineModels":
    """Train for as many rounds as a hospital does in the coalition."""
    from tclearn.fl.baselines import train_baselines
    from tclearn.fl.model import from_bytes

    plan, count = coalition.plan, len(scenario.hospitals)
    authors = scenario.training.sample_size(count) if scenario.training.scheme == "fedavg" else 1
    turns = -(-scenario.rounds * authors // count)
    start = from_bytes(plan.model, coalition.first_model.file)
    return train_baselines(
        plan.model, start, coalition.cohort, plan.training, turns, score, _PROGRESS.get()
    )


def _digest_inputs(scenario: Scenario, coalition: "Coalition", score: "Score") -> Digest:
    """The digest of the settings, the first model and the content of the data."""
    from tclearn.fl.data import samples_digest

    cohort = coalition.cohort
    sets = cohort.global_set, cohort.test_set, *(share.train for share in cohort.shares)
    settings = scenario.model_dump_json(include={*_LEARNING_SECTIONS, "rounds"})
    first_model = coalition.first_model.claim.file_digest
    return digest(
        "tclearn/baselines/v1", [settings, score, first_model, *map(samples_digest, sets)]
    )
