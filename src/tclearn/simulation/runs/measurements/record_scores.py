"""Measures on the test set T what new records gained and what unlearning cost, from a ledger.

Patient records can arrive or be withdrawn during a run. *Unlearning* removes the influence of
withdrawn records from the model.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

import numpy as np

from tclearn.config.errors import DataMismatchError
from tclearn.config.parsing.yaml_loader import dotted
from tclearn.config.scenario import Scenario
from tclearn.config.schema.sections import ProtocolSection
from tclearn.fl.data.timeline import NEVER, Timeline
from tclearn.fl.evaluation.scoring import try_evaluate
from tclearn.fl.models.model_files import from_bytes
from tclearn.fl.privacy.dp import number_patients
from tclearn.ledger.audit.target import BLOBS_FOLDER
from tclearn.ledger.data_commitments import UNLEARNING
from tclearn.ledger.format.block import RecordType
from tclearn.ledger.format.data_blocks import rounded_count
from tclearn.ledger.format.notice import RollBackNotice
from tclearn.ledger.models import AcceptedModel
from tclearn.ledger.storage.blobs import BlobStore

from ...coalition.bootstrap import Coalition, bootstrap
from ...coalition.fl_only import models_by_round
from ...coalition.learning.setup.local_training import choose_device
from ..stored.walk import ChainStep, walk_sound
from ..summary_parts.records import RecordsResult, UnlearningCost, YearScore

_POINT_PPM: Final = 10_000

_Scorer = Callable[[bytes | AcceptedModel, int], int | None]
"""The score of a model on the T of a round; None if that is empty."""


@dataclass(frozen=True, slots=True, kw_only=True)
class _Moment:
    """The round, time, current model and number of training rows after one block of the ledger."""

    round: int
    time_us: int
    model: AcceptedModel
    rows: int
    unlearned_by: str | None


def measure_records(
    scenario: Scenario, coalition: Coalition, run: Path, replica: Path
) -> RecordsResult | None:
    """Measure, from a replica, the gain from newly arrived records and the cost of unlearning.

    The result is None if the scenario does not keep its data in blocks, as arrivals and withdrawals
    need.
    """
    data, plan, blobs = coalition.data, coalition.plan, BlobStore(run / BLOBS_FOLDER)
    if data is None:
        return None

    def score(model: bytes | AcceptedModel, round_number: int) -> int | None:
        samples = data.timeline.test_set_at(round_number)
        if not len(samples):
            return None
        file = model if isinstance(model, bytes) else blobs.get(model.model.file)
        kind = plan.reported_score
        return try_evaluate(plan.model, from_bytes(plan.model, file), samples, kind)

    moments = []
    for step in walk_sound(replica):
        moments.append(_moment(step))
        last = step.after
    years: tuple[YearScore, ...] = ()
    misfit_key = None
    try:
        years = tuple(_years(scenario, coalition.random_secret, moments, score))
    except DataMismatchError as misfit:
        # Only the key is kept: the message may count patients, and the summary can be shared.
        path, _message = misfit.args
        misfit_key = dotted(path)
    return RecordsResult(
        years=years,
        first_data_misfit=misfit_key,
        withdrawn=rounded_count(_withdrawn_count(data.timeline)),
        not_unlearned=tuple(
            node
            for node in scenario.hospitals
            if data.hospitals[node].before_withdrawn(last, scenario.rounds)
        ),
        unlearning=tuple(_costs(moments, score)),
    )


def _moment(step: ChainStep) -> _Moment:
    state, author = step.after, None
    match step.block.core.type, step.block.core.body:
        case RecordType.ROLL_BACK, RollBackNotice() as notice if notice.reason == UNLEARNING:
            author = notice.author
        case _:
            pass
    return _Moment(
        round=state.round_count,
        time_us=state.time_us,
        model=state.models[-1],
        rows=sum(state.consented[node] for node in state.members.nodes),
        unlearned_by=author,
    )


def _withdrawn_count(timeline: Timeline) -> int:
    own = (*timeline.train, *timeline.local, *timeline.experts)
    sets = (*own, timeline.global_set, timeline.test_set)
    return sum(
        len(np.unique(number_patients(dataset.samples)[dataset.withdrawn_from < NEVER]))
        for dataset in sets
    )


def _years(
    scenario: Scenario, secret: bytes | None, moments: Sequence[_Moment], score: _Scorer
) -> Iterator[YearScore]:
    section, last = scenario.data.arrivals, min(moments[-1].round, scenario.rounds)
    if section is None or not last or score(moments[0].model, last) is None:
        return
    length = section.rounds_per_year
    ends = {moment.round: moment for moment in moments if 0 < moment.round <= last}
    ends = {
        number: moment for number, moment in ends.items() if number % length == 0 or number == last
    }
    unused = scenario.data.model_copy(
        update={"arrivals": section.model_copy(update={"used": False})}
    )
    without_arrivals = scenario.model_copy(update={"data": unused})
    baseline = _undisturbed_models(without_arrivals, secret, ends.keys())
    for number, moment in ends.items():
        coalition_score, first_data_score = (
            score(moment.model, number),
            score(baseline[number], number),
        )
        if coalition_score is not None and first_data_score is not None:
            year = -(-number // length)
            yield YearScore(
                year=year,
                round=number,
                rows=moment.rows,
                coalition=coalition_score,
                first_data=first_data_score,
            )


def _undisturbed_models(
    scenario: Scenario, secret: bytes | None, rounds: Set[int]
) -> Mapping[int, bytes]:
    """Retrain without faults, notices or secure aggregation; return the models after `rounds`."""
    # The bound stays, because it clips and weighs the updates. Adapting it would need a full run.
    proof = scenario.proof and scenario.proof.model_copy(update={"adaptive": None})
    changes = {
        "faults": (),
        "notices": (),
        "proof": proof,
        "training": scenario.training.model_copy(
            update={"device": choose_device(scenario.training)}
        ),
        "protection": None,
        "protocol": ProtocolSection(quarantine_after=0),
    }
    plain = scenario.model_copy(update=changes)
    # With the secret of the run, an audit draws the same privacy noise.
    coalition = bootstrap(plain, random_secret=secret)
    return {number: file for number, file in models_by_round(plain, coalition) if number in rounds}


def _costs(moments: Sequence[_Moment], score: _Scorer) -> Iterator[UnlearningCost]:
    for height, moment in enumerate(moments):
        if moment.unlearned_by is None:
            continue
        before = score(moments[height - 1].model, moment.round)
        cost = UnlearningCost(
            hospital=moment.unlearned_by,
            round=moment.round,
            back_to=moments[moment.model.height].round,
            score_before=before,
            score_after=score(moment.model, moment.round),
        )
        for later in moments[height:]:
            reached = score(later.model, moment.round)
            if before is not None and reached is not None and reached >= before - _POINT_PPM:
                took = later.round - moment.round, later.time_us - moment.time_us
                cost = replace(cost, recovery_rounds=took[0], recovery_us=took[1])
                break
        yield cost
