"""Every starter scenario that `tclearn data check` prints loads and runs."""

import json
from pathlib import Path

import numpy as np
import pytest

import tclearn
from tclearn.config.data_check import inspect_data_file
from tclearn.config.load import parse
from tests.support.campaign import tries
from tests.support.outcomes import by_cause, earlier_endpoint, patients
from tests.support.program import called

SITES = ("Köln", "Hôpital Évry", "north", "7", "St. Mary's", "no")
ONE_ROUND = ("rounds=1", "signature=Ed25519", "training.baselines=none")


@pytest.fixture(autouse=True)
def _in_a_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def outcomes(days, dead):
    """The columns of each kind of outcome, and the settings that a user gives for it."""
    event, (earlier, reached) = dead.astype(int), earlier_endpoint(days)
    registry = {
        "vital_status": np.where(dead, "Dead", "Alive"),
        "days_to_death": np.where(dead, days, ""),
        "days_to_last_follow_up": np.where(dead, "", days),
    }
    findings = {"edema": np.where(dead, "1", ""), "effusion": by_cause(days > 400, 1, -1, 0)}
    return [
        ({"outcome": np.where(dead, "yes", "no")}, []),
        ({"grade": by_cause(dead, 2, 1, 0)}, []),
        ({"time": days, "status": event + 1}, []),
        ({"time": days, "status": by_cause(dead, 1, 3, 2)}, ["data.event=1"]),
        ({"days": days, "censored": ~dead}, []),
        ({"rtime": earlier, "recur": reached, "dtime": days, "death": event}, []),
        ({"OS_MONTHS": days / 8, "OS_STATUS": np.where(dead, "1:DECEASED", "0:LIVING")}, []),
        ({"time": days, "died": np.where(dead, "yes", "")}, []),
        (registry, []),
        ({"stay": days / 100}, ["data.label=stay"]),
        ({"stay": days, "cost": 3.5 * days}, ["data.targets=[stay, cost]"]),
        (findings, ["data.targets=[edema, effusion]"]),
    ]


KINDS = len(outcomes(*patients()[1:]))


def write_table(seed, rows=None, site_count=None):
    """Write an untidy table with the outcome of a seed, and return the settings for it."""
    rng = np.random.default_rng(seed)
    rows = rows or int(rng.choice([24, 45, 70, 120, 200, 300]))
    sites = SITES[: rng.integers(len(SITES) + 1) if site_count is None else site_count]
    frame, days, dead = patients(seed, rows, sites)
    columns, settings = outcomes(days, dead & (rng.random(rows) < rng.choice([0.2, 1, 1])))[
        seed % KINDS
    ]
    extras = {
        "patient_id": [f"P{row}" for row in range(rows)],
        "ward": rng.choice(["surgery", "day care", "NA"], rows),
        "crp": rng.choice(["<0.5", "", *map(str, range(30))], rows),
        "split": rng.choice(["train", "test"], rows, p=[0.8, 0.2]),
    }
    chosen = {name: values for name, values in extras.items() if rng.random() < 0.5}
    frame = frame.assign(**chosen, **columns).astype(str)
    if rng.random() < 0.5:
        frame.loc[rng.integers(rows, size=3), next(iter(columns))] = "NA"
    frame.to_csv("data.csv", index=False, sep=rng.choice([",", ";", "\t"]))
    return settings


def flags(settings):
    return [word for each in settings for word in ("--set", each)]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(tries(2 * KINDS, 20 * KINDS)))
def test_a_printed_starter_runs_one_round(seed):
    status, out, err = called("data", "check", "data.csv", *flags(write_table(seed)))
    assert status == 0, err
    _, instruction, starter = out.partition("and run it:")
    if not instruction:
        assert "too few" in " ".join(out.split())
        return
    Path("starter.yaml").write_text(starter, "utf-8")
    status, out, err = called("run", "starter.yaml", "--out", "out", *flags(ONE_ROUND))
    assert status == 0, out + err
    summary = json.loads(Path("out/run.json").read_text("utf-8"))
    assert summary["accepted"] + summary["rejected"] == 1


@pytest.mark.parametrize("kind", range(KINDS))
@pytest.mark.parametrize("site_count", [3, 4])
def test_every_starter_averages_and_selects_from_four_sites_on(kind, site_count):
    settings = write_table(kind, 400, site_count)
    scenario = parse(inspect_data_file("data.csv", settings).first_scenario, "starter")
    assert (len(scenario.hospitals), scenario.training.scheme) == (site_count, "fedavg")
    assert (scenario.selection is not None) is (site_count == 4)


@pytest.mark.parametrize("shape", [(5,), (8, 8)])
def test_the_starter_of_arrays_selects(shape):
    features = np.random.default_rng(0).normal(size=(120, *shape))
    np.savez("rows.npz", features=features, labels=np.arange(120) % 2)
    scenario = parse(inspect_data_file("rows.npz").first_scenario, "starter")
    assert (scenario.training.scheme, scenario.selection is not None) == ("fedavg", True)


def test_the_call_for_a_frame_selects():
    frame, _, dead = patients(sites=SITES[:4])
    assert "settings=['selection={}']" in tclearn.check(frame.assign(outcome=dead)).scenario
