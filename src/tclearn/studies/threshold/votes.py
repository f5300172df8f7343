"""Measures how many honest models lying voters block, and how many poisoned ones they pass.

The rows `reject` and `accept` assume unanimous honest verdicts. Here more and more hospitals
lie in runs on the scenario's data, where each honest hospital validates locally. The verdicts of
an honest run cannot be recounted instead, because each lost model changes all later candidates.
"""

from collections.abc import Iterator, Mapping, Sequence
from copy import deepcopy
from dataclasses import dataclass
from math import ceil
from typing import Any, Final

from tclearn.crypto.keys.identity import NodeId

from ..estimation.means import Rows
from ..execution.cell import fill_fault
from ..results import StudyResults
from ..statistics import clustered_interval
from .attacks import AttackPlan
from .designs import design_model_study
from .rejecters import rank_rejecters
from .result import FaultTolerance, RealVotes, Tolerance, VoteShare
from .scoring import CONFIDENCE, SCORE, Scorer, mean_score

SEEDS: Final = 5
"""The runs behind each share, unless the user fixes the number of seeds."""
STEPS_MAX: Final = 7
"""The most evenly spaced numbers of liars; those around each threshold are tried as well."""

_REJECT: Final = {"kind": "bias", "verdict": "reject"}
_FLIP: Final = {"kind": "poison", "attack": "label-flip", "accepts": True}
_AXIS: Final = "liars"


@dataclass(frozen=True, slots=True)
class _LiarCell:
    """A cell of the study of real votes: one attack by a number of liars."""

    attack: str
    count: int
    faults: tuple[Mapping[str, Any], ...]

    @property
    def label(self) -> str:
        """The cell's value on the study's axis."""
        return f"{self.attack} by {self.count}"


class VoteStudy:
    """Designs and reads the study of lying voters on real data, once all thresholds are known."""

    def __init__(
        self,
        result: FaultTolerance,
        scorer: Scorer,
        seeds: int | None,
        worst_attacks: Sequence[AttackPlan] = (),
    ) -> None:
        """Choose the liars of each cell.

        `worst_attacks` are the worst attacks on the model by one hospital, by two, and so on.
        """
        self._scorer = scorer
        self._scenario = result.scenario
        self._seeds = seeds or SEEDS

        blocking_set = self._name_liars(result.thresholds["reject"])
        quorum = self._name_liars(result.thresholds["accept"])
        counts = _choose_counts([len(blocking_set), len(quorum)])

        # The rejecters are chosen on the seeds after those that measure them.
        rejecters = scorer.engine.call(
            rank_rejecters, scorer.control.task, self._seeds, len(blocking_set) - 1
        )
        self._reject_cells = (
            *_make_cells("always reject", _REJECT, rejecters, (0, *counts)),
            *_make_cells("always reject", _REJECT, blocking_set, (len(blocking_set),)),
        )

        self._flip_cells = tuple(_make_cells("label-flip", _FLIP, quorum, counts))
        self._worst_attacks = [
            plan
            for plan in worst_attacks
            if len(plan.hospitals) in counts or plan is worst_attacks[-1]
            if not plan.withholds  # they offer no poisoned model
        ]

    def design(self) -> dict[str, Any]:
        """The content of the study's file."""
        tree = design_model_study(self._scenario, (), "0 %", self._seeds)
        del tree["faulty"]
        cells_by_measure = {
            "lost_rate": self._reject_cells,
            "adopted_rate": self._flip_cells,
        }
        cells = {
            cell.label: {"faults": deepcopy(list(cell.faults)), "question.of": measure}
            for measure, liar_cells in cells_by_measure.items()
            for cell in liar_cells
        }
        return {
            **tree,
            "study": "votes",
            "description": f"Lying hospitals that tip the votes of {self._scenario.name}.",
            "sweep": {_AXIS: cells},
            "question": {"kind": "mean"},
        }

    def read(self, results: StudyResults) -> RealVotes:
        """Count the models in the study's runs, and in those under the worst attacks."""
        rows = {cell.axes[_AXIS]: list(results.read_rows(cell)) for cell in results.facts.cells}

        def count(cells: Sequence[_LiarCell], part: str, whole: str) -> tuple[VoteShare, ...]:
            return tuple(
                _count_share(cell.count, cell.faults, rows[cell.label], part, whole)
                for cell in cells
            )

        return RealVotes(
            seeds=self._seeds,
            lost=count(self._reject_cells, "lost_models", "honest_models"),
            adopted=count(self._flip_cells, "adopted_models", "poisoned_models"),
            adopted_worst=tuple(map(self._count_adopted, self._worst_attacks)),
        )

    def _count_adopted(self, plan: AttackPlan) -> VoteShare:
        # The row `model` has made most of these runs, and its study stores them.
        (rows,) = self._scorer.attacked([plan], range(self._seeds))
        liar_count = len(plan.hospitals)
        return _count_share(liar_count, plan.faults, rows, "adopted_models", "poisoned_models")

    def _name_liars(self, row: Tolerance) -> tuple[NodeId, ...]:
        """Return the hospitals that caused a threshold's failure; all founders if none did."""
        return tuple(map(NodeId, row.hospitals)) or self._scenario.founders


def _make_cells(
    attack: str, fault: Mapping[str, Any], liars: tuple[NodeId, ...], counts: Sequence[int]
) -> Iterator[_LiarCell]:
    """Yield a cell for each count, in which that many of `liars` have the fault."""
    for count in counts:
        if count <= len(liars):
            yield _LiarCell(attack, count, tuple(fill_fault(fault, liars[:count])))


def _choose_counts(thresholds: Sequence[int]) -> list[int]:
    """The numbers of liars from one up to the highest threshold; all, unless they are many."""
    count_max = max(thresholds)
    spaced_counts = range(1, count_max, max(1, ceil(count_max / STEPS_MAX)))
    nearby_counts = (
        count for threshold in thresholds for count in (threshold - 1, threshold) if count > 0
    )
    return sorted({*spaced_counts, *nearby_counts})


def _count_share(
    liar_count: int, faults: tuple[Mapping[str, Any], ...], rows: Rows, part: str, whole: str
) -> VoteShare:
    counts = [row[part] for row in rows]
    totals = [row[whole] for row in rows]
    interval = clustered_interval(counts, totals, CONFIDENCE)
    return VoteShare(
        liars=liar_count,
        count=sum(counts),
        models=sum(totals),
        share=sum(counts) / sum(totals) if any(totals) else None,
        low=interval.low,
        high=interval.high,
        score=None if rows[0][SCORE] is None else mean_score(rows),
        faults=faults,
    )
