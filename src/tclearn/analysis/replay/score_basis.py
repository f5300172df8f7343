"""Identifies the metric and the patients behind each score of a run."""

from collections.abc import Hashable
from contextlib import suppress
from dataclasses import dataclass

from tclearn.simulation.runs.errors import ReportError
from tclearn.simulation.runs.reading.results import RunResult, find_chain


@dataclass(frozen=True, slots=True)
class ScoreBasis:
    """Keys that two runs share if a score has the same metric and patients; None if unknown."""

    on_global: Hashable = None
    """The key for scores on the shared validation set G."""
    on_local: Hashable = None
    """The key for scores on the hospitals' local validation sets L."""
    on_test: Hashable = None
    """The key for the score on the test set T."""
    of_loss: Hashable = None
    """The key for the loss on the shared validation set G."""


def find_score_basis(run: RunResult) -> ScoreBasis:
    """Identify patients by what the run recorded, because its data file may have changed since."""
    reference = find_chain(run)
    if reference is None or reference.state is None:
        return ScoreBasis()
    genesis = reference.state.genesis
    if genesis.data.blocks is not None:  # sets in blocks change during a run
        return ScoreBasis()
    global_set = genesis.data.global_set
    local_sets = frozenset(hospital.local for hospital in genesis.data.hospitals)

    # The ledger has no digest of T. That of G stands for the table in which its rows are counted.
    on_test = None
    with suppress(ReportError):
        test_rows = run.predictions.filter(["row", "site", "label"]).to_csv()
        on_test = name_test_metric(run), global_set, test_rows

    voted_score = run.scenario.validation.score
    return ScoreBasis(
        on_global=(voted_score, global_set),
        on_local=(voted_score, local_sets),
        on_test=on_test,
        of_loss=(run.scenario.task, global_set),
    )


def name_test_metric(run: RunResult) -> str | None:
    """What the score on T of a run measures; None if its summary does not say."""
    performance = run.facts.performance
    if performance is None or not performance.scores:
        return run.facts.test_score_name
    return performance.scores[0].metric
