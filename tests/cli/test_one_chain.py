"""Every command that reads a run answers from one verified chain."""

import inspect
import json
import re
import shutil
from itertools import cycle, product, takewhile
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import typer.main

import tclearn as api
from tclearn.cli.app import app
from tclearn.cli_toolkit.archives import MAY_BE_PACKED
from tclearn.ledger.audit import audit_run
from tclearn.ledger.audit.reference import choose_reference
from tclearn.reports.chain.branches import ChainTree
from tclearn.reports.run.report import run_page
from tclearn.simulation.runs.reading import chain
from tests.support import damage
from tests.support.campaign import thinned
from tests.support.damage import DAMAGES, HEIGHT, VICTIM, damaged_copy
from tests.support.program import one_object, tclearn

pytestmark = pytest.mark.slow

SCENARIO = {
    "scenario": "one-chain",
    "seed": 14001,
    "signature": "Ed25519",
    "model": "logistic",
    "hospitals": 4,
    "rounds": 4,
    "training": {"baselines": "none"},
    "ledger": {"checkpoint_every": 2},
}
COLUMNS = list("abcdefghijklmnopqrst")
"""Enough for the weights to carry a watermark."""
LAGS = {"faults": [{"kind": "crash", "hospital": 1, "at": "1 ms"}]}
FORKS = {
    "hospitals": 6,
    "rounds": 2,
    "protocol": {"quorum": 3},
    "expect": {"agreement": "violated"},
    "faults": [{"kind": "partition", "groups": [[1, 2, 3], [4, 5, 6]], "heal": "never"}],
}
"""The second side has more blocks, but they are empty."""


def printed(done, _folder):
    return done.stdout


def keys(*names):
    return lambda done, _folder: [one_object(done.stdout)[name] for name in names]


def written(name):
    return lambda _done, folder: (folder / name).read_bytes()


def verdicts_on_page(_done, folder):
    """The cells with a score in the blocks of the page."""
    page = (folder / "page.html").read_text("utf-8")
    blocks = page[page.index('id="explorer"') :].partition("</section>")[0]
    cells = re.findall(r">(\d+\.\d\W%)</td>", blocks)
    assert cells
    return cells


def principles_of_the_chain(done, _folder):
    """Without the checks that quote the audit, which gives the verdict on the damage."""
    checks = (check for principle in json.loads(done.stdout) for check in principle["checks"])
    return [check for check in checks if "VALID" not in check["found"]]


def divergence(done, _folder):
    return re.findall(r"are the same, height \d+|diverge|cannot be compared", done.stdout)


def screened(done, _folder):
    return [line for line in done.stdout.splitlines() if line.startswith("AUC")]


def opened_result(_done, folder):
    return tclearn("vault", "open", "out", "--key", "../anna.key", "--json", cwd=folder).stdout


def applied_model(_done, folder):
    assert not tclearn("vault", "screen", "../anna", "model", "--out", "out", cwd=folder).returncode
    return opened_result(_done, folder)


LEDGER_READERS = {
    "ledger log": ("run --json", printed),
    "ledger show": (f"run {HEIGHT} --json", printed),
    "ledger model-at": ("run 4 --json", printed),
    "ledger members-at": ("run 4 --json", printed),
    "ledger data-at": ("run 4 --json", printed),
    "ledger recalls": ("run --json", printed),
    "ledger opinions": ("run --json", printed),
    "ledger export": ("run", printed),
    "ledger prove": (f"run {HEIGHT} --out p.tlog-proof", written("p.record")),
    "ledger policy": ("run", printed),
}
"""The commands that only read blocks: their arguments, and how their answer is taken."""
READERS = LEDGER_READERS | {
    "export-model": ("run --out m.safetensors --json", keys("sha256", "height")),
    "watermark embed": (
        "../model.safetensors --run run --owner hospital-2 --key ../key --bits 32 --out m",
        written("m"),
    ),
    "watermark extract": ("../model-hospital-2.safetensors --key ../key --run run --json", printed),
    "watermark trace": ("../copy.safetensors --run run --json", printed),
    "screen": ("run --patients 2", screened),
    "vault model": ("run --for ../anna/public.key --out model", applied_model),
    "vault screen": ("../anna run --out out", opened_result),
    "principles": ("run --json", principles_of_the_chain),
    "report": ("run --out page.html", verdicts_on_page),
    "compare": ("run ../run --verbose", divergence),
}
"""The commands that answer from the chosen chain. Damage to a replica changes no answer."""
JUDGES = {
    "audit": ("run", 1),
    "replay": ("run", 1),
    "share": ("run --out copy", 1),
    "anchor": ("run --out anchor.json", 2),
    "ledger diff": ("run ../run", 1),
    "pack": ("run", 0),
    "sees": ("run", 0),
}
"""The commands that take all replicas, or simulate new ones, with their status on a forgery."""
NAMED_SEGMENT = {"evidence", "check-model", "ledger verify-proof"}
"""The commands that read the segment which the user trusts."""


def make_run(folder, **changes):
    rng = np.random.default_rng(14004)
    table = pd.DataFrame(rng.normal(size=(500, len(COLUMNS))).round(3), columns=COLUMNS)
    table["y"] = np.where(table.a + table.b + rng.normal(size=500) / 2 > 0, "ill", "well")
    table.to_csv(folder / "table.csv", index=False)
    data = {
        "source": str(folder / "table.csv"),
        "label": {"column": "y", "positive": "well"},
        "patient": "each-row",
    }
    return api.run({**SCENARIO, "data": data, **changes}, folder / "run", workers=1)


@pytest.fixture(scope="module")
def world(tmp_path_factory):
    """An intact run, with exported models and a vault beside it."""
    folder = tmp_path_factory.mktemp("chain")
    make_run(folder)
    pd.DataFrame([dict.fromkeys(COLUMNS, 0.5)]).to_csv(folder / "visit.csv", index=False)
    for line in (
        "export-model run --out model.safetensors",
        "export-model run --for hospital-2 --out copy.safetensors",
        "watermark embed model.safetensors --run run --owner hospital-2 --key key --bits 32",
        "vault new anna --key anna.key",
        "vault add anna visit.csv --key anna.key",
    ):
        done = tclearn(*line.split(), cwd=folder)
        assert done.returncode == 0, done.stderr
    return folder


@pytest.fixture
def folder(world, tmp_path):
    return add_folder(world, tmp_path.name)


def add_folder(world, name):
    """A new folder in the world, with the data that a copy of its run needs."""
    (world / name).mkdir()
    shutil.copy(world / "table.csv", world / name)
    return world / name


def ask(command, folder):
    words, take_answer = READERS[command]
    done = tclearn(*command.split(), *words.split(), cwd=folder)
    return (done.returncode, take_answer(done, folder)), done.stderr


@pytest.fixture(scope="module")
def true_answer(world):
    """The answer from the untouched replica of hospital-2. Each replica has its own seals."""
    answers = {}

    def answer(command):
        if command not in answers:
            folder = add_folder(world, f"true {command}")
            ledger = shutil.copytree(world / "run", folder / "run") / "ledger"
            shutil.rmtree(ledger / "hospital-1")
            answers[command] = ask(command, folder)[0]
        return answers[command]

    return answer


def list_commands(group, words=()):
    for name, command in group.commands.items():
        if hasattr(command, "commands"):
            yield from list_commands(command, (*words, name))
        else:
            yield " ".join((*words, name)), inspect.unwrap(command.callback)


def test_every_command_that_reads_a_run_is_in_a_table():
    """A new one belongs into `READERS`, unless it judges all replicas."""

    def takes_run(parameter):
        marks = getattr(parameter.annotation, "__metadata__", ())
        names = (getattr(mark, "metavar", None) or "" for mark in marks)
        return MAY_BE_PACKED in marks or any("RUN" in name for name in names)

    reading = {
        name
        for name, function in list_commands(typer.main.get_command(app))
        if any(map(takes_run, inspect.signature(function).parameters.values()))
    }
    assert reading == {*READERS, *JUDGES, *NAMED_SEGMENT}


ALTERATIONS = [way for way in DAMAGES if way is not damage.remove]  # which gives the true answer
CASES = thinned(
    product(READERS, ALTERATIONS),
    [*product(READERS, [damage.forge_verdict]), *zip(LEDGER_READERS, cycle(ALTERATIONS))],
)


@pytest.mark.campaign
@pytest.mark.parametrize(("command", "way"), CASES)
def test_damage_changes_no_answer_and_the_chain_is_chosen_once(
    world, folder, true_answer, monkeypatch, command, way
):
    expected = true_answer(command)
    assert expected[0] == 0 or command == "ledger data-at"
    damaged_copy(world / "run", folder, way)
    chosen_for = []

    def choose(run):
        chosen_for.append(run)
        return choose_reference(run)

    monkeypatch.setattr(chain, "choose_reference", choose)
    answer, remarks = ask(command, folder)
    assert answer == expected
    assert chosen_for.count(Path("run")) == 1
    # A copy without any trace of its lost blocks looks like one that lags.
    is_noticed = way is not damage.cut_off_with_checkpoints
    assert remarks.count("has 1 damaged replica (hospital-1)") == is_noticed


def test_a_vault_is_screened_with_the_archive_of_a_run(world, folder, true_answer):
    assert tclearn("pack", "../run", "--out", "run.tar.zst", cwd=folder).returncode == 0
    done = tclearn("vault", "screen", "../anna", "run.tar.zst", "--out", "out", cwd=folder)
    assert (done.returncode, opened_result(done, folder)) == true_answer("vault screen")


@pytest.mark.parametrize("command", JUDGES)
def test_a_command_that_takes_all_replicas_gives_its_verdict_on_a_forgery(world, folder, command):
    damaged_copy(world / "run", folder, damage.forge_verdict)
    words, status = JUDGES[command]
    assert tclearn(*command.split(), *words.split(), cwd=folder).returncode == status


def gives_predictions(run):
    """Whether the model of a run gives the risks that the run has stored for T."""
    table, stored = pd.read_csv(run.scenario.data.files[""]), run.predictions
    model = run.model()
    risks = model(model.tensor(table.iloc[stored.row - 1])).softmax(1).detach().numpy()
    return np.allclose(risks, stored[[f"probability_{each}" for each in model.classes]], atol=1e-4)


REPLICAS = [f"hospital-{number}" for number in range(1, 5)]
DAMAGED_REPLICAS = thinned(
    product(DAMAGES, REPLICAS),
    [*product(DAMAGES, ["hospital-1"]), *zip(DAMAGES, cycle(REPLICAS[1:]))],
)


@pytest.fixture(scope="module")
def intact(world):
    return choose_reference(world / "run")


@pytest.fixture(scope="module")
def contributors(world):
    return audit_run(world / "run").model


@pytest.mark.campaign
@pytest.mark.parametrize(("way", "name"), DAMAGED_REPLICAS)
def test_damage_to_any_replica_leaves_the_chain_and_is_all_that_the_audit_blames(
    world, folder, intact, contributors, way, name
):
    run = damaged_copy(world / "run", folder, way, name)
    reference = choose_reference(run)
    assert (reference.state.head, reference.is_intact) == (intact.state.head, True)
    assert reference.directory.name != name
    assert (reference.rivals, reference.others) == ((), ())
    assert gives_predictions(api.load_run(run))

    report = audit_run(run)
    touched = "checkpoint" if way is damage.alter_checkpoint else "00000000.seg"
    blamed = f"ledger/{name}" if way is damage.remove else f"ledger/{name}/{touched}"
    assert {finding.file for finding in report.findings} == {blamed}
    assert not any(finding.culprits for finding in report.findings)
    assert [*(each.replica for each in report.damaged), *report.missing] == [name]
    (branch,) = report.branches
    assert (len(branch.heights), branch.height, report.model) == (3, 5, contributors)


@pytest.mark.parametrize(
    ("way", "first"),
    [
        (damage.forge_verdict, f"from block {HEIGHT} on"),
        (damage.alter_core, f"from block {HEIGHT} on"),
        (damage.flip_bit, f"from block {HEIGHT} on"),
        (damage.cut_off, f"from block {HEIGHT} on"),
        (damage.cut_off_with_checkpoints, f"from block {HEIGHT} on"),
        (damage.alter_genesis, "from block 0 on"),
        (damage.drop_verdict, "or a later one"),
        (damage.alter_checkpoint, "in a checkpoint"),
        (damage.remove, "is missing"),
    ],
)
def test_an_audit_opens_with_the_copy_that_differs_and_the_others(world, folder, way, first):
    damaged_copy(world / "run", folder, way)
    lines = tclearn("audit", "run", "--report", "page.html", cwd=folder).stdout.splitlines()
    assert lines[0].startswith("The replica of hospital-1 ")
    assert first in lines[0]
    details = [line.strip() for line in takewhile(lambda line: line.startswith("  "), lines[1:])]
    others, cheaters, *_ = lines[1 + len(details) :]
    assert bool(details) is (way not in (damage.alter_checkpoint, damage.remove))
    assert others.startswith("The other 3 replicas hold the same blocks 0 to 5")
    assert cheaters.startswith("No hospital is convicted")
    assert not any("found expected" in line for line in lines)
    page = (folder / "page.html").read_text("utf-8").replace("\N{NO-BREAK SPACE}", " ")
    for label, answer in {
        "replicas": [lines[0], *details, others],
        "hospitals": [cheaters],
    }.items():
        shown = page.partition(f"<dt>{label}</dt>")[2].partition("</dd>")[0]
        assert re.findall("<span>(.*?)</span>", shown) == answer


@pytest.mark.parametrize(
    ("way", "shown"), [(damage.forge_verdict, "local 12.3 %"), (damage.drop_verdict, "missing")]
)
def test_a_diff_shows_a_changed_verdict(world, folder, way, shown):
    damaged_copy(world / "run", folder, way)
    done = tclearn("ledger", "diff", "../run", "run", "--json", cwd=folder)
    changed, *others = one_object(done.stdout)["replicas"]
    assert (done.returncode, changed["height"]) == (1, HEIGHT)
    assert changed["field"]["field"] == f"seal.verdicts.{VICTIM}"
    assert shown in changed["field"]["second"]
    assert re.search(r"local-min \d+\.\d %", changed["field"]["first"])
    assert ("has not signed the second" in changed["sentence"]) == (way is damage.forge_verdict)
    assert [each["height"] for each in others] == [None] * 3


def test_a_diff_does_not_take_honest_seals_for_changed_ones_or_a_gap_for_equality(world, folder):
    run = damaged_copy(world / "run", folder, damage.remove)
    assert tclearn("ledger", "diff", world / "run", run).returncode == 3
    replicas = (run / "ledger" / name for name in ("hospital-2", "hospital-3"))
    assert tclearn("ledger", "diff", *replicas).returncode == 0


def test_without_an_intact_copy_the_blocks_are_shown_with_a_warning(world, folder):
    run = shutil.copytree(world / "run", folder / "run")
    for replica in (run / "ledger").iterdir():
        damage.forge_verdict(replica)
    done = tclearn("ledger", "log", run)
    assert (done.returncode, "verdicts may be forged" in done.stderr) == (0, True)
    assert gives_predictions(api.load_run(run))


def test_a_run_whose_first_hospital_lags_scores_and_shows_the_longest_chain(tmp_path):
    run = make_run(tmp_path, **LAGS)
    reference = run.reference
    assert (reference.directory.name, reference.damaged) == ("hospital-2", ())
    assert run.facts.chain_head == reference.state.head.hex()
    assert reference.state.accepted_count == run.facts.accepted > 0
    assert gives_predictions(run)
    assert audit_run(run.path).damaged == ()
    matrix = one_object(tclearn("sees", run.path, "--json").stdout)["matrix"]
    (auditor,) = (row for row in matrix["rows"] if "auditor" in row["observer"])
    assert auditor["updates"] == auditor["updates_of"] > 0


@pytest.fixture(scope="module")
def forked(tmp_path_factory):
    return make_run(tmp_path_factory.mktemp("forked"), **FORKS)


def test_after_a_fork_readers_take_the_scored_side_and_say_so(forked):
    ends = forked.facts.replicas
    assert ends["hospital-4"].height > ends["hospital-1"].height
    assert gives_predictions(forked)
    accepted = forked.blocks[forked.blocks["type"] == "accepted"]
    assert forked.facts.global_score.final == accepted["global_score"].iloc[-1]
    done = tclearn("ledger", "log", forked.path)
    assert "begins at block 1; this output follows the branch of hospital-1" in done.stderr
    first, second = audit_run(forked.path).branches
    assert (len(first.heights), len(second.heights), second.start) == (3, 3, 1)


def test_after_a_fork_damage_does_not_change_the_side(forked, tmp_path):
    run = shutil.copytree(forked.path, tmp_path / "run")
    damage.alter_checkpoint(run / "ledger" / "hospital-1")
    reference = choose_reference(run)
    assert (reference.directory.name, reference.fork_height) == ("hospital-2", 1)


def test_no_other_model_is_given_if_the_scored_side_is_gone(forked, tmp_path):
    run = shutil.copytree(forked.path, tmp_path / "run")
    for number in (1, 2, 3):
        damage.remove(run / "ledger" / f"hospital-{number}")
    done = tclearn("export-model", run, cwd=tmp_path)
    assert (done.returncode, "whose model the run has scored" in done.stderr) == (2, True)
    assert tclearn("export-model", run, "--height", "0", cwd=tmp_path).returncode == 0


def test_a_summary_cannot_shorten_the_chain(world, folder):
    run = shutil.copytree(world / "run", folder / "run")
    stated = json.loads((run / "run.json").read_text("utf-8"))
    damage.cut_off_with_checkpoints(run / "ledger" / "hospital-1")
    stated["chain_head"] = api.load_run(run).blocks["core_hash"][HEIGHT - 1]
    (run / "run.json").write_text(json.dumps(stated), "utf-8")
    assert choose_reference(run).state.ended
    assert f"scored the model of block {HEIGHT - 1}" in tclearn("ledger", "log", run).stderr


def test_a_page_takes_no_altered_block_for_a_fork(world, folder):
    page = run_page(api.load_run(damaged_copy(world / "run", folder, damage.alter_core)))
    parts = (part for section in page.sections for part in section.parts)
    assert [len(part.branches) for part in parts if isinstance(part, ChainTree)] == [1]
    assert page.fork_chart is None
