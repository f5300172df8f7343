"""Identifies the metric and the patients behind each score of a run."""

from collections.abc import Hashable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import TypeAlias

from tclearn.crypto.digest import Digest
from tclearn.simulation.runs.errors import ReportError
from tclearn.simulation.runs.reading.results import RunResult, find_chain
from tclearn.simulation.runs.stored.plain_digests import read_plain_digests

_SetDigests: TypeAlias = tuple[Digest, frozenset[Digest]]
"""The unsalted digests of the shared validation set, and of the local ones."""


@dataclass(frozen=True, slots=True)
class ScoreBasis:
    """Keys that tell whether two runs' scores are comparable; None if that is unknown.

    Two runs have the same key if the score has the same metric and the same patients.
    """

    on_global: Hashable = None
    """The key for scores on the shared validation set G."""
    on_local: Hashable = None
    """The key for scores on the hospitals' local validation sets L."""
    on_test: Hashable = None
    """The key for the score on the test set T."""
    of_loss: Hashable = None
    """The key for the loss on the shared validation set G."""


def find_score_bases(runs: Sequence[RunResult]) -> list[ScoreBasis]:
    """Return each run's `ScoreBasis`, from what it recorded: its data files may have changed."""
    # A digest covers the prepared features, which can differ between releases for equal patients.
    global_sets: dict[Hashable, Digest] = {}
    local_sets_by_split: dict[Hashable, frozenset[Digest]] = {}
    bases = []
    for run in runs:
        digests = _read_digests(run)
        if digests is None:
            bases.append(ScoreBasis())
            continue
        test_rows = _list_test_rows(run)
        global_set, local_sets = digests
        if run.scenario.data.files and test_rows is not None:
            split = _describe_split(run), test_rows
            global_set = global_sets.setdefault(split, global_set)
            local_split = split, run.scenario.data.local_fraction_ppm
            local_sets = local_sets_by_split.setdefault(local_split, local_sets)
        voted_score = run.scenario.validation.score
        # The ledger has no digest of T. That of G stands for the table that its rows belong to.
        on_test = None if test_rows is None else (name_test_metric(run), global_set, test_rows)
        bases.append(
            ScoreBasis(
                on_global=(voted_score, global_set),
                on_local=(voted_score, local_sets),
                on_test=on_test,
                of_loss=(run.scenario.task, global_set),
            )
        )
    return bases


def _read_digests(run: RunResult) -> _SetDigests | None:
    reference = find_chain(run)
    if reference is None or reference.state is None:
        return None
    data = reference.state.genesis.data
    if data.blocks is not None:  # sets in blocks change during a run
        return None
    plain = read_plain_digests(run.path, run.scenario.salt)
    local_sets = frozenset(plain.get(each.local, each.local) for each in data.hospitals)
    return plain.get(data.global_set, data.global_set), local_sets


def _list_test_rows(run: RunResult) -> str | None:
    with suppress(ReportError):
        return run.predictions.filter(["row", "site", "label"]).to_csv()
    return None


def _describe_split(run: RunResult) -> Hashable:
    """The files, by their digests, and the settings that choose the rows of G and T."""
    scenario = run.scenario
    ignored = {"source", "prepare", "semantics", "local_fraction_ppm"}
    data = scenario.data.model_dump_json(exclude=ignored)
    return data, scenario.seed, scenario.task, scenario.hospitals


def name_test_metric(run: RunResult) -> str | None:
    """What the score on T of a run measures; None if its summary does not say."""
    performance = run.facts.performance
    if performance is None or not performance.scores:
        return run.facts.test_score_name
    return performance.scores[0].metric
