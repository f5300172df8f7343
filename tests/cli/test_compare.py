"""``tclearn compare``: runs side by side, and where two chains of one genesis part."""

import json
import shutil
from dataclasses import replace
from itertools import permutations
from pathlib import Path
from typing import Any

import pytest

from tclearn import load_run
from tclearn.analysis.assessment.security_comparison import compare_with_security
from tclearn.analysis.replay.comparison import RUNS_MAX, ComparisonRow, compare
from tclearn.cli.commands.reports import compare as compare_command
from tclearn.cli_toolkit.output import show
from tclearn.config.errors import ScenarioError
from tclearn.ledger.format.block import core_hash, decode_block, encode_block
from tclearn.ledger.storage.segments import LedgerWriter, StoredRecord, read_records
from tests.support.program import one_object, tclearn
from tests.support.recorded import END, recorded

pytestmark = pytest.mark.slow

BRIEF = "rounds=1", "faults=[]", "training.baselines=none"


@pytest.fixture(scope="module")
def one(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return recorded(tmp_path_factory.mktemp("one"))


@pytest.fixture(scope="module")
def other(tmp_path_factory: pytest.TempPathFactory) -> Path:
    more = ["seed=8", "rounds=3", "faults=[]", "training.epochs=2"]
    return recorded(tmp_path_factory.mktemp("other"), *more)


def compared(*runs: Path) -> dict[str, dict[str, ComparisonRow]]:
    found = compare([load_run(run) for run in runs])
    return {name: {line.name: line for line in lines} for name, lines in found.sections.items()}


def test_only_the_keys_that_differ_are_shown(one: Path, other: Path) -> None:
    scenario = compared(one, other)["scenario"]
    fault = {name for name in scenario if name.startswith("faults.0.")}
    assert scenario.keys() - fault == {"seed", "rounds", "training.epochs"}
    assert scenario["seed"].values == ("7", "8")
    assert scenario["faults.0.attack"].values == ("sign-flip", None)


def test_the_numbers_are_those_of_the_runs(one: Path, other: Path) -> None:
    sections = compared(one, other)
    runs = [load_run(one), load_run(other)]
    for number, run in enumerate(runs):
        outcome, messages = sections["outcome"], sections["messages"]
        assert outcome["models accepted"].values[number] == run.summary["accepted"]
        final = run.summary["global_score"]["final"]
        assert outcome["score on G, final"].values[number] == final
        assert messages["bytes"].values[number] == run.messages["size_bytes"].sum()
        assert sections["rounds"]["heights"].values[number] == len(run.rounds)
        longest = max(run.rounds["decided_us"].diff().max(), run.rounds["decided_us"].iloc[0])
        assert sections["rounds"]["time of a round, longest"].values[number] == longest
        trained = run.stages[run.stages["stage"] == "train"]["busy_us"].sum()
        assert sections["computing"]["train"].values[number] == trained
        local = run.scores("local").loc[3]
        assert sections["scores"]["score on L, worst hospital"].values[number] == local.min()
    assert {line.values for line in sections["verdicts"].values()} == {("held", "held")}


@pytest.mark.parametrize(
    ("values", "better", "best", "worst"),
    [
        ((3, 1, 2), "more", (0,), (1,)),
        ((3, 1, 2), "less", (1,), (0,)),
        ((2, 2, 1), "more", (0, 1), (2,)),
        ((2, 2), "more", (), ()),
        ((None, 2), "less", (), ()),
        ((None, 2, 1), "less", (2,), (1,)),
        ((1, 2), None, (), ()),
    ],
)
def test_the_best_and_the_worst_are_marked_where_there_are_such(
    values: tuple[int | None, ...], better: Any, best: tuple[int, ...], worst: tuple[int, ...]
) -> None:
    line = ComparisonRow("x", "count", values, better)
    assert (line.best, line.worst) == (best, worst)


def test_the_program_prints_a_table_or_one_object(one: Path, other: Path, tmp_path: Path) -> None:
    done = tclearn("compare", one, other, cwd=tmp_path)
    assert (done.returncode, done.stderr) == (0, "")
    assert "verifiability" not in done.stdout
    full = tclearn("compare", one, other, "--verbose", variables={"COLUMNS": "400"}).stdout
    assert "score on G, final" in full
    assert "verifiability" in full
    done = tclearn("compare", one, other, "--json", cwd=tmp_path)
    found = one_object(done.stdout)
    assert found["runs"] == [str(one), str(other)]
    assert found["parting"]["height"] == 0
    lines = {line["name"]: line for line in found["sections"]["outcome"]}
    assert lines["models accepted"]["values"] == [3, 3]


def test_scores_of_other_patients_are_not_ranked(one: Path, other: Path) -> None:
    rows = [row for section in compared(one, other).values() for row in section.values()]
    scores = [row for row in rows if row.unit in ("ppm", "loss")]
    assert any(len(set(row.values)) > 1 for row in scores)
    assert [row.name for row in scores if row.best or row.worst] == []


def test_scores_of_the_same_patients_are_ranked(one: Path, tmp_path: Path) -> None:
    untrained = recorded(tmp_path, "rounds=1", "faults=[]", "training.learning_rate=0.000001")
    sections = compared(untrained, one)
    rows = {**sections["outcome"], **sections["scores"]}
    for name in ("score on T", "score on G, final", "loss on G, final", "score on L, mean"):
        assert (rows[name].best, rows[name].worst) == ((1,), (0,)), name

    # Unknown patients do not count as the same.
    (untrained / "test-set" / "predictions.csv").unlink()
    assert compared(untrained, one)["outcome"]["score on T"].best == ()


def test_many_runs_with_long_names_fit_80_columns(one: Path, tmp_path: Path) -> None:
    runs = [shutil.copytree(one, tmp_path / f"university-hospitals-{n}") for n in range(7)]
    text = tclearn("compare", *runs, variables={"COLUMNS": "80"}).stdout
    assert max(map(len, text.splitlines())) <= 80
    assert text.count("VALID") == len(runs)


def test_the_facts_of_a_design_follow_from_its_settings(one: Path, tmp_path: Path) -> None:
    base = *BRIEF, "protection.transport=hybrid"
    designs = {
        "turns": ["hospitals=5", "protocol.rule=majority"],
        "noisy": [
            "training.scheme=fedavg",
            "training.batch_size=all",
            "privacy={epsilon: 3, delta: 0.001}",
        ],
        "selected": ["training.scheme=fedavg", "selection={}"],
    }
    paths = [one, *(recorded(tmp_path / name, *base, *more) for name, more in designs.items())]
    sections = compare_with_security(list(map(load_run, paths))).sections
    facts = {row.name: row.values for row in sections["design"]}
    # With a quorum of q among n, 2q - n liars fork the ledger, and n - q + 1 crashes halt it.
    assert facts["liars to fork"] == (2, 1, 2, 2)
    assert facts["crashes to halt"] == (2, 3, 2, 2)
    readers = [str(value).split()[-1] for value in facts["who can read an update"]]
    assert readers == ["network", "auditors", "leader", "auditors"]
    assert facts["privacy loss (epsilon)"][1:3] == ("no limit", "3 per record, delta 0.001")
    assert facts["traffic"] == sections["messages"][1].values


def test_only_the_details_list_the_expectations_that_follow_from_other_settings(one, tmp_path):
    filtered = recorded(tmp_path, "training.scheme=fedavg", "selection={}")
    assert "expect.containment" in compared(one, filtered)["scenario"]
    assert "expect" not in tclearn("compare", str(one), str(filtered)).stdout


def test_three_colluders_of_five_can_read_a_masked_update(one, tmp_path):
    base = *BRIEF, "hospitals=5"
    masks = "training.scheme=fedavg", "proof.norm_bound=1", "protection.aggregation=masking"
    runs = [load_run(one), load_run(recorded(tmp_path / "masked", *base, *masks))]
    facts = {row.name: row.values for row in compare_with_security(runs).sections["design"]}
    assert facts["who can read an update"][1].startswith("3 ")


def test_runs_of_different_genesis_have_no_common_chain(one: Path, other: Path) -> None:
    parting = compare([load_run(one), load_run(other)]).parting
    assert parting is not None
    assert (parting.common_height, parting.height) == (-1, 0)
    assert parting.sentence.endswith("they begin with different genesis blocks")


def test_the_same_chain_is_said_to_be_the_same(one: Path, tmp_path: Path) -> None:
    again = recorded(tmp_path)
    parting = compare([load_run(one), load_run(again)]).parting
    assert parting is not None
    assert (parting.common_height, parting.height) == (END, None)
    assert compared(one, again)["scenario"] == {}


def test_a_chain_that_ends_early_is_the_beginning_of_the_other(one: Path, tmp_path: Path) -> None:
    short = recorded(tmp_path, events=300)
    parting = compare([load_run(one), load_run(short)]).parting
    assert parting is not None
    assert parting.height is None
    assert 0 <= parting.common_height < END
    ended = short / "ledger" / "hospital-1"
    assert f"up to height {parting.common_height}, where that of {ended} ends" in parting.sentence


def test_two_chains_of_one_genesis_part_at_the_first_block_that_differs(
    one: Path, tmp_path: Path
) -> None:
    """An operator who rewrites the last block of a copy leaves a chain that parts there."""
    copy = Path(shutil.copytree(one, tmp_path / "copy"))
    directory = copy / "ledger" / "hospital-1"
    blocks = [
        decode_block(record.payload)[0]
        for record in read_records(directory)
        if isinstance(record, StoredRecord)
    ]
    last = blocks[-1]
    changed = replace(last, core=replace(last.core, time_us=last.core.time_us + 1))
    assert core_hash(changed.core) != core_hash(last.core)
    for path in directory.glob("*"):
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    with LedgerWriter(directory) as writer:
        for block in (*blocks[:-1], changed):
            writer.append(encode_block(block))
    assert compare([load_run(one), load_run(copy)]).parting.height is None, "others are intact"
    for other in set(directory.parent.iterdir()) - {directory}:
        shutil.rmtree(other)
    parting = compare([load_run(one), load_run(copy)]).parting
    assert parting is not None
    assert (parting.common_height, parting.height) == (END - 1, END)
    assert f"diverge at height {END}: time_us is {last.core.time_us}" in parting.sentence


def test_a_killed_run_has_gaps_where_it_wrote_nothing(one: Path, tmp_path: Path) -> None:
    killed = Path(shutil.copytree(one, tmp_path / "killed"))
    shutil.rmtree(killed / "metrics")
    (killed / "run.json").write_text(json.dumps({"status": "running"}), "utf-8")
    sections = compared(one, killed)
    assert sections["outcome"]["status"].values == ("finished", "running")
    assert sections["messages"]["bytes"].values[1] is None
    assert sections["computing"]["train"].values[1] is None
    assert sections["rounds"]["time of a round, median"].values[1] is None


def test_too_few_and_too_many_runs_are_one_sentence(one: Path) -> None:
    for count in (1, RUNS_MAX + 1):
        with pytest.raises(ScenarioError, match=f"expected 2 to {RUNS_MAX} runs .* found {count}"):
            compare([load_run(one)] * count)


def test_what_is_no_run_is_usage(one: Path, tmp_path: Path) -> None:
    done = tclearn("compare", one, tmp_path / "none", cwd=tmp_path)
    assert done.returncode == 2
    assert done.stderr == (
        f"tclearn: {tmp_path / 'none'} is no directory; give the directory of a run, such as"
        " runs/NAME\n"
    )


def test_runs_of_one_name_are_told_apart_by_their_paths(
    one: Path, other: Path, capfd: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "400")
    show(compare_command([one, other, one], verbose=True))
    header = capfd.readouterr().out.splitlines()[0]
    assert header.split() == [str(one), str(other), str(one)]


def test_a_table_is_the_same_setting_in_two_runs_until_it_changes(tmp_path):
    table = tmp_path / "ward.csv"
    rows = [f"{row % 37},{int(row % 37 > 18)},{row % 11}\n" for row in range(300)]
    settings = (
        f"data.source={table}",
        "data.label=ill",
        "data.patient=each-row",
        "data.confirmed=x",
        "hospitals=2",
        *BRIEF,
    )
    runs = []
    for name, row_count in (("first", 300), ("again", 300), ("shorter", 280)):
        table.write_text("x,ill,z\n" + "".join(rows[:row_count]), "utf-8")
        runs.append(recorded(tmp_path / name, *settings))
    assert compared(*runs[:2])["scenario"] == {}
    assert compared(*runs[1:])["scenario"].keys() == {"data.source", "data.sha256"}


def test_the_copies_of_an_input_are_compared_by_their_content(tmp_path):
    file = tmp_path / "delays.csv"
    runs = []
    for name, delay in (("first", 20), ("again", 20), ("slower", 30)):
        rows = (f"hospital-{a},hospital-{b},{delay}\n" for a, b in permutations(range(1, 5), 2))
        file.write_text("from,to,ms\n" + "".join(rows), "utf-8")
        runs.append(recorded(tmp_path / name, f"network.latencies={file}", *BRIEF))
    assert compared(*runs[:2])["scenario"] == {}
    assert compared(*runs[1:])["scenario"].keys() == {"network.latencies"}
