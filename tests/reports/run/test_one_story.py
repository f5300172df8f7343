"""The terminal, the page, `compare`, `principles` and `ledger show` tell one story of a run."""

import os
import re
import shutil
from dataclasses import replace
from functools import cache

import pytest

from tclearn import compare, load_run
from tclearn.analysis.assessment.run_measurements import measure
from tclearn.analysis.ending import own_audit
from tclearn.analysis.ending.run_ending import LedgerStatus, RoundCounts, read_ending
from tclearn.analysis.ending.tables import read_tables
from tclearn.formatting.terminal import plain
from tclearn.ledger.audit import audit_run
from tclearn.ledger.storage.blobs import BlobStore
from tclearn.reports.answers import show_answers
from tclearn.reports.chain import votes
from tclearn.reports.chain.picture import draw_chain
from tclearn.reports.console.run import run_output
from tclearn.reports.page.parts import collect_diagrams
from tclearn.reports.run.ending_text import describe_ledger_status
from tclearn.reports.run.principles import principles
from tclearn.reports.run.report import run_page
from tests.support.program import tclearn
from tests.support.recorded import recorded
from tests.support.reporting import read_answers
from tests.support.systems import needs_fifos

pytestmark = pytest.mark.slow

POISON = "kind: poison, hospital: 2, attack: sign-flip"
RUNS = {
    "halt": ["rounds=10", "faults=[{kind: silence, hospital: [3, 4], from_round: 3}]"],
    "crashed": ["faults=[{kind: crash, hospital: [3, 4], at: 1 ms}]"],
    "minority": [
        "protocol.name=pbft",
        "faults=[{kind: partition, groups: [[1, 2, 3], [4]], heal: never}]",
    ],
    "colluder": [f"faults=[{{kind: collude, hospitals: [2]}}, {{{POISON}, factor: 50}}]"],
    "rejecter": ["faults=[{kind: bias, hospital: 4, verdict: reject}]"],
    "rejecters": ["faults=[{kind: bias, hospital: [1, 2, 4], verdict: reject, until_round: 1}]"],
    "accepter": ["faults=[{kind: bias, hospital: 1, verdict: accept}]"],
    "unheard": [
        "protocol.name=pbft",
        (
            "faults=[{kind: bias, hospital: 4, verdict: reject},"
            " {kind: firewall, senders: [4], receivers: [1]}]"
        ),
    ],
    "shrunk": [
        "hospitals=7",
        "rounds=6",
        "notices=[{kind: leave, hospital: 7, from_round: 1}]",
        "faults=[{kind: silence, hospital: [1, 2], from_round: 4}]",
    ],
    "fork": ["faults=[{kind: split}]"],
    "weak": [f"faults=[{{{POISON}, factor: 0.001}}]"],
    "rollback": [
        "faults=[{kind: poison, hospital: 1, attack: sign-flip, factor: 50}]",
        "validation.checks=[]",
        "notices=[{kind: roll-back, hospital: 2, from_round: 2, reason: worse}]",
    ],
    "clipped": ["proof.norm_bound=2", f"faults=[{{{POISON}, factor: 1000}}]"],
    "poisoners": [
        "rounds=4",
        "faults=[{kind: poison, hospital: [2, 3, 4], attack: sign-flip, factor: 50}]",
    ],
}


@pytest.fixture(scope="module")
def get_run(tmp_path_factory):
    @cache
    def get(name):
        settings = "rounds=2", "training.baselines=none", *RUNS[name]
        return load_run(recorded(tmp_path_factory.mktemp(name), *settings))

    return get


def read_terminal(run):
    return " ".join(plain(run_output(run, "").parts).split())


def read_votes(tree, *annotations):
    """The cells of the table of votes after the genesis, by the label of their row."""
    rows = re.findall(
        r'(?s)scope="row"[^>]*><span>(.*?)</span>(.*?)</tr>', draw_chain(tree, *annotations)
    )
    return {name: re.findall("<td[^>]*>(.*?)</td>", cells)[1:] for name, cells in rows}


@pytest.mark.parametrize(
    ("name", "fate", "left_behind", "convicted_count"),
    [
        ("halt", LedgerStatus.HALTED, (), 0),
        ("minority", LedgerStatus.COMPLETE, ("hospital-4",), 0),
        ("colluder", LedgerStatus.COMPLETE, (), 1),
        ("unheard", LedgerStatus.COMPLETE, (), 1),
        ("fork", LedgerStatus.FORKED, (), 2),
    ],
)
def test_the_ending_is_that_of_the_audit(get_run, name, fate, left_behind, convicted_count):
    run = get_run(name)
    ending = read_ending(run)
    assert (ending.ledger, ending.left_behind) == (fate, left_behind)
    assert len(ending.convicted) == convicted_count
    assert ending == read_ending(run, audit_run(run.path))


@pytest.mark.parametrize(("name", "is_audited"), [("accepter", True), ("halt", False)])
def test_a_run_audits_itself_only_with_a_byzantine_hospital(get_run, name, is_audited):
    run = get_run(name)
    assert (own_audit.audit_if_needed(run, read_tables(run.path)) is not None) == is_audited


def test_a_halt_counts_the_last_members(get_run):
    run = get_run("shrunk")  # the seven founders would survive two silent hospitals
    assert "5 of 6" in read_terminal(run)


def test_a_halt_after_the_last_round_says_what_is_missing(get_run):
    ending = replace(read_ending(get_run("halt")), rounds=RoundCounts(2, 2, 2, 0))
    assert "end block" in describe_ledger_status(ending)


@pytest.mark.parametrize(
    ("name", "invariant", "slot"),
    [("fork", "agreement", 1), ("weak", "containment", 2), ("halt", "termination", None)],
)
def test_a_violation_knows_its_slot(get_run, name, invariant, slot):
    assert get_run(name).facts.verdicts[invariant].slot == slot


def test_a_violation_that_names_no_slot_is_drawn_by_its_time(get_run, tmp_path):
    run = get_run("weak")
    summary = shutil.copytree(run.path, tmp_path / "run") / "run.json"
    summary.write_text(summary.read_text().replace(" at height 2 ", " "))
    diagrams = collect_diagrams(run_page(load_run(summary.parent)))
    assert [each.slot for each in diagrams if "violation of containment" in each.title] == [2]


@pytest.mark.parametrize("name", ["halt", "fork", "weak"])
def test_the_page_opens_with_the_answers_of_the_terminal_and_marks_them(get_run, name):
    run = get_run(name)
    answers = run_page(run).answers
    assert {"ledger", "attack", "model"} <= {answer.label for answer in answers}
    assert all(answer.is_stated for answer in answers)
    assert " ".join(plain(show_answers(answers)).split()) in read_terminal(run)


def test_a_halt_counts_the_planned_rounds_and_names_the_missing(get_run):
    run = get_run("halt")
    page = run_page(run)
    for text in read_terminal(run), read_answers(page.answers)["ledger"]:
        assert "halted after 2 of 10 rounds" in text
        assert "3 of 4" in text


@pytest.mark.parametrize(
    ("name", "height", "state"), [("halt", 3, "silent"), ("crashed", 1, "down")]
)
def test_the_picture_of_a_halt_ends_with_the_undecided_slot(get_run, name, height, state):
    page = run_page(get_run(name))
    assert f"block {height}: never decided" in draw_chain(page.picture, page.annotations)
    rows = read_votes(page.picture, page.annotations).values()
    assert [row[height - 1] for row in rows] == ["waits", "waits", state, state]


@pytest.mark.parametrize("name", ["minority", "fork"])
def test_a_ledger_that_did_not_halt_has_no_undecided_slot(get_run, name):
    assert run_page(get_run(name)).annotations.open_slot is None


def test_a_block_that_is_missing_from_the_files_is_not_called_undecided(get_run):
    run = get_run("halt")
    ends = {name: replace(end, height=3) for name, end in run.facts.replicas.items()}
    cut = type(run)(run.path, run.summary, replace(run.facts, replicas=ends))
    assert run_page(cut).annotations.open_slot is None


def test_a_ledger_that_a_quorum_finished_is_not_called_halted(get_run):
    run = get_run("minority")
    comparison = " ".join(repr(compare(run, get_run("weak"))).split())
    for text in read_terminal(run), read_answers(run_page(run).answers)["ledger"], comparison:
        assert "left hospital-4 behind" in text
        assert "halted" not in text
    early = type(run)(run.path, run.summary, replace(run.facts, accounts=None))
    assert read_ending(early).left_behind == ("hospital-4",)


def test_a_false_verdict_convicts_its_signer_and_leaves_the_ledger_intact(get_run):
    run = get_run("colluder")
    assert not run.facts.accused
    assert "convicts hospital-2" in read_terminal(run)
    assert "no signed evidence" not in read_terminal(run)

    page = run_page(run)
    assert "ledger intact" in page.verdict.words
    assert "INVALID" not in page.verdict.words
    assert "INVALID" in page.verdict.label
    checks = {check.asks: check for each in principles(measure(run), None) for check in each.checks}
    assert checks["models and records are authentic"].met
    assert "hospital-2" in checks["evidence convicts only Byzantine hospitals"].metric

    shown = tclearn("ledger", "show", run.path, "2").stdout
    assert re.findall(r"(hospital-\d) +yes !", shown) == ["hospital-2"]
    assert "poisoned inputs" not in shown


def test_the_votes_show_on_which_set_a_model_failed(get_run):
    tree = run_page(get_run("colluder")).picture
    assert read_votes(tree)["hospital-1"] == ["✓ ✓", "✕ \N{EN DASH}", "✓"]
    assert read_votes(tree)["hospital-2"] == ["✓ ✓", "✓ \N{EN DASH}!", "✓"]
    assert "!" not in str(read_votes(replace(tree, faults=())))
    assert read_votes(run_page(get_run("rejecter")).picture)["hospital-4"][0] == "✓ ✕!"


def test_many_voters_share_rows_and_the_liars_come_first(get_run, monkeypatch):
    tree = run_page(get_run("colluder")).picture
    monkeypatch.setattr(votes, "ROWS_MAX", 2)
    assert list(read_votes(tree)) == ["hospital-2", "3 hospitals"]
    monkeypatch.setattr(votes, "ROWS_MAX", 1)
    assert "and 3 other hospitals" in draw_chain(tree)


def test_accepted_poison_is_marked_and_stated_once_in_its_own_slot(get_run):
    run = get_run("weak")
    page = run_page(run)
    assert re.findall(r'title="block (\d): accepted with a', draw_chain(page.picture)) == ["2"]
    assert [each.slot for each in collect_diagrams(page) if "containment" in each.title] == [2]
    texts = (
        *read_answers(page.answers).values(),
        page.verdict.reason,
        *(section.words for section in page.sections),
    )
    assert " ".join(texts).count(run.facts.verdicts["containment"].reason) == 1
    assert re.search("poisoned inputs +hospital-2", tclearn("ledger", "show", run.path, "2").stdout)


def test_withdrawn_models_are_counted_and_the_line_returns_to_the_first_score(get_run):
    run = get_run("rollback")
    page = run_page(run)
    assert read_ending(run).rounds == RoundCounts(planned=2, decided=2, accepted=2, withdrawn=2)
    assert "2 withdrawn later" in read_answers(page.answers)["ledger"]
    assert "2 withdrawn later" in read_terminal(run)
    assert "initial model remains" in read_terminal(run)
    points = re.findall(r">([\d.]+)</text>", draw_chain(page.picture))
    assert len(points) == 3
    assert points[-1] == f"{run.facts.global_score.final / 10_000:.1f}"


def test_a_run_says_that_the_norm_bound_cut_the_poison(get_run):
    assert "clip the poison" in read_terminal(get_run("clipped"))
    assert "clip" not in read_terminal(get_run("weak"))


def test_a_swapped_model_file_is_named_with_a_warning(tmp_path):
    run = load_run(recorded(tmp_path, "rounds=1", "faults=[]", "training.baselines=none"))
    assert "warning " not in tclearn("ledger", "model-at", run.path, "1").stdout
    store = BlobStore(run.path / "blobs")
    initial, trained = (store.path(each.model.file) for each in run.reference.state.models)
    trained.unlink()
    trained.write_bytes(initial.read_bytes())
    assert "warning " in tclearn("ledger", "model-at", run.path, "1").stdout


@needs_fifos
def test_a_block_is_shown_although_a_table_is_a_pipe(get_run, tmp_path):
    run = shutil.copytree(get_run("weak").path, tmp_path / "run")
    (run / "metrics" / "updates.csv").unlink()
    os.mkfifo(run / "metrics" / "updates.csv")
    assert tclearn("ledger", "show", run, "2").returncode == 0


def test_a_diagram_names_all_who_are_convicted_in_its_slot(get_run):
    diagrams = collect_diagrams(run_page(get_run("rejecters")))
    (summary,) = (diagram.summary for diagram in diagrams if diagram.slot == 1)
    assert "hospital-1, hospital-2 and hospital-4 are convicted" in summary
    assert not re.search("[0-9a-f]{12}", summary)
