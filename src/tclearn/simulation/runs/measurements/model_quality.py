"""Warns if the final model is no better than simple alternatives, which no invariant checks.

T is the test set.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import Final

import numpy as np

from tclearn.fl.data import Samples
from tclearn.fl.evaluation.performance import Evaluation, Metric
from tclearn.fl.evaluation.sampling_error import jackknife, standard_error
from tclearn.fl.evaluation.scoring import Score, tally
from tclearn.fl.models.model_files import from_bytes
from tclearn.fl.tasks import CLASSIFICATION, Tallies, Task
from tclearn.formatting.humanize import percent
from tclearn.text import quote_cell

from ...coalition.bootstrap import Coalition
from ...coalition.evaluation import HeldOutScores
from ...coalition.held_out import quality_score
from ...coalition.learning.validation.first_model import score_constant

CLEAR_ERRORS: Final = 2
"""The number of standard errors that a difference must exceed to be a clear loss."""
CLEAR_LOSS_PPM: Final = 20_000
"""The smallest loss of score that can be clear, however many patients show it."""


@dataclass(frozen=True, slots=True)
class Comparison:
    """Compares models by one score on the same patients."""

    task: Task
    score: Score
    samples: Samples

    def mean_score(self, models: Sequence[Tallies]) -> int | None:
        """The mean score of some models, in millionths; None if none has a score."""
        scores = [self.task.score(self.score, tallies) for tallies in models]
        defined = [score for score in scores if score is not None]
        return sum(defined) // len(defined) if defined else None

    def is_clearly_worse(self, model: Tallies, rivals: Sequence[Tallies]) -> bool:
        """Whether a model scores clearly below the mean of `rivals`.

        The gap must exceed both `CLEAR_LOSS_PPM` and `CLEAR_ERRORS` jackknife standard errors.
        """
        own_ppm = self.mean_score([model])
        rival_ppm = self.mean_score(rivals)
        if own_ppm is None or rival_ppm is None or rival_ppm - own_ppm <= CLEAR_LOSS_PPM:
            return False
        models = model, *rivals
        replicates = [jackknife(self.task, self.score, tallies, self.samples) for tallies in models]
        if None in replicates:
            return False  # too few patients for a standard error
        scores = np.array(replicates)
        losses = scores[1:].sum(axis=0) // len(rivals) - scores[0]
        return rival_ppm - own_ppm > CLEAR_ERRORS * standard_error(losses.tolist())


def warn_of_bad_model(coalition: Coalition, on_test: HeldOutScores) -> Iterator[str]:
    """Warn if a constant, the initial model or local training rivals the final model on T.

    A constant need only be as good, and the other two must be clearly better. It also warns of a
    classifier that predicts one class for everybody.
    """
    plan = coalition.plan
    task = plan.model.task
    test_set = coalition.cohort.test_set
    if task is CLASSIFICATION and len(np.unique(test_set.labels)) == 1:
        return  # such a T favours a constant over any useful model
    comparison = Comparison(task, quality_score(plan), test_set)
    final_ppm = comparison.mean_score([on_test.tallies])
    if final_ppm is None:
        return
    findings = list(_list_better_models(coalition, on_test, comparison))
    constant_ppm = score_constant(plan, test_set, comparison.score)
    if constant_ppm is not None and final_ppm <= constant_ppm:
        findings.insert(0, f"no better than a constant prediction ({percent(constant_ppm)})")
    if findings:
        name = comparison.score.replace("balanced-", "balanced ")
        measured = f"the final model's {name} on T is {percent(final_ppm)}"
        yield f"{measured}, which is {', and '.join(findings)}"
    # True risks of a rare outcome may all be below one half, and class weights would inflate them.
    if task is CLASSIFICATION and on_test.rows is not None and plan.report != "auroc":
        yield from _warn_of_one_class(coalition, on_test.rows)


def _list_better_models(
    coalition: Coalition, on_test: HeldOutScores, comparison: Comparison
) -> Iterator[str]:
    """Yield a phrase for each alternative to the coalition that clearly beats its model."""
    spec = coalition.plan.model
    first = from_bytes(spec, coalition.first_model.file)
    alone = (on_test.baselines or {}).get("local", ())
    alternatives = {
        "the model before round 1": [tally(spec, first, comparison.samples, comparison.score)],
        "the mean of the hospitals training alone": [baseline.tallies for baseline in alone],
    }
    for name, models in alternatives.items():
        score_ppm = comparison.mean_score(models)
        if score_ppm is not None and comparison.is_clearly_worse(on_test.tallies, models):
            yield f"clearly worse than {name} ({percent(score_ppm)})"


def _warn_of_one_class(coalition: Coalition, rows: Evaluation) -> Iterator[str]:
    """Yield a warning if a classifier gives every patient the same class; it may still rank."""
    if rows.predictions is None or not np.isfinite(rows.predictions).all():
        return
    label, *others = np.unique(rows.predictions.argmax(axis=1))
    if others:
        return
    name = coalition.cohort.class_names[label]
    auroc = percent(rows.score_all(Metric("auroc", "auroc")))
    finding = f"the final model predicts the class {quote_cell(name)} for all of T"
    yield f"{finding}, with an AUROC of {auroc}"
