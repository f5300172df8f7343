"""The baselines of a run, which are trained after its last block."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from tclearn.config.plugin_refs import is_plugin
from tclearn.config.scenario import Scenario
from tclearn.crypto.digest import Digest, digest
from tclearn.loading.scenario import iter_files

if TYPE_CHECKING:
    from tclearn.fl.data import Cohort
    from tclearn.fl.validation.validate import Score

    from .bootstrap import Coalition
    from .held_out import HeldOutModel
    from .workers import Workers

ScoredBaselines = Mapping[str, Sequence["HeldOutModel"]]
"""The results on T of each baseline's models."""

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
    scenario: Scenario, coalition: "Coalition", score: "Score", workers: "Workers"
) -> tuple[Mapping[str, int], ScoredBaselines | None]:
    """Return the mean scores on T without a coalition, and each model's if they were trained now.

    The scores are cached for the replications of a study. With a user's code they are not: it may
    read any file.
    """
    if scenario.training.baselines == "none":
        return {}, {}
    files = iter_files(scenario)
    has_code = any(path[0] in _LEARNING_SECTIONS and is_plugin(file.name) for path, file in files)
    key = None if has_code else digest_baseline_inputs(scenario, coalition, score)
    if key is not None and key in _CACHE:
        return _CACHE[key], None
    models = score_run_baselines(scenario, coalition, workers)
    scores = {name: sum(each.score_ppm for each in own) // len(own) for name, own in models.items()}
    if key is not None:
        if len(_CACHE) >= _CACHE_SIZE_MAX:
            _CACHE.clear()
        _CACHE[key] = scores
    return scores, models


def score_run_baselines(
    scenario: Scenario, coalition: "Coalition", workers: "Workers"
) -> ScoredBaselines:
    """Train the baselines, and score each of their models on T."""
    from tclearn.fl.models.model import from_bytes
    from tclearn.fl.training.baselines import train_baselines

    from .held_out import score_held_out

    plan = coalition.plan
    turns = count_turns(scenario)
    start = from_bytes(plan.model, coalition.first_model.file)
    models = train_baselines(
        plan.model,
        start,
        select_baseline_data(coalition),
        plan.training,
        turns,
        _PROGRESS.get(),
        workers.starmap,
        has_workers=workers.engine is not None,
    )
    return {name: [score_held_out(coalition, each) for each in own] for name, own in models.items()}


def select_baseline_data(coalition: "Coalition") -> "Cohort":
    """The cohort, with its root set only if a guide has added those rows to the model."""
    import numpy as np

    cohort = coalition.cohort
    if coalition.plan.guide is not None or not len(cohort.root_set):
        return cohort
    return replace(cohort, root_set=cohort.root_set.take(np.arange(0)))


def count_authors(scenario: Scenario) -> int:
    """The number of hospitals that train in one round."""
    training = scenario.training
    return training.sample_size(len(scenario.hospitals)) if training.scheme == "fedavg" else 1


def count_turns(scenario: Scenario) -> int:
    """The number of rounds in which one hospital trains; every baseline trains as long."""
    return -(-scenario.rounds * count_authors(scenario) // len(scenario.hospitals))


def digest_baseline_inputs(scenario: Scenario, coalition: "Coalition", score: "Score") -> Digest:
    """The digest of the settings, the first model and the content of the data."""
    from tclearn.fl.data import samples_digest

    cohort = coalition.cohort
    sets = cohort.global_set, cohort.test_set, *(share.train for share in cohort.shares)
    if coalition.plan.guide is not None:
        sets = *sets, cohort.root_set
    settings = scenario.model_dump_json(include={*_LEARNING_SECTIONS, "rounds"})
    first_model = coalition.first_model.claim.file_digest
    return digest(
        "tclearn/baselines/v1", [settings, score, first_model, *map(samples_digest, sets)]
    )
