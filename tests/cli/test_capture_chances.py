"""The header of a run, `quorums`, `compare` and `threshold` count attackers among drawn voters."""

from contextlib import nullcontext
from pathlib import Path

import pytest
from scipy.stats import hypergeom

import tclearn as api
from tclearn.config.capture import make_lottery
from tclearn.config.voters import list_first_voters
from tclearn.formatting.terminal import plain
from tclearn.loading.scenario import load, parse
from tclearn.reports.console.rounds import opening_lines
from tclearn.simulation.runs.writing.review import review_scenario
from tclearn.studies.execution.replication import full_outcome
from tclearn.studies.threshold import measuring
from tclearn.studies.threshold.break_scenarios import run_ledger_break
from tclearn.studies.threshold.committees import compute_committee_thresholds
from tclearn.studies.threshold.memberships import list_memberships
from tests.support.program import one_object, tclearn, unwrapped
from tests.support.studies import Here
from tests.support.thresholds import keep_attacks, only_poison

pytestmark = pytest.mark.slow

SMALL = """
scenario: small
hospitals: 8
rounds: 2
signature: Ed25519
model: logistic
training: {scheme: fedavg, steps: 3, baselines: none}
protocol: {voters: 4}
"""
LARGE = "{scenario: large, hospitals: 100, rounds: 200, protocol: {voters: 10}}"
CAVEAT = "elections and stake"


@pytest.fixture(autouse=True)
def files(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    Path("small.yaml").write_text(SMALL, "utf-8")
    Path("large.yaml").write_text(LARGE, "utf-8")


def header(*settings):
    return unwrapped(plain(opening_lines(parse(LARGE, "large", overrides=settings))))


def test_the_header_has_the_chances_of_the_scenarios_attackers():
    text = header(f"faults=[{{kind: silence, hospital: {list(range(1, 11))}}}]")
    assert (
        "4 attackers among a block's voters can halt the ledger by refusing to vote; 4 can" in text
    )
    assert "10 faulty hospitals can halt 81.0 % of such runs, fork 0 %" in text
    assert CAVEAT in text
    assert "4 attackers can halt 1.1 %" in header()
    assert "34 attackers can halt 100 %" in header("protocol.voters=100")
    assert "1 attacker can halt 86." in header("protocol.voters=1")
    assert "fork 100 %" in header("protocol.quorum=5")
    assert CAVEAT not in header("protocol={}")


def test_the_header_gives_no_chances_for_a_split_that_chooses_its_voters():
    assert "%" not in header("faults=[{kind: split}]")
    assert "10 attackers can halt 81.0 %" in header("faults=[{kind: split, faulty: 10}]")


def test_quorums_lists_the_chances_and_the_smallest_safe_committee():
    answer = one_object(tclearn("quorums", "large.yaml", "--json").stdout)
    ten = answer["capture"]["chances"][10]
    assert ten["attackers"] == 10
    assert ten["halt"]["block"] == pytest.approx(hypergeom.sf(3, 100, 10, 10))
    assert ten["quorum"]["run"] == pytest.approx(1 - hypergeom.cdf(6, 100, 10, 10) ** 200)
    assert answer["capture"]["safe_committees"][10]["voters"] == 25
    assert any(CAVEAT in remark for remark in answer["remarks"])

    text = unwrapped(tclearn("quorums", "large.yaml", "--html", "page.html").stdout)
    assert "100 % (21.5 %)" not in text  # a float rounds this run's chance to 1
    assert "> 99.9 % (21.5 %)" in text
    for shown in text, Path("page.html").read_text("utf-8"):
        assert all(words in shown for words in ("17 of 25", CAVEAT))
    assert api.quorums("large.yaml").capture.chances[10].halt.run == ten["halt"]["run"]
    assert api.quorums("quickstart").capture is None


def test_a_comparison_counts_the_groups_that_any_draw_can_seat():
    first, *others = names = list_first_voters(load("small.yaml"))
    unseated = [name for name in load("small.yaml").hospitals if name not in names]
    settings = {"rounds": 1, "tags": {"country": {"a": [first, unseated[0]], "b": [others[0]]}}}
    runs = [
        api.run("small.yaml", out=f"run{voters}", settings={**settings, "protocol.voters": voters})
        for voters in (4, 8)
    ]
    assert runs[0].rounds.iloc[0]["proposer"] == first
    design = {row.name: row.values for row in api.compare(*runs).sections["design"]}
    assert design["liars to fork"] == (2, 4)
    assert design["crashes to halt"] == (2, 3)
    assert design["groups to fork (country)"] == (1, 3)


def test_the_warnings_before_a_run_concern_its_committees():
    def warnings(*settings):
        found = []
        review_scenario(parse(SMALL, "small", overrides=settings), found.append)
        return " ".join(found)

    assert "disjoint quorums" in warnings("protocol.quorum=2")
    assert "quorum" not in warnings("protocol.quorum=3", "selection={}")


def test_explore_refuses_drawn_voters():
    result = tclearn("explore", "small.yaml")
    assert result.returncode == 2
    assert "protocol.voters" in result.stderr


@pytest.mark.parametrize(
    ("options", "shown"), [(("--quick",), {"halt"}), ((), {"halt", "reject", "accept", "fork"})]
)
def test_threshold_gives_chances_shows_captures_and_attacks_the_model(monkeypatch, options, shown):
    monkeypatch.setattr(measuring, "open_engine", lambda *_: nullcontext(Here()))
    monkeypatch.setattr(measuring, "try_defences", lambda *_: None)
    keep_attacks(monkeypatch, "sign-flip x20")
    only_poison(monkeypatch)
    command = "threshold", "small.yaml", "--seeds", "2", "--out", "out", "--resume", *options
    result = one_object(tclearn(*command, "--json").stdout)

    rows = result["thresholds"]
    assert rows.pop("model")["breaks"] == 1
    assert {name: row["breaks"] for name, row in rows.items()} == {
        "halt": 2,
        "reject": 2,
        "accept": 3,
        "fork": 2,
    }
    assert {name for name, row in rows.items() if row["scenario_file"]} == shown
    assert not Path("out/ledger").exists()
    fork = result["capture"]["chances"][2]["fork"]
    assert fork["run"] == pytest.approx(1 - hypergeom.cdf(1, 8, 2, 4) ** 2)

    halted = full_outcome(load("out/breaks/halt.yaml"))
    assert not any(instance.ended for instance in halted.instances)
    if "fork" in shown:
        assert set(result["fork_run"]["culprits"]) == set(rows["fork"]["hospitals"])
    if options:  # a finished measurement is read back with its chances
        assert CAVEAT in unwrapped(tclearn(*command).stdout)
    assert CAVEAT in Path("out/threshold.html").read_text("utf-8")


@pytest.mark.parametrize(
    ("protocol", "breaks"),
    [
        ("{voters: 1}", (1, 1, 1)),
        ("{voters: 4, quorum: 2}", (3, 2, 0)),
        ("{voters: 5, name: majority, rule: majority}", (3, 3, 1)),
        ("{voters: 8, name: pbft, quorum: 8}", (1, None, None)),
    ],
)
def test_full_runs_confirm_the_seats_of_unusual_committees(protocol, breaks):
    scenario = parse(SMALL, "small", overrides=[f"protocol={protocol}"])
    rows = compute_committee_thresholds(scenario, make_lottery(scenario))
    assert tuple(rows[name].breaks for name in ("halt", "accept", "fork")) == breaks
    assert rows["halt"].decided == (scenario.protocol.name != "majority")
    (members,) = list_memberships(scenario)
    for failure in "halt", "fork":
        if rows[failure].breaks is not None:
            assert run_ledger_break(scenario, members, failure, rows[failure]).has_failed
