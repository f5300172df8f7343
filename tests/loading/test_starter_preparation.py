"""Which rows decide the features, scales and first intercepts of a generated scenario."""

import numpy as np
import pytest

import tclearn
from tclearn.fl.models.model_files import from_bytes
from tclearn.loading.data import split_cohort
from tclearn.loading.data_check import inspect_scenario_data
from tclearn.loading.scenario import load
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.runs.summary_parts.public_rows import describe_public_rows
from tests.support.rare_outcomes import draw_patients, write_starter
from tests.support.roles import check_with_roles, list_remarks
from tests.support.studies import planned

pytestmark = pytest.mark.slow

ROWS = 800
SMALL_G = "data.global_fraction=2 %"
PRIVACY = "privacy={epsilon: 8}"
ONLY_G = [PRIVACY, "data.global={origin: registry}", "data.prepare.impute=median"]
"""The settings under which the hospitals share no sums."""


@pytest.fixture
def frame():
    rng = np.random.default_rng(3)
    return draw_patients(ROWS, log_odds=-1.5).assign(
        grade=rng.choice(["mild", "moderate", "severe"], ROWS, p=[0.5, 0.4, 0.1]),
        diagnosis=[f"SECRET{code}" for code in rng.integers(20, size=ROWS)],
        flag=(rng.random(ROWS) < 0.02) * 1,
        origin=np.where(np.arange(ROWS) < 60, "registry", "clinic"),
    )


@pytest.fixture
def starter(tmp_path, frame):
    return write_starter(tmp_path, frame, "data.label=grade", "data.columns.drop=[origin]", SMALL_G)


def add(starter, *settings):
    """Load a generated scenario as a script would, with settings that `data check` never saw."""
    if any(setting.startswith("data.global=") for setting in settings):
        settings = ("data.columns.drop=[]", *settings)
    return load(starter, settings)


def first_risks(coalition):
    weights = from_bytes(coalition.plan.model, coalition.first_model.file)
    assert not weights["layers.00.weight"].any()
    return dict(
        zip(
            coalition.cohort.class_names, weights["layers.00.bias"].softmax(0).tolist(), strict=True
        )
    )


def rates(rows):
    counts = rows["grade"].value_counts() + 0.5
    return pytest.approx((counts / counts.sum()).to_dict(), rel=0.002)


def training_rows(frame, cohort):
    return frame.iloc[np.concatenate([share.train.source_rows for share in cohort.shares])]


def scale_of(cohort, name):
    return [values[cohort.feature_names.index(name)] for values in cohort.preprocessing.scale]


def test_the_hospitals_rows_give_the_categories_scales_and_intercepts(frame, starter):
    scenario = add(starter)
    coalition = bootstrap(scenario)
    cohort = coalition.cohort
    rows = training_rows(frame, cohort)
    assert first_risks(coalition) == rates(rows)
    assert scale_of(cohort, "flag") == pytest.approx([rows.flag.mean(), rows.flag.std(ddof=0)])
    assert sum(name.startswith("diagnosis=") for name in cohort.feature_names) == 20
    assert scale_of(cohort, "diagnosis=SECRET0")[1] == scenario.data.prepare.category_deviation
    assert not list_remarks(scenario)


@pytest.mark.parametrize(("case_count", "deviation"), [(60, 0.6), (250, 0.4), (1200, 0.2)])
def test_categories_are_restrained_more_if_there_are_fewer_cases(tmp_path, case_count, deviation):
    rng, row_count = np.random.default_rng(0), 2400
    frame = draw_patients(row_count).assign(
        outcome=(rng.permutation(row_count) < case_count) * 1,
        district=[f"D{code}" for code in rng.permutation(row_count) % 120],
    )
    scenario = load(write_starter(tmp_path, frame))
    assert scenario.data.prepare.category_deviation == deviation
    # Four measurements, and 120 small categories that count a quarter each.
    assert scenario.training.weight_decay == pytest.approx(4 * (4 + 30) / row_count, rel=0.02)


@pytest.mark.parametrize("setting", ONLY_G)
def test_some_settings_keep_the_hospitals_rows_out_of_the_first_model(frame, starter, setting):
    coalition = bootstrap(add(starter, setting))
    cohort = coalition.cohort
    public = frame.iloc[cohort.global_set.source_rows]
    assert first_risks(coalition) == rates(public)
    assert scale_of(cohort, "lab0") == pytest.approx([public.lab0.mean(), public.lab0.std(ddof=0)])
    named = {name.partition("=")[2] for name in cohort.feature_names if "SECRET" in name}
    assert named <= set(public.diagnosis)
    assert not cohort.shares_sums


def test_records_that_arrive_later_do_not_move_the_first_intercepts(frame, starter):
    arrivals = "data.arrivals={first: 40 %, drift: {population: 50 %}}"
    coalition = bootstrap(add(starter, "data.global_fraction=20 %", arrivals))
    assert first_risks(coalition) == rates(training_rows(frame, coalition.first_cohort))
    assert first_risks(coalition) != rates(training_rows(frame, coalition.cohort))


@pytest.mark.parametrize("setting", ["model.from_zero=true", "training.class_weights=balanced"])
def test_older_files_and_class_weights_start_at_even_odds(starter, setting):
    assert [*first_risks(bootstrap(add(starter, setting))).values()] == pytest.approx([1 / 3] * 3)


@pytest.mark.filterwarnings("ignore::tclearn.config.errors.DroppedSettingWarning")
@pytest.mark.parametrize(
    ("settings", "shares_sums"),
    [([], True), (["model.kind=mlp"], True), *(([setting], False) for setting in ONLY_G)],
)
def test_a_run_says_whether_the_hospitals_share_sums(tmp_path, starter, settings, shares_sums):
    small = ["rounds=1", "signature=Ed25519", "training.baselines=none"]
    if ONLY_G[1] in settings:
        small.append("data.columns.drop=[]")
    public = tclearn.run(starter, tmp_path / "run", settings=[*small, *settings]).facts.public_rows
    assert public.shares_sums is shares_sums
    assert ("sums" in describe_public_rows(public)) == shares_sums


@pytest.mark.parametrize("setting", [PRIVACY, "data.prepare.fit=global"])
def test_lost_categories_get_a_warning_that_names_only_their_column(starter, setting):
    scenario = add(starter, setting)
    (warning,) = list_remarks(scenario)
    assert warning.startswith("data: diagnosis:")
    assert "SECRET" not in warning
    assert ("federated" in warning) == (setting != PRIVACY)
    assert warning.removeprefix("data: ") in inspect_scenario_data(scenario).dictionary.remarks
    assert not list_remarks(add(starter, setting, "data.global_fraction=30 %"))


def test_a_study_warns_of_lost_categories_too(starter):
    study = f"study: x\nquestion: {{of: test_score}}\nbase: '{starter}'"
    for fit, count in (("auto", 0), ("global", 1)):
        notes = planned(f"{study}\nscenario: {{data.prepare.fit: {fit}}}").notes
        assert sum(note.startswith("diagnosis:") for note in notes) == count


@pytest.mark.parametrize(
    ("setting", "keys"),
    [
        ("data.prepare.indicators=false", {"fit", "impute", "category_deviation", "indicators"}),
        ("data.prepare.scale=false", {"fit", "impute", "scale"}),
        ("data.prepare.fit=global", {"fit", "category_deviation"}),
        ("data.prepare.impute=median", {"impute", "category_deviation"}),
        ("data.global={origin: registry}", {"category_deviation"}),
        (PRIVACY, {"category_deviation"}),
    ],
)
def test_data_check_writes_only_the_keys_that_suit_the_users_own(tmp_path, frame, setting, keys):
    assert load(write_starter(tmp_path, frame, setting)).data.prepare.model_fields_set == keys


@pytest.mark.parametrize(("case_count", "blames_fraction"), [(16, True), (1, False)])
def test_a_class_that_misses_only_a_small_g_is_not_called_too_rare(
    tmp_path, case_count, blames_fraction
):
    def find_obstacle(others):
        grades = ["severe"] * case_count + [*np.resize(others, ROWS - case_count)]
        draw_patients(ROWS).assign(outcome=grades).to_csv(file := tmp_path / "t.csv", index=False)
        label = "outcome" if len(others) > 1 else "{column: outcome, positive: severe}"
        settings = [f"data.label={label}", "data.global_fraction=1 %"]
        return check_with_roles(str(file), settings).obstacle

    assert not find_obstacle(["mild", "moderate"])  # two classes are enough
    obstacle = find_obstacle(["mild"])
    assert ("data.global_fraction" if blames_fraction else "'severe'") in obstacle
    assert ("data.global_fraction" in obstacle) == blames_fraction


def test_the_call_for_a_frame_prepares_it_as_a_file(frame):
    call = tclearn.check(
        frame, label="grade", site="clinic", patient="each-row"
    ).check.first_scenario
    assert 'data.prepare={"fit": "auto"' in call


@pytest.mark.parametrize(
    ("counts", "is_kept"),
    [([12] * 120, True), ([20] * 60 + [1] * 500, True), ([20] * 10 + [2] * 300, False)],
)
def test_many_categories_are_kept_if_most_rows_have_a_frequent_one(tmp_path, counts, is_kept):
    codes = np.random.default_rng(0).permutation(np.repeat(np.arange(len(counts)), counts))
    frame = draw_patients(len(codes), log_odds=-1).assign(procedure=[f"op-{n}" for n in codes])
    scenario = load(write_starter(tmp_path, frame))
    assert ("procedure" in scenario.data.columns.categories) == is_kept
    # Four measurements, the frequent categories, and at most one feature for all rare ones.
    assert scenario.training.weight_decay < 4.2 * (5 + sum(n > 2 for n in counts)) / len(codes)
    if not is_kept:
        check = check_with_roles(str(tmp_path / "patients.csv"))
        assert any("data.columns.categories" in text for text in check.dictionary.remarks)
        kept = load(write_starter(tmp_path, frame, "data.columns.categories=[procedure]"))
        assert "procedure=op-0" in split_cohort(kept).feature_names


@pytest.mark.parametrize(("from_zero", "warns"), [("true", True), ("weights", False)])
def test_a_wrong_mean_risk_of_one_of_three_classes_gets_a_warning(tmp_path, from_zero, warns):
    grades = np.resize(["mild"] * 12 + ["moderate"] * 12 + ["severe"], ROWS)
    starter = write_starter(tmp_path, draw_patients(ROWS).assign(outcome=grades))
    settings = ["rounds=1", "signature=Ed25519", "training.baselines=none"]
    run = tclearn.run(
        starter, tmp_path / "run", settings=[*settings, f"model.from_zero={from_zero}"]
    )
    warnings = [text for text in run.facts.warnings or () if "risks are too high" in text]
    assert ["'severe'" in text for text in warnings] == [True] * warns
