"""The scores of runs with arriving records, and their comparison with the first block."""

import pytest

from tests.support.program import called, summary, unwrapped

pytestmark = pytest.mark.slow

SCENARIO = """\
scenario: growing
hospitals: 4
rounds: 3
signature: Ed25519
protocol: {name: majority}
ledger: {witnesses: 1}
model: mlp
training: {scheme: fedavg, epochs: 1, baselines: none}
data: {arrivals: {first: 10 %, rate: 45 %, rounds_per_year: 1}}
expect: {learning: any}
"""


def run_growing(folder, *settings):
    (folder / "growing.yaml").write_text(SCENARIO)
    options = [f"--set={each}" for each in settings]
    return called("run", folder / "growing.yaml", "--out", folder / "run", *options)


def test_a_run_ends_well_if_its_first_block_is_too_small_for_its_privacy(tmp_path):
    run = tmp_path / "run"
    status, out, err = run_growing(tmp_path, "privacy={epsilon: 10, delta: 0.001}")
    assert status == 0, err
    assert "their gain was not measured: privacy.epsilon" in unwrapped(out)
    assert summary(run)["records"]["years"] == []
    assert called("audit", run, "--level", "L5")[0] == 0


@pytest.mark.parametrize("aggregation", ["clear", "masking"])
def test_a_norm_bound_is_not_mistaken_for_an_effect_of_arrivals(tmp_path, aggregation):
    status, _, err = run_growing(
        tmp_path,
        "data.arrivals.used=false",
        "proof.norm_bound=0.01",
        f"protection.aggregation={aggregation}",
    )
    assert status == 0, err
    years = summary(tmp_path / "run")["records"]["years"]
    assert len(years) == 3
    assert [each["first_data"] for each in years] == [each["coalition"] for each in years]


def test_the_first_block_keeps_the_start_of_an_adaptive_bound(tmp_path):
    baselines = []
    for name, settings in {"fixed": [], "adaptive": ["proof.adaptive.floor=0.1"]}.items():
        folder = tmp_path / name
        folder.mkdir()
        status, _, err = run_growing(
            folder, "proof.norm_bound=1", "protection.aggregation=masking", *settings
        )
        assert status == 0, err
        years = summary(folder / "run")["records"]["years"]
        baselines.append([each["first_data"] for each in years])
    assert len(baselines[0]) == 3
    assert baselines[0] == baselines[1]


@pytest.mark.parametrize(
    ("setting", "round_number"),
    [("data.arrivals.first=3 %", 1), ("withdraw=[{from_round: 2, patients: 55 %}]", 2)],
)
def test_a_g_without_a_score_is_named_with_its_round(tmp_path, setting, round_number):
    status, _, err = run_growing(
        tmp_path,
        "data={}",
        "data={global_fraction: 5 %, arrivals: {first: 15 %, rounds_per_year: 1}}",
        "validation.score=auroc",
        "hospitals=3",
        "seed=4",
        setting,
    )
    assert status == 2
    assert f"in round {round_number}, G has too few different outcomes" in err
