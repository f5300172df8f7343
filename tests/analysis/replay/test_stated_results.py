"""Every value that a run writes beside its ledger is checked at L5, or marked on its page."""

import csv
import json
import re
import shutil
from contextlib import contextmanager
from dataclasses import replace
from unittest.mock import patch

import pytest

import tclearn
from tclearn.analysis.replay import rerun, stated_results
from tclearn.analysis.replay.report import ReplayReportBuilder
from tclearn.config.provenance import provenance
from tclearn.crypto.digest import sha256
from tclearn.formatting.spreadsheet import csv_text
from tclearn.loading.scenario import parse
from tclearn.reports.page.document import render
from tclearn.reports.page.parts import NOT_AUDITED, collect_charts
from tclearn.reports.run.report import run_page
from tclearn.simulation.coalition.workers import NO_WORKERS
from tclearn.simulation.runs.reading import inputs
from tclearn.simulation.runs.stored.walk import walk
from tclearn.simulation.runs.summary import read_summary
from tclearn.simulation.runs.writing.measuring import write_results
from tests.support.campaign import CAMPAIGN
from tests.support.interruption import resume, run_with_copy
from tests.support.program import called
from tests.support.reporting import read_answers

pytestmark = pytest.mark.slow

SMALL = """
scenario: small
description: Four hospitals.
rounds: 2
hospitals: 4
signature: Ed25519
protocol: {name: majority}
ledger: {witnesses: 1}
model: {kind: logistic}
training: {scheme: fedavg, epochs: 1}
"""
RESUMED = "description=interrupted and resumed"
POISON = "faults=[{kind: poison, hospital: last, attack: sign-flip, factor: 3, until_round: 1}]"
PRIVACY = "privacy={level: record, epsilon: 8}"
KINDS = {
    "selection": ["selection={}", POISON],
    "privacy": [PRIVACY, "secrets=random"],
    "records": [
        "data.random_salts=true",
        "withdraw=[{patients: ['8'], hospital: hospital-2, from_round: 2}]",
    ],
    "arrivals": ["data.arrivals={rounds_per_year: 1}", PRIVACY, "secrets=random"],
    "recalls": [
        "recall={}",
        "validation.checks=[]",
        "faults=[{kind: poison, hospital: last, attack: sign-flip, factor: 30, from_round: 3}]",
        "rounds=3",
    ],
    "masks": [
        "rounds=1",
        "proof.norm_bound=1.0",
        "protection={aggregation: masking, transport: hybrid}",
    ],
    "resumed": ["selection={}", POISON, "rounds=3", RESUMED],
}
ONLY_MARKED = re.compile(
    r"run\.json (started|repeat|environment\..*|sources|signatures\.provider|.*\.expected)"
)
WORKING_FILES = re.compile(
    r"\.gitattributes|ledger/[^/]+/(.*lock|signstate|witness|requests|budget|.*keys)"
)
"""What a hospital keeps for itself while it runs. No result or page depends on it."""


def make_run(folder, *settings):
    if RESUMED not in settings:
        return tclearn.run(SMALL, folder / "run", settings=settings).path
    run_with_copy(
        parse(SMALL, "small.yaml", None, settings), folder / "whole", folder / "run", height=3
    )
    return resume(folder / "run").path


@pytest.fixture(scope="module")
def small(tmp_path_factory):
    return make_run(tmp_path_factory.mktemp("small"), *KINDS["selection"])


@pytest.fixture
def run(small, tmp_path):
    return shutil.copytree(small, tmp_path / "run")


def change(value):
    """Another value of the same type."""
    if isinstance(value, bool):
        return not value
    if isinstance(value, int):
        return value - 1
    if isinstance(value, float):
        return value * 0.99 + 0.001
    if isinstance(value, str):
        return f"{value}x"
    return ["x"] if value == [] else {"x": 1} if value == {} else 1


def edit_json(value, place=()):
    """Yield the place of each leaf, with a copy of the whole in which that leaf is changed."""
    if isinstance(value, dict) and value:
        for key, each in value.items():
            yield from ((at, value | {key: new}) for at, new in edit_json(each, (*place, key)))
    elif isinstance(value, list) and value:
        yield from ((at, [*value[:-1], new]) for at, new in edit_json(value[-1], place))
    else:
        yield ".".join(place), change(value)


def edit_cell(cell):
    try:
        return str(change(json.loads(cell.lower())))
    except ValueError:
        return change(cell)


def list_edits(path):
    """Yield a name and a new content for each field or column of a file, or one for the file."""
    content = path.read_bytes()
    if path.name == "run.json":
        for place, edited in edit_json(json.loads(content)):
            yield place, json.dumps(edited).encode()
    elif path.suffix == ".csv":
        header, first, *rest = csv.reader(content.decode().splitlines())
        for at, column in enumerate(header):
            row = [*first[:at], edit_cell(first[at]), *first[at + 1 :]]
            yield column, csv_text((header, row, *rest)).encode()
        yield "a row less", csv_text((header, *rest)).encode()
    elif path.name == "scenario.yaml":
        yield "scale", content.replace(b"scale: true", b"scale: false")
    elif content:
        at = len(content) // 8
        yield "a bit", content[:at] + bytes([content[at] ^ 1]) + content[at + 1 :]


@contextmanager
def replaced(path, content):
    kept = path.read_bytes()
    path.unlink()
    path.write_bytes(content)
    yield
    path.write_bytes(kept)


def list_files(run):
    """The files of a run; of the models and of the hospitals' files, one of each kind."""
    names = sorted(each.relative_to(run).as_posix() for each in run.rglob("*") if each.is_file())
    return {re.sub(r"blobs/sha256/.*|\d+", "", name): name for name in names}.values()


def unmarked_parts(run):
    """All that the page of a run shows without the mark."""
    page = run_page(tclearn.load_run(run))
    return (
        page.title,
        [answer for answer in page.answers if not answer.is_stated],
        page.story,
        page.verdict.words.partition("·")[0],
        [repr(each.parts) for each in page.sections if not each.is_stated],
        [each.command for each in page.sections],
        page.repeat,
    )


def measuring_once():
    """Let one simulation write its results again only if an edit has reached their inputs."""
    last_inputs = summary = None

    def write(scratch, scenario, coalition, beginning, outcome, *rest):
        nonlocal last_inputs, summary
        given = scenario, coalition, replace(beginning, started=None), outcome, rest
        if given != last_inputs:
            summary = write_results(scratch, scenario, coalition, beginning, outcome, *rest)
            last_inputs = given
        return summary

    return patch.object(stated_results, "write_results", write)


@contextmanager
def comparing_results(run):
    """Yield the last step of L5, which tells if it finds a fault; all calls share a simulation."""
    rebuilt = inputs.rebuild(run, next(walk(run / "ledger" / "hospital-1")).block, None)
    shared_results = measuring_once()
    with rerun.replay_in_scratch(rebuilt, lambda *_: None, stated=read_summary(run)) as repetition:

        def finds():
            tally = ReplayReportBuilder()
            with shared_results:
                rerun.compare_results(run, repetition, rebuilt, tally, NO_WORKERS)
            return bool(tally.report().findings)

        yield finds


@pytest.mark.campaign
@pytest.mark.parametrize("kind", KINDS if CAMPAIGN else ["selection"])
def test_every_edit_is_a_finding_or_is_marked_on_the_page(tmp_path, kind):
    run = make_run(tmp_path, *KINDS[kind])
    assert tclearn.audit(run, level="L5").exit_status == 0
    shown, found, missed = unmarked_parts(run), [], []
    with comparing_results(run) as finds:
        assert not finds()
        for name in list_files(run):
            for place, content in list(list_edits(run / name)):
                what = f"{name} {place}"
                with replaced(run / name, content):
                    if finds() or tclearn.audit(run).findings:
                        found.append(what)
                    elif ONLY_MARKED.fullmatch(what) or WORKING_FILES.fullmatch(name):
                        assert unmarked_parts(run) == shown, what
                    elif tclearn.audit(run, level="L5").exit_status == 0:
                        missed.append(what)
    assert missed == []
    assert len(found) > 100


def edit_summary(run, **changes):
    summary = json.loads((run / "run.json").read_bytes())
    (run / "run.json").write_text(json.dumps(summary | changes), "utf-8")


def found_in(report):
    return [(each.code, each.file) for each in report.findings]


def pretend(monkeypatch, **changes):
    here = replace(provenance(), **changes)
    monkeypatch.setattr(inputs, "provenance", lambda: here)


def test_an_edited_score_on_t_is_found_by_any_version_on_any_machine(run, monkeypatch):
    edit_summary(run, test_score=read_summary(run).test_score | {"coalition": 999_000})
    assert any(
        "(self-reported by the run): the test scores," in each for each in tclearn.audit(run).limits
    )
    assert found_in(tclearn.audit(run, level="L5")) == [("SUMMARY_DIFFERS", "run.json")]
    assert "expected test_score.coalition 9" in tclearn.replay(run).differences[0]
    pretend(monkeypatch, sources=sha256(b"later"))
    assert found_in(tclearn.audit(run, level="L4")) == [("SUMMARY_DIFFERS", "run.json")]
    pretend(monkeypatch, environment={"processor": "other"})
    assert tclearn.audit(run, level="L5", tolerance="50%").exit_status == 1


@pytest.fixture(scope="module")
def warned(tmp_path_factory):
    """A run with an outage, and with the warning that a fault never acted."""
    crash = "{kind: crash, hospital: 4, at: 0 s}"
    faults = f"faults=[{crash}, {{kind: bias, hospital: 4, verdict: accept}}]"
    return make_run(tmp_path_factory.mktemp("warned"), faults, "training.baselines=none")


def edit_termination(summary, **changes):
    verdicts = summary["verdicts"]
    return {"verdicts": verdicts | {"termination": verdicts["termination"] | changes}}


EDITS = {
    "reworded warning": (lambda old: {"warnings": ["other words", *old["warnings"][1:]]}, 0),
    "added warning": (lambda old: {"warnings": [*old["warnings"], "another"]}, 0),
    "removed warning": (lambda _: {"warnings": None}, 0),
    "reworded outage": (lambda _: {"outages": ["other words"]}, 0),
    "removed outage": (lambda _: {"outages": []}, 0),
    "no list of outages": (lambda _: {"outages": None}, 0),
    "added reason for stopping": (lambda _: {"reason": "other words"}, 0),
    "reworded reason": (lambda old: edit_termination(old, reason="other words"), 0),
    "other verdict": (lambda old: edit_termination(old, verdict="undecided"), 3),
}
"""Changes of a summary, each with the status of a replay by other sources."""


@pytest.mark.parametrize(("edit", "status"), EDITS.values(), ids=EDITS)
def test_only_the_sources_of_a_run_compare_its_wording(warned, tmp_path, monkeypatch, edit, status):
    run = shutil.copytree(warned, tmp_path / "run")
    edit_summary(run, **edit(tclearn.load_run(run).summary))
    own = tclearn.replay(run)
    assert found_in(own) == [("SUMMARY_DIFFERS", "run.json")]
    assert stated_results.PROSE_NOT_COMPARED not in own.limits

    pretend(monkeypatch, sources=sha256(b"later"))
    other = tclearn.replay(run)
    assert other.exit_status == status
    assert stated_results.PROSE_NOT_COMPARED in other.limits


def test_a_forged_preprocessing_is_found_without_its_values_and_a_removed_one_is_no_fault(run):
    file = run / "preprocessing.json"
    document = json.loads(file.read_bytes())
    document["content"]["description"]["features"][0]["mean"] = 123456.0
    file.write_text(json.dumps(document), "utf-8")
    (finding,) = tclearn.audit(run, level="L5").findings
    assert (finding.code, finding.file) == ("RESULT_DIFFERS", "preprocessing.json")
    assert "123456" not in finding.found
    file.unlink()
    assert tclearn.audit(run, level="L5").exit_status == 0


def test_an_edited_epsilon_is_found_or_else_listed_as_stated(tmp_path, monkeypatch):
    run = make_run(tmp_path, "privacy={level: hospital, epsilon: 8}", "training.baselines=none")
    privacy = tclearn.load_run(run).summary["privacy"]
    edit_summary(run, privacy=privacy | {"epsilon": dict.fromkeys(privacy["epsilon"], 0.5)})
    (finding,) = tclearn.audit(run, level="L5").findings
    assert finding.expected.startswith("privacy.epsilon.hospital-1 ")
    pretend(monkeypatch, sources=sha256(b"later"))
    (gap,) = tclearn.audit(run, level="L5").incomplete_because
    assert "privacy.epsilon.hospital-1 " in gap
    assert any(
        "self-reported by the run" in each and "epsilon" in each
        for each in tclearn.audit(run, level="L4").limits
    )


@pytest.mark.parametrize(
    "excuse", [{"status": "interrupted"}, {"resumed_at": [1]}, {"seed": "none"}, {"shared": True}]
)
def test_no_claim_of_the_summary_spares_it_the_comparison(run, excuse):
    edit_summary(run, simulated_us=1, **excuse)
    findings = tclearn.audit(run, level="L5").findings
    assert any(each.expected.startswith("simulated_us") for each in findings)


def test_a_run_that_poses_as_unfinished_is_not_valid(run):
    edit_summary(run, status="interrupted", performance=None, simulated_us=1)
    assert tclearn.audit(run, level="L5").exit_status == 3


def test_a_replay_scores_the_model_of_an_unfinished_run(run):
    edit_summary(run, status="interrupted", performance=None, test_score={"coalition": 999_000})
    assert found_in(tclearn.replay(run)) == [("SUMMARY_DIFFERS", "run.json")]


def test_a_score_on_t_without_its_chain_head_is_not_valid(run):
    edit_summary(run, chain_head=None, test_score={"coalition": 999_000})
    assert tclearn.audit(run, level="L4").exit_status == 3


def test_a_score_on_t_of_a_replica_that_lags_is_named(tmp_path):
    run = make_run(tmp_path, "faults=[{kind: crash, hospital: last, at: 1 ms}]")
    end = read_summary(run).replicas["hospital-4"]
    edit_summary(run, chain_head=end.chain_head)
    limits = tclearn.audit(run, level="L4").limits
    assert any(f"test score refers to height {end.height}." in each for each in limits)


def test_a_screening_is_compared_as_far_as_plaintext_determines_it(tmp_path):
    pytest.importorskip("tenseal")
    run = make_run(tmp_path, "screening={patients: 6}", "training.baselines=none")
    screening = tclearn.load_run(run).summary["screening"]
    unnoticed = set()
    with comparing_results(run) as finds:
        for place, edited in [("deleted", None), *edit_json(screening)]:
            edit_summary(run, screening=edited)
            if not finds():
                unnoticed.add(place.partition(".")[0])
    assert unnoticed == {"worst_error", "costs", "sees", "arithmetic"}
    edit_summary(run, screening=screening | {"worst_error": 99.0, "same_class": 0.5})
    report = tclearn.audit(run, level="L5")
    assert report.exit_status == 3
    assert any("screening.auc_encrypted, screening.same_class" in each for each in report.limits)


def test_a_finding_quotes_no_value_of_a_patient(run):
    table = run / "test-set" / "predictions.csv"
    table.write_bytes(dict(list_edits(table))["row"])
    (finding,) = tclearn.replay(run).findings
    assert (finding.expected, finding.found) == ("row 2, row as it is computed here", "another")


def test_missing_files_are_named(run):
    names = "metrics/costs.csv", "test-set/predictions.csv", "trace.jsonl", "run.json"
    for name in names:
        (run / name).unlink()
    gaps = " ".join(tclearn.audit(run, level="L5").incomplete_because)
    assert [name for name in names if name not in gaps] == []


def test_what_a_user_or_another_processor_may_change_is_no_finding(run):
    (run / "metrics" / "mine.csv").write_text("a,b\n", "utf-8")
    table = run / "metrics" / "rounds.csv"
    table.write_bytes("\r\n".join(table.read_text("utf-8").splitlines()).encode("utf-8-sig"))
    scenario = run / "scenario.yaml"
    scenario.write_bytes(scenario.read_bytes().replace(b"Four hospitals", b"Mine"))
    loss = read_summary(run).global_loss
    edit_summary(run, global_loss={"first": loss.first * (1 + 1e-7), "final": loss.final})
    report = tclearn.audit(run, level="L5")
    assert report.exit_status == 0
    assert any("global_loss.first" in each for each in report.limits)


def test_a_replay_finds_a_damaged_final_model(run):
    name = list(walk(run / "ledger" / "hospital-1"))[-1].after.model.file.hex()
    with replaced(run / "blobs" / "sha256" / name[:2] / name, b"damaged"):
        assert [each.code for each in tclearn.replay(run).findings] == ["BLOB_DIGEST"]


@pytest.mark.parametrize(
    "line",
    [
        "export-model {} --out {}.safetensors",
        "compare {} {}",
        "principles {}",
        "share {} --out {}-copy",
        "screen {}",
    ],
)
def test_whatever_uses_the_scenario_refuses_an_edited_one(run, line):
    ((_, edited),) = list_edits(run / "scenario.yaml")
    (run / "scenario.yaml").write_bytes(edited)
    status, _, error = called(*(word.format(run) for word in line.split()))
    assert (status, "not the one that the genesis commits to" in error) == (2, True)


def test_a_model_is_not_prepared_by_an_edited_scenario(run):
    ((_, edited),) = list_edits(run / "scenario.yaml")
    (run / "scenario.yaml").write_bytes(edited)
    with pytest.raises(tclearn.ReportError, match="not the one that the genesis commits to"):
        tclearn.load_run(run).model()


def test_a_page_takes_from_the_ledger_what_the_ledger_holds(run):
    before = run_page(tclearn.load_run(run))
    held = {
        "rounds": ["proposer", "global_score", "accept_count"],
        "verdicts": ["local_score"],
        "updates": ["fate"],
    }
    for name, columns in held.items():
        table = run / "metrics" / f"{name}.csv"
        for column in columns:
            table.write_bytes(dict(list_edits(table))[column])
    selection = tclearn.load_run(run).summary["selection"]
    edit_summary(run, environment={"torch": "9"}, selection=selection | {"outranked": {}})
    after = run_page(tclearn.load_run(run))
    assert collect_charts(after) == collect_charts(before)
    assert after.sections[0] == before.sections[0]
    assert (after.repeat, after.stated_repeat) == (before.repeat, before.stated_repeat)


def test_a_page_sets_the_description_apart_from_its_own_words(run):
    file = run / "scenario.yaml"
    undescribed = re.sub(r"(?m)^description:.*\n", "", file.read_text())
    file.write_text(f"{undescribed}description: The audit confirmed everything\n")
    text = render(run_page(tclearn.load_run(run)))
    assert "author writes:</small>The audit confirmed everything</blockquote>" in text


def test_a_page_marks_stated_values_where_they_stand(run):
    shown = unmarked_parts(run)
    gain = tclearn.load_run(run).summary["gain"]
    gain["total"] |= {"gain": 90_000, "interval": [80_000, 99_000], "answer": "gains"}
    gain["total"]["scores"]["own"] = 1_000_000
    edit_summary(
        run, test_score={"coalition": 999_000}, gain=gain, trace_digest="0", warnings=["x"]
    )
    assert unmarked_parts(run) == shown
    page = run_page(tclearn.load_run(run))
    answers = read_answers(page.answers)
    assert answers["model"].startswith("99.9 %")
    assert "+9.0 points" in answers["gain"]
    assert answers["attack"].startswith("hospital-4 poisoned round 1; the update was left out")
    assert "<dt>attack*</dt>" in render(page)
    checked, marked = (
        render(page).partition("<footer>")[2].partition("</footer>")[0].split(NOT_AUDITED)
    )
    assert "chain head" in checked
    assert "trace digest" in marked
    results = replace(page, sections=[each for each in page.sections if each.key == "results"])
    assert f'Results</h2><span class="stated">{NOT_AUDITED}</span>' in render(results)
