"""`tclearn threshold`: five thresholds of a scenario, beside theory."""

import json
import re
import signal
from contextlib import nullcontext

import pytest

import tclearn as api
from tclearn.cli.threshold_progress import ThresholdProgress
from tclearn.formatting.terminal import plain
from tclearn.ledger.errors import StoreError
from tclearn.osutil.directories import ResultDirectory
from tclearn.studies.estimation import brackets
from tclearn.studies.running import StudyInterruptedError
from tclearn.studies.threshold import defences, measuring
from tests.support.places import ROOT
from tests.support.program import one_object, tclearn
from tests.support.studies import Here
from tests.support.thresholds import UNPROTECTED, keep_attacks, remove_floor, shorten_search

pytestmark = pytest.mark.slow

CONFORMAL = "a vote that learns from earlier candidates"
SMALL = """
scenario: small
hospitals: 4
rounds: 2
signature: Ed25519
protocol: {name: majority}
model: {kind: logistic}
training: {scheme: fedavg, epochs: 1}
faults: [{kind: silence, hospital: last}]
"""
HALF_TRAIN = "training.fraction=50 %", "protocol.name=scp"
NO_TEST_SET = "data.test_fraction=0 %"
"""Without a test set, no attack on the model is searched for."""
UNLIKE = """
protocol:
  name: scp
  rule: quorum-sets
  quorum_sets:
    default: {threshold: 3, validators: [hospital-1, hospital-2, hospital-3, hospital-4]}
    hospital-1: {threshold: 2, validators: [hospital-1, hospital-2]}
"""


@pytest.fixture(autouse=True)
def in_this_process(monkeypatch, tmp_path):
    monkeypatch.setattr(measuring, "open_engine", lambda *_: nullcontext(Here()))
    monkeypatch.chdir(tmp_path)
    (tmp_path / "small.yaml").write_text(SMALL)


@pytest.fixture
def few_runs(monkeypatch):
    """Every step runs, but with few poisons, one defence, and five trials for a halt."""
    keep_attacks(monkeypatch, "sign-flip x20")
    shorten_search(monkeypatch)
    monkeypatch.setattr(defences, "ADAPTIVE", ["within"])
    few = {CONFORMAL: defences.DEFENCES[CONFORMAL], "useless": ("protocol.quarantine_after=50",)}
    monkeypatch.setattr(defences, "DEFENCES", few)
    monkeypatch.setattr(brackets, "TERMINATION_RATE", 0.5)


def check_breaks(result, folder):
    """A plain run of each row's scenario fails in that row's way."""
    rows = result["thresholds"]
    runs = {name: api.run(folder / row["scenario_file"]).summary for name, row in rows.items()}
    assert [run["seed"] for run in runs.values()] == [row["seed"] for row in rows.values()]
    drop = result["scores"]["honest"] - runs["model"]["test_score"]["coalition"] / 1e6
    assert drop == pytest.approx(result["scores"]["drops"][0]["value"])
    assert runs["halt"]["verdicts"]["termination"]["verdict"] != "held"
    assert (runs["reject"]["accepted"], runs["reject"]["rejected"]) == (0, 1)
    assert runs["accept"]["verdicts"]["containment"]["verdict"] == "violated"
    assert runs["fork"]["verdicts"]["agreement"]["verdict"] == "violated"


def test_it_finds_theorys_thresholds_and_a_full_run_convicts_those_who_fork(tmp_path):
    done = tclearn("threshold", "small.yaml", "--seeds", "1", "--margin", "2,5 %", "--json")
    assert done.returncode == 0, done.stderr
    result = one_object(done.stdout)
    thresholds = result["thresholds"]
    pairs = {name: (each["tolerated"], each["breaks"]) for name, each in thresholds.items()}
    assert pairs == {
        "model": (0, 1),
        "halt": (0, 1),
        "reject": (1, 2),
        "accept": (2, 3),
        "fork": (1, 2),
    }
    assert all(thresholds[name]["agrees"] for name in ("reject", "accept", "fork"))
    # One lying leader halts this protocol, although it survives one silent hospital.
    halt = thresholds["halt"]
    assert halt["note"].endswith("only stay silent, it tolerates 1")
    replayed = tclearn("explore", "small.yaml", "--termination", "--case", halt["case"])
    assert "termination" in replayed.stdout
    assert replayed.returncode == 1
    assert result["quorum_change"]["settings"] == ["protocol={}", "protocol=pbft"]
    scores = result["scores"]
    assert scores["honest"] - scores["attacked"][thresholds["model"]["attack"]]["1"] > 0.025
    assert (scores["margin"], result["weakest"]) == (0.025, ["model", "halt"])
    assert result["defence"] is None  # the model lasts as long as the ledger
    assert result["fork_run"]["forked"]
    assert result["fork_run"]["culprits"] == thresholds["fork"]["hospitals"]
    assert "the ledger forks" in (tmp_path / result["picture"]).read_text()
    folder = tmp_path / result["directory"]
    check_breaks(result, folder)
    page = (tmp_path / result["page"]).read_text()
    assert page.index("The ledger tolerates") < page.index('data-chart="attacks"')
    assert page.index('data-chart="attacks"') < page.index("</header>")
    assert 'data-chart="threshold"' in page
    assert "one third" in (tmp_path / result["picture"]).read_text()
    assert [each["liars"] for each in result["votes"]["lost"]] == [0, 1, 2]
    assert result["votes"]["adopted_worst"][0]["faults"] == scores["drops"][0]["faults"]
    assert [name for name in pairs if thresholds[name]["assumes_unanimity"]] == ["reject", "accept"]
    assert 'id="real-votes"' in page
    assert 'id="fork"' in page
    assert "<pre>faults:\n- {kind: poison" in page
    assert f"{' and '.join(result['fork_run']['culprits'])} are convicted of signing" in page
    assert 'class="absent"' not in page
    assert tclearn("report", result["directory"], "--out", "again.html").returncode == 0
    assert (tmp_path / "again.html").read_text() == page
    (folder / "threshold.json").write_text('{"scenario": 1}')
    assert "threshold.json is damaged: scenario" in tclearn("report", folder).stderr
    again = tclearn("study", folder / "model.yaml", "--out", folder / "model", "--resume")
    assert again.returncode == 0, again.stderr


@pytest.mark.usefixtures("few_runs")
def test_hospitals_that_trust_differently_agree_with_theory_too():
    text = SMALL.replace("protocol: {name: majority}\n", "") + UNLIKE
    result = api.threshold(text, settings=["rounds=1"], seeds=1)
    assert (result.thresholds["fork"].agrees, result.thresholds["halt"].agrees) == (True, True)
    assert result.thresholds["fork"].hospitals == ("hospital-2",)
    # Without hospital-2, hospital-1 has no quorum, and the other two need it.
    assert (result.thresholds["halt"].breaks, result.thresholds["halt"].stops_all) == (1, 1)
    assert len(repr(result).splitlines()) <= 15
    assert "were left out, except for poisoning" in plain(result.parts(verbose=True))


@pytest.mark.usefixtures("few_runs")
def test_a_late_joiner_does_not_raise_the_thresholds_of_the_founders():
    joins = "notices: [{kind: join, hospital: hospital-5, from_round: 2}]"
    settings = "hospitals=5", "protocol.name=scp", NO_TEST_SET
    result = api.threshold(SMALL + joins, settings=settings, seeds=1)
    fork = result.thresholds["fork"]
    assert (fork.tolerated, fork.theory, fork.members) == (1, 2, "4 members from block 1")
    assert result.fork_run.forked
    assert result.fork_run.culprits == fork.hospitals
    assert fork.member_count == 4
    assert "are the 4 members from block 1" in " ".join(repr(result).split())


@pytest.mark.usefixtures("few_runs")
def test_a_scenario_in_which_patients_withdraw_gets_its_page_and_its_fork(capsys):
    scenario = SMALL + "withdraw: [{from_round: 2, patients: 5 %}]"
    result = api.threshold(scenario, settings={"protection.rekey_every": 2}, seeds=1)
    assert result.fork_run.forked
    assert "see tclearn audit" not in capsys.readouterr().err  # the fork was wanted
    for text in (*result.notes, str(result), (result.path / "threshold.html").read_text("utf-8")):
        assert "protection.rekey_every has no effect" in " ".join(text.split())


@pytest.mark.usefixtures("few_runs")
def test_a_drop_within_the_noise_is_marked_and_ends_with_status_3(tmp_path, monkeypatch):
    remove_floor(monkeypatch)
    words = "--set", "training.scheme=sequential", "--set", "rounds=4", "--set", "protocol.name=scp"
    words += "--set", UNPROTECTED, "--verbose", "--workers", "1"
    done = tclearn(
        "threshold",
        "small.yaml",
        *words,
        "--seeds",
        "2",
        "--margin",
        "40",
        "--out",
        "out",
        variables={"COLUMNS": "200"},
    )
    assert done.returncode == 3, done.stderr
    stored = json.loads((tmp_path / "out/threshold.json").read_text())
    assert not stored["thresholds"]["model"]["decided"]
    assert re.search(r"^model .* \d to \d\? +\d\? \(", done.stdout, re.MULTILINE)
    assert "accuracy may tolerate" in (tmp_path / "out/threshold.html").read_text()
    assert "the score drops too far?" in (tmp_path / "out/threshold.svg").read_text()
    # SCP may be delayed by attackers that go on, which is a note and changes no number.
    halt = stored["thresholds"]["halt"]
    assert (halt["tolerated"], halt["agrees"]) == (1, True)
    assert "only once attackers fall silent" in halt["note"]
    # The printed interval is that of the stored study.
    study = json.loads((tmp_path / "out/model/results.json").read_text())
    drop = study["thresholds"][-1]["probes"][-1]["drop"]
    assert f"{drop['low'] / 1e4:.1f} to {drop['high'] / 1e4:.1f}\n" in done.stdout
    # The conformal check would begin after 20 candidates. The other is tried, but not advised.
    assert stored["defence"]["tried"] == ["useless"]
    assert "quarantine_after" not in done.stdout
    assert "validation.conformal" not in done.stdout


@pytest.mark.usefixtures("few_runs")
def test_a_scenario_without_a_test_set_has_no_row_for_the_model():
    done = tclearn("threshold", "small.yaml", "--set", NO_TEST_SET, "--set", "rounds=1")
    assert done.returncode == 3, done.stderr
    assert "not measured: the scenario has no test score" in done.stdout


def test_a_quick_answer_is_provisional_and_says_so_on_its_page(tmp_path):
    done = tclearn("threshold", "small.yaml", "--quick", "--json")
    result = one_object(done.stdout)
    rows = result["thresholds"]
    assert [row["breaks"] for row in rows.values()] == [1, 1, 2, 3, 2]
    assert (done.returncode, result["extent"], rows["fork"]["provisional"]) == (3, "quick", True)
    assert (result["scores"]["seeds"], result["votes"], result["fork_run"]) == (5, None, None)
    assert "few attacks and runs" in (tmp_path / result["page"]).read_text()


@pytest.mark.usefixtures("few_runs")
@pytest.mark.parametrize(
    ("known", "model_breaks", "options"),
    [("fork", None, []), ("fork", None, ["--quick"]), ("model", 1, [])],
)
def test_an_interrupt_prints_and_keeps_the_known_rows(
    known, model_breaks, options, tmp_path, monkeypatch
):
    signals = [signal.SIGINT]

    def interrupt(_, result):
        if known in result.thresholds and signals:
            signal.raise_signal(signals.pop())

    monkeypatch.setattr(ThresholdProgress, "measured", interrupt)
    done = tclearn("threshold", "small.yaml", "--seeds", "1", "--out", "out", *options)
    assert done.returncode == 130, done.stderr
    assert re.search(r"^2 +halts or forks", done.stdout, re.MULTILINE)
    stored = json.loads((tmp_path / "out/threshold.json").read_text())
    assert (stored["extent"], stored["thresholds"]["model"]["breaks"]) == ("stopped", model_breaks)
    for text in done.stdout, (tmp_path / "out/threshold.html").read_text():
        assert "interrupted" in text
        assert ("few attacks and runs" in text) == bool(options)


@pytest.mark.usefixtures("few_runs")
def test_a_defence_that_does_not_fit_the_rounds_is_a_note(monkeypatch):
    monkeypatch.setattr(defences, "DEFENCES", {"robust rules": ("combination={}",)})
    result = api.threshold("small.yaml", settings=HALF_TRAIN, seeds=1)
    assert (result.extent, result.defence) == ("complete", None)
    (note,) = result.notes
    assert note.startswith("'robust rules' could not be tried")


@pytest.mark.usefixtures("few_runs")
def test_a_late_failure_leaves_the_measured_rows_and_their_page(tmp_path, monkeypatch):
    def fail(*_, **__):
        raise MemoryError

    monkeypatch.setattr(measuring, "measure_delay", fail)
    with pytest.raises(MemoryError):
        api.threshold("small.yaml", out="out", seeds=1, quick=True)
    stored = json.loads((tmp_path / "out/threshold.json").read_text())
    assert (stored["extent"], stored["thresholds"]["model"]["breaks"]) == ("stopped", 1)
    assert tclearn("report", "out").returncode == 0


def test_an_interrupt_before_the_first_row_advises_the_whole_command(monkeypatch):
    signals = [signal.SIGINT]

    def interrupt(_, what):
        if "attacker" in what and signals:
            signal.raise_signal(signals.pop())

    monkeypatch.setattr(ThresholdProgress, "working", interrupt)
    done = tclearn("threshold", "small.yaml")
    assert done.returncode == 130
    advice = "to resume: tclearn threshold small.yaml --out studies/small-threshold --resume"
    assert advice in done.stderr
    assert "tclearn study" not in done.stderr


@pytest.mark.parametrize("words", [("--margin", "-1"), ("--margin", "nan"), ("--seeds", "0")])
def test_a_bad_option_is_one_sentence_and_writes_nothing(words, tmp_path):
    done = tclearn("threshold", "small.yaml", *words)
    assert done.returncode == 2
    assert f"{words[0]}: expected" in done.stderr
    assert not (tmp_path / "studies").exists()


@pytest.mark.usefixtures("few_runs")
def test_a_quick_answer_leaves_the_halt_of_a_user_s_protocol_open(tmp_path):
    (tmp_path / "mine.py").write_bytes((ROOT / "examples" / "tendermint.py").read_bytes())
    options = "--quick", "--seeds", "1", "--set", "protocol.name=mine.py", "--allow-code"
    done = tclearn("threshold", "small.yaml", *options, "--json")
    rows = one_object(done.stdout)["thresholds"]
    assert (rows["halt"]["tolerated"], rows["halt"]["decided"]) == (1, False)
    assert rows["fork"]["decided"]


@pytest.mark.parametrize(
    "measure",
    [
        lambda: tclearn("threshold", "small.yaml", "--quick", "--out", "out"),
        lambda: api.threshold("small.yaml", out="out", quick=True),
    ],
    ids=["command", "python"],
)
def test_the_folder_is_locked_until_its_last_file_is_written(tmp_path, monkeypatch, measure):
    write, written = ResultDirectory.write, []

    def write_under_lock(directory, name, content):
        with pytest.raises(StoreError, match="another process"):
            ResultDirectory(tmp_path / "out").lock()
        written.append(name)
        write(directory, name, content)

    def stop(*_):
        raise StudyInterruptedError("the search against the model would take long")

    monkeypatch.setattr(ResultDirectory, "write", write_under_lock)
    monkeypatch.setattr(measuring, "_add_model", stop)
    measure()
    assert {"ledger.yaml", "threshold.json", "threshold.html"} <= set(written)
    assert not (tmp_path / "out" / "lock").exists()
