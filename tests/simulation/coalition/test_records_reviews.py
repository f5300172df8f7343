"""Reviews and experts in runs whose records arrive and are withdrawn."""

from itertools import combinations

import numpy as np
import pytest

from tclearn.config.errors import ScenarioError
from tclearn.fl.data.review_sums import PATIENTS_MIN
from tclearn.fl.data.timeline import NEVER
from tclearn.fl.evaluation.scoring import evaluate
from tclearn.fl.models.model_files import from_bytes
from tclearn.ledger.format.block import RecordType
from tclearn.ledger.format.notice import OpinionNotice, QualityNotice
from tclearn.ledger.storage.blobs import BlobStore
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.runs.writing.running import run
from tests.support.records import audit_with_data, scenario, steps_of

pytestmark = pytest.mark.slow

MAJORITY = "protocol.name=majority"
"""The protocol with the fewest messages, for tests that are not about agreement."""
SETTINGS = (
    MAJORITY,
    "review={reviewers: 2, every: 2}",
    "data.expert_fraction=40 %",
    "notices=[{kind: opinion, hospital: hospital-2, from_round: 6}]",
)


@pytest.fixture(scope="module")
def played(tmp_path_factory):
    return run(scenario(*SETTINGS), tmp_path_factory.mktemp("reviews") / "run").path


def test_each_new_block_is_reviewed_and_the_run_is_valid_at_l5(played):
    reviews = [each.block.core for each in steps_of(played)]
    reviews = [each for each in reviews if isinstance(each.body, QualityNotice)]
    assert {each.type for each in reviews} == {RecordType.QUALITY}
    assert len({each.body.data for each in reviews if each.body.owner == "hospital-1"}) == 3
    assert audit_with_data(played).exit_status == 0


def test_two_reviews_cover_the_same_patients_or_disjoint_ones(played):
    small_blocks = "data.arrivals.blocks_per_year=4", "withdraw.0.from_round=4"
    data = bootstrap(scenario(*small_blocks, "data.arrivals.rate=20 %")).data
    shown = {
        frozenset(data.hospitals["hospital-1"].under_review(each.after)[0].patients.tolist())
        for each in steps_of(played)
    }
    assert len(shown) > 1
    assert min(map(len, shown)) >= PATIENTS_MIN
    assert not any(one & other for one, other in combinations(shown, 2))


@pytest.mark.parametrize(("name", "reviews"), [("table-review", 12), ("peer-review", 0)])
def test_a_new_draw_of_reviewers_before_the_vote_fails_no_honest_hospital(tmp_path, name, reviews):
    settings = ["faults=[]", "review={every: 1, reviewers: 2}", "hospitals=7", "rounds=4"]
    settings += ["training.baselines=none"]
    steps = steps_of(run(load(name, settings), tmp_path / "run").path)
    types = [each.block.core.type for each in steps]
    assert RecordType.REJECTED not in types
    assert types.count(RecordType.QUALITY) >= reviews


def test_a_review_finds_the_gaps_of_a_new_block(tmp_path):
    generator, lines = np.random.default_rng(1), ["day,site,a,b,c,ill"]
    for year in range(2020, 2024):
        for row in range(400):
            a, b, c = (f"{each:.3f}" for each in generator.normal(size=3) + row // 4 % 2)
            cells = f"{a},," if (year, row % 4) == (2021, 0) else f"{a},{b},{c}"
            lines.append(f"{year}-01-01,s{row % 4},{cells},{'yes' if row // 4 % 2 else 'no'}")
    (tmp_path / "t.csv").write_text("\n".join(lines))
    arrivals = "arrivals: {column: day, rounds_per_year: 3, first: 20 %, blocks_per_year: 1}"
    table = f"source: '{tmp_path / 't.csv'}', label: ill, site: site, partition: by-site"
    table += ", missing: {values: ['']}"
    settings = f"data={{{table}, {arrivals}}}", "withdraw=[]", "rounds=12", "review={every: 3}"
    steps = steps_of(run(scenario(MAJORITY, *settings), tmp_path / "run").path)
    suspended = [each.after.reviews.failed for each in steps]
    assert set(suspended) == {frozenset(), frozenset({"hospital-1"})}
    assert not suspended[-1]


def test_experts_rate_on_their_patients_who_have_arrived_and_have_consent(played):
    coalition = bootstrap(scenario(*SETTINGS))
    (step,) = (each for each in steps_of(played) if isinstance(each.block.core.body, OpinionNotice))
    own, train = coalition.data.timeline.experts[1], coalition.data.timeline.train[1]
    assert not set(own.ids) & set(train.ids)
    cases = own.samples.take(np.flatnonzero(own.withdrawn_from == NEVER))
    assert len(cases) < len(own.samples)
    opinion, spec = step.block.core.body, coalition.plan.model
    (model,) = (each.model for each in step.before.models if each.model.tensors == opinion.model)
    weights = from_bytes(spec, BlobStore(played / "blobs").get(model.file))
    assert opinion.rating == evaluate(spec, weights, cases, "accuracy")


def test_images_do_not_travel_if_patients_withdraw():
    with pytest.raises(ScenarioError, match="expected 'sums' with 'withdraw'"):
        bootstrap(scenario("data.source=scanners", "review={}"))
