"""What all hospitals of a run compute once equals what each would compute, also for forgeries."""

import json
from dataclasses import replace
from pathlib import Path

import pytest
import torch
from hypothesis import given
from hypothesis import strategies as st

from tclearn.fl.evaluation.scoring import evaluate
from tclearn.fl.models.model_files import from_bytes, to_bytes
from tclearn.fl.validation.candidate import make_claim
from tclearn.fl.validation.validate import Reason, ScoredCandidate, measure
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.block import core_bytes
from tclearn.ledger.format.norm import check_total
from tclearn.ledger.storage.sign_state import ConflictError, SignState
from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.learning.validation.validator import Validator
from tclearn.simulation.engine.trace import json_line
from tclearn.simulation.runs.measurements.wiretap import to_wire_value
from tests.support.coalition_runs import QUICK, run
from tests.support.forge import committed, small_rule, sum_of

WORDS = st.none() | st.booleans() | st.integers(0, 2) | st.text(max_size=3)


@pytest.mark.slow
@given(
    st.integers(0, 2**63), st.text(), st.lists(st.dictionaries(st.text("xé", max_size=1), WORDS))
)
def test_a_trace_line_is_that_of_json(time_us, event, lines):
    for words in (*lines, {"x": 1}, {"x": True}):
        plain = json.dumps({"time_us": time_us, "event": event, "at": "h1", **words}) + "\n"
        assert json_line(time_us, event, "h1", words) == plain.encode()


def test_a_measured_model_passes_with_no_other_claim_and_on_no_other_set():
    coalition = bootstrap(parse(QUICK, "quick.yaml"))
    plan, file, claim = coalition.plan, coalition.first_model.file, coalition.first_model.claim
    plain = measure(plan.model, file, claim, plan.thresholds, plan.global_set)
    proposed = plan.score_file(file)
    first = plan.measure(file, claim)
    assert first is proposed
    assert isinstance(first, ScoredCandidate)
    assert first.global_ppm == plain.global_ppm
    assert plan.measure(file, claim) is first is plan.score_file(file)
    inflated = replace(claim, global_score_ppm=claim.global_score_ppm + 1)
    assert plan.measure(file, inflated).reason is Reason.GLOBAL_CLAIM
    assert plan.measure(file[:-1] + b"\x01", claim).reason is Reason.FILE_DIGEST
    flipped = replace(plan.global_set, labels=1 - plan.global_set.labels)
    assert replace(plan, global_set=flipped).score_file(file).global_ppm != first.global_ppm


def test_remembered_scores_are_those_of_their_own_model():
    coalition = bootstrap(parse(QUICK, "quick.yaml"))
    plan, local = coalition.plan, coalition.cohort.shares[0].local
    start, score = coalition.first_model.file, plan.thresholds.score
    validator = Validator(plan, local)
    models = [from_bytes(plan.model, start) for _ in range(4)]
    for seed, weights in enumerate(models):
        for each in weights.values():
            each.normal_(generator=torch.Generator().manual_seed(seed))
    seen = set()
    for number in (0, 1, 1, 0, 2, 3, 0, 3):
        weights, file = models[number], to_bytes(models[number])
        on_g, on_l = (evaluate(plan.model, weights, x, score) for x in (plan.global_set, local))
        for other in (file, start):
            validator.validate(other, make_claim(other, plan.score_file(other).global_ppm))
        validator = validator.with_model(file, 7)
        bar = validator.threshold
        assert (bar.best_global_ppm, bar.last_global_ppm, bar.last_local_ppm) == (7, on_g, on_l)
        seen.add(on_l)
    assert len(seen) > 1


def test_the_cached_bytes_of_a_core_are_not_sent():
    core = replace(bootstrap(parse(QUICK, "quick.yaml")).genesis.core, body=None)
    before = to_wire_value(core)
    assert core_bytes(core) is core.stored
    assert to_wire_value(core) == before


def test_a_total_that_was_checked_opens_no_other_commitments():
    rule = small_rule()
    first, second, third = (committed(rule, node, 1) for node in ("h1", "h2", "h3"))
    commitments, total = [first.commitment, second.commitment], sum_of([first, second])
    expected = check_total(rule, commitments, total).tolist()
    check_total(rule, commitments, total)[:] = 99
    assert check_total(rule, commitments, total).tolist() == expected
    for forged in ([first.commitment, third.commitment], total), (commitments, sum_of([first])):
        with pytest.raises(Violation):
            check_total(rule, *forged)


def test_the_guard_of_an_ended_ledger_holds_the_last_slot_only(tmp_path: Path):
    run(tmp_path)
    path = tmp_path / "run" / "ledger" / "hospital-2" / "signstate"
    size_bytes = path.stat().st_size
    with SignState(path) as guard:  # opening drops what is of no more use
        assert guard.said(guard.floor)
        with pytest.raises(ConflictError):
            guard.release(guard.floor - 1, "update", b"again", lambda: b"signature")
    assert path.stat().st_size == size_bytes
