"""The headline of `tclearn threshold`, in its text and on its page."""

import json
from dataclasses import replace
from pathlib import Path
from typing import get_args

import pytest

from tclearn.formatting import terminal
from tclearn.formatting.parts import strip_styles
from tclearn.formatting.terminal import plain
from tclearn.loading.scenario import parse
from tclearn.reports.console.report import report_output
from tclearn.reports.threshold.answer import tabulate_attackers
from tclearn.reports.threshold.attack_words import ATTACK_WORDS
from tclearn.reports.threshold.harms import describe_missing_harms
from tclearn.reports.threshold.model import describe_attack, describe_mechanism
from tclearn.reports.threshold.report import tolerance_page
from tclearn.reports.threshold.summary import tolerance_parts
from tclearn.reports.threshold.text import advise, compare_with_third, tolerance_table
from tclearn.studies.threshold.aimed_harm import AimedHarm, NoBackdoor
from tclearn.studies.threshold.attacks import POISONINGS, WITHHOLDINGS, AttackPlan, Role
from tclearn.studies.threshold.ledger_thresholds import SCP_STALL
from tclearn.studies.threshold.result import (
    FAILURES,
    Certainty,
    Delay,
    FaultTolerance,
    Mechanism,
    ModelScores,
    ScoreDrop,
    Tolerance,
)
from tests.support.reporting import read_answers

pytestmark = pytest.mark.slow

HOLDS = {"tolerated": 2, "breaks": 3}


def store_result(folder, scores=None, extent="complete", **changed):
    rows = {**dict.fromkeys(FAILURES, Tolerance(**HOLDS)), **changed}
    scenario = parse("{scenario: seven, hospitals: 7}", "seven")
    result = FaultTolerance(scenario=scenario, path=folder, thresholds=rows, scores=scores)
    result = replace(result, extent=extent)
    (folder / "threshold.json").write_text(json.dumps({**result.to_json(), "advice": ""}))
    return result


@pytest.mark.parametrize(
    ("model", "state", "words"),
    [
        (HOLDS, "good", "tolerates 2"),
        ({**HOLDS, "tolerated_here": (2, 3)}, "good", "tolerates at least 2 attackers"),
        ({"tolerated": 0, "breaks": 1}, "bad", "tolerates none"),
        ({"tolerated": 1, "breaks": 2}, "bad", "tolerates 1"),
        ({**HOLDS, "decided": False, "tolerated_here": (1, 2)}, "unsure", "1 to 2 attackers"),
        ({**HOLDS, "decided": False, "margin_too_wide": True}, "unsure", "is unknown"),
        ({**HOLDS, "decided": False, "contradicted": True}, "unsure", "is unknown"),
        ({"tolerated": None, "breaks": None, "decided": False}, "unsure", "is unknown"),
    ],
)
def test_the_answer_is_favourable_only_if_the_model_holds_too(model, state, words, tmp_path):
    result = store_result(tmp_path, model=Tolerance(**model))
    table, first, _ = plain(tolerance_parts(result)).split("\n\n")
    assert table.startswith("attackers ")
    first = " ".join(first.split())
    assert first.startswith("seven: the ledger tolerates 2 attackers among 7 hospitals; ")
    assert first.endswith(f"{words}.")
    assert tolerance_page(tmp_path).verdict.state == state


@pytest.mark.parametrize(
    ("halt", "verdict"),
    [
        ({}, "Measured"),
        ({"decided": False}, "Undecided"),
        ({"agrees": False}, "Not as theory predicts"),
    ],
)
def test_programs_get_one_of_three_verdicts(halt, verdict, tmp_path):
    store_result(tmp_path, halt=Tolerance(**HOLDS, **halt))
    output = report_output(tolerance_page(tmp_path), "threshold", tmp_path / "page.html", 0, ())
    assert output.data["verdict"] == verdict
    verb = "may tolerate" if verdict == "Undecided" else "tolerates"
    assert plain(output.parts).startswith(f"The ledger {verb} 2")


def test_the_report_of_an_unfinished_measurement_says_so_although_its_rows_are_decided(tmp_path):
    store_result(tmp_path, extent="stopped")
    page = tolerance_page(tmp_path)
    output = report_output(page, "threshold", tmp_path / "page.html", 0, ())
    assert (output.data["verdict"], page.verdict.state) == ("Undecided", "unsure")
    assert "did not finish" in " ".join(plain(output.parts).split())


def test_quorum_arithmetic_does_not_pass_for_real_votes(tmp_path):
    store_result(tmp_path)
    table = tolerance_page(tmp_path).sections[0].parts[0]
    assert [row[0] for row in table.rows if row[1].endswith("*")] == ["reject", "accept"]
    assert table.about.endswith("judges the model correctly.")


def test_every_attack_of_the_search_has_words_of_its_own():
    assert ATTACK_WORDS.keys() == {*POISONINGS, *WITHHOLDINGS}
    assert len(set(ATTACK_WORDS.values())) == len(ATTACK_WORDS)


@pytest.mark.parametrize(
    ("role", "words"),
    [
        *((Role(label), words) for label, words in ATTACK_WORDS.items()),
        (Role("within", settings={"goal": "harm"}), ATTACK_WORDS["within to harm"]),
        (Role("mine.py", settings={"attack": "own", "file": "code/mine.py"}), "'mine.py'"),
        (Role("sabotage", settings={"tactics": ["false-keys"]}), "'false-keys'"),
    ],
)
def test_an_attack_is_described_by_what_its_faults_do(role, words):
    plan = AttackPlan.with_same_role(role, ["a", "b"])
    named = {"attack": plan.name, "hospitals": plan.hospitals, "faults": plan.faults}
    described = describe_attack(ScoreDrop(**named, value=1, low=None, high=None, decided=True))
    assert words in described
    assert "by a, b" in described


@pytest.mark.parametrize("aggregation", ["masking", "he-threshold"])
@pytest.mark.parametrize("attack", ["sabotage", "scaling"])
def test_more_rounds_are_advised_only_against_sabotage(aggregation, attack, tmp_path):
    keys = "scenario: a, hospitals: 7, rounds: 4, training: {scheme: fedavg}"
    protection = f"proof: {{norm_bound: 1}}, protection: {{aggregation: {aggregation}}}"
    result = store_result(tmp_path, model=Tolerance(tolerated=0, breaks=1, attack=attack))
    advice = advise(replace(result, scenario=parse(f"{{{keys}, {protection}}}", "a")))
    assert ("--set rounds=8" in advice) == (attack == "sabotage")


@pytest.mark.parametrize(
    ("value", "high", "words"),
    [(0, 0.01, "only delays"), (0.01, 0.05, "may be only a delay"), (0.09, 0.1, "do not undo")],
)
def test_silence_is_called_a_delay_only_if_more_rounds_undo_it(value, high, words, tmp_path):
    delay = Delay(wasted_rounds=1, attackers=2, rounds=12, value=value, low=value - 0.01, high=high)
    poison = scores_losing(1, 1.7).drops[-1]
    scores = replace(scores_losing(9), delay=delay, poison_at_limit=poison, global_patients=8167)
    result = store_result(tmp_path, scores, model=Tolerance(tolerated=0, breaks=1))
    text = " ".join(plain(tolerance_parts(replace(result, extent="quick"))).split())
    assert words in text
    assert ("--set rounds=12" in text) == (value < 0.03)
    assert "8,167" not in text
    assert "G has 8,167 patients" in " ".join(plain(tolerance_parts(result, verbose=True)).split())
    assert "1.7 points" in strip_styles(tabulate_attackers(result.thresholds, scores).rows[1][2])
    facts = dict(tolerance_page(tmp_path).sections[0].parts[-1].rows)
    assert {"Silent leaders", "Poison alone", "Shared validation set"} <= facts.keys()


@pytest.mark.parametrize(
    ("most", "halt", "state", "cell"),
    [(2, 3, "unsure", "2?"), (1, 3, "bad", "2"), (2, 2, "bad", "2?")],
)
def test_an_undecided_break_is_not_stated_as_a_failure(most, halt, state, cell, tmp_path):
    model = Tolerance(tolerated=1, breaks=2, decided=False, tolerated_here=(0, most))
    result = store_result(tmp_path, model=model, halt=Tolerance(tolerated=halt - 1, breaks=halt))
    verdict = tolerance_page(tmp_path).verdict
    assert ("drops too far with 2 attackers (undecided)" in verdict.reason) == cell.endswith("?")
    assert tolerance_table(result.thresholds, 7).rows[0][3] == f"{cell} (29 %)"
    assert verdict.state == state


@pytest.mark.parametrize(
    ("fields", "certainty", "cell"),
    [
        ({}, Certainty.DECIDED, "2"),
        ({"provisional": True, "theory": 3}, Certainty.DECIDED, "2"),
        ({"provisional": True, "theory": 2}, Certainty.OPEN, "2?"),
        ({"provisional": True, "breaks": None}, Certainty.OPEN, "2?"),
        ({"decided": False, "tolerated_here": (2, 2)}, Certainty.OPEN, "2?"),
        ({"tolerated_here": (2, 3)}, Certainty.LOWER_BOUND, "at least 2"),
        ({"decided": False, "untested": 3}, Certainty.UNTESTED, "2?"),
        ({"untested": 3, "margin_too_wide": True}, Certainty.MARGIN_TOO_WIDE, "unknown"),
        ({"margin_too_wide": True, "contradicted": True}, Certainty.CONTRADICTED, "unknown"),
        ({"tolerated": None, "breaks": None}, Certainty.UNMEASURED, "unknown"),
    ],
)
def test_a_question_mark_stands_only_on_uncertain_numbers(fields, certainty, cell):
    row = Tolerance(**HOLDS | fields)
    assert row.certainty is certainty
    assert tolerance_table({"halt": row}, 7).rows[0][2] == cell


def test_any_open_row_casts_doubt_on_the_ledger(tmp_path):
    result = store_result(tmp_path, accept=Tolerance(tolerated=4, breaks=5, decided=False))
    assert "the ledger may tolerate 2" in plain(tolerance_parts(result))
    assert tabulate_attackers(result.thresholds, None).rows[0][1].role == "undecided"


def test_no_open_row_casts_doubt_on_a_ledger_that_one_attacker_halts(tmp_path):
    never = Tolerance(tolerated=6, breaks=None, provisional=True)
    result = store_result(tmp_path, halt=Tolerance(tolerated=0, breaks=1), fork=never)
    assert "the ledger tolerates 0" in plain(tolerance_parts(result))


def test_a_difference_from_theory_is_in_the_short_output(tmp_path):
    result = store_result(tmp_path, fork=Tolerance(**HOLDS, theory=4, agrees=False))
    assert "'fork' differs" in plain(tolerance_parts(result))


def scores_losing(*points, aimed=()):
    """The scores if one attacker costs the first points, two the second, and so on."""
    names = tuple(f"university-medical-centre-of-region-{index}" for index in range(len(points)))
    drops = tuple(
        ScoreDrop(
            attack="nan", hospitals=names[:count], value=loss / 100, low=0, high=1, decided=True
        )
        for count, loss in enumerate(points, 1)
    )
    return ModelScores(margin=0.03, seeds=5, honest=0.9, attacked={}, drops=drops, aimed=aimed)


def test_every_number_of_attackers_has_a_row_and_equal_neighbours_share_one():
    breaks = {"model": 10, "halt": 24, "reject": 20, "accept": 47, "fork": 26}
    rows = {name: Tolerance(tolerated=count - 1, breaks=count) for name, count in breaks.items()}
    table = tabulate_attackers(rows, scores_losing(*[1] * 8, 2, 7))
    counts = ", ".join(row[0] for row in table.rows)
    assert counts == "1 to 8, 9, 10, 11 to 19, 20 to 23, 24 to 25, 26"
    cells = {int(row[0].split()[0]): list(map(strip_styles, row[1:])) for row in table.rows}
    assert [cells[count][1][:3] for count in (1, 9, 10)] == ["1.0", "2.0", "7.0"]
    assert [count for count in cells if "over the margin" in cells[count][1]] == [10]
    assert [count for count in cells if cells[count][0] == "holds"] == [1, 9, 10, 11]
    assert [count for count in cells if "forks" in cells[count][0]] == [26]


BACKDOOR = AimedHarm(
    kind="backdoor",
    label="benign",
    hospitals=("a", "b"),
    honest=0.09,
    attacked=0.59,
    low=0.4,
    high=0.6,
    seeds=10,
    score_drop=0.01,
    faults=(),
)
SLIGHT = {"attacked": 0.12, "low": 0.01, "high": 0.05}


@pytest.mark.parametrize(
    ("fields", "clause", "words"),
    [
        ({}, "2 attackers can plant a backdoor.", "'benign': 59 % with 2 attackers, 9 % without"),
        ({"low": -0.1}, "2 attackers may plant a backdoor.", "may be due to chance"),
        (
            {"kind": "class", "cut_off_rates": (0.1, 0.2)},
            "2 attackers can make it miss 'benign'.",
            "20.0 %",
        ),
        ({**SLIGHT, "score_drop": 0.05}, "", "5.0 points"),
        ({**SLIGHT, "at_cut_off": True}, "", "cut-off"),
        ({**SLIGHT, "high": 0.2}, "2 attackers may plant a backdoor.", "up to 20 points"),
        ({**SLIGHT, "high": 0.2, "kind": "class"}, "", "12.0 %"),
        ({"attacked": 0.05}, "", "no rise found"),
        ({"honest": 0.99, "attacked": 1}, "", "not tested"),
        ({"acted": False}, "", "not tested"),
    ],
)
def test_only_a_serious_harm_changes_the_headline_and_the_colour(fields, clause, words, tmp_path):
    scores = scores_losing(1, 2, 9, aimed=(replace(BACKDOOR, **fields),))
    table, headline, lines = plain(tolerance_parts(store_result(tmp_path, scores))).split("\n\n")
    assert [row[0] for row in table.splitlines() if ", but " in row] == ["2"] * bool(clause)
    heading, *_, caption = table.splitlines()
    assert ("margin" in heading, "margin is" in caption) == (False, True)
    assert " ".join(headline.split()).partition(", but ")[2] == clause
    assert words in " ".join(lines.split())
    page = tolerance_page(tmp_path)
    assert (page.verdict.state == "good") == (not clause)
    assert words in " ".join(read_answers(page.answers).values())


@pytest.mark.parametrize(
    ("kinds", "names"),
    [
        ((), ["attack", "untried"]),
        (("class",), ["attack", "class", "untried"]),
        (("class", "backdoor"), ["attack", "class", "backdoor"]),
    ],
)
def test_the_named_lines_fit_80_columns_with_long_names(kinds, names, tmp_path, monkeypatch):
    monkeypatch.setattr(terminal, "PLAIN_WIDTH", 80)
    aimed = tuple(replace(BACKDOOR, kind=kind, label="carcinoma " * 6) for kind in kinds)
    result = store_result(tmp_path, scores_losing(1, 2, 9, aimed=aimed))
    text = plain(tolerance_parts(replace(result, path=Path("studies/seven-threshold"))))
    assert max(map(len, text.splitlines())) <= 80
    lines = text.split("\n\n")[2].splitlines()
    assert [line.split()[0] for line in lines if line[0] != " "] == [*names, "limits", "next"]


@pytest.mark.parametrize("verbose", [False, True])
def test_each_reason_for_trying_no_backdoor_is_printed_and_on_the_page(verbose, tmp_path):
    explanations = set()
    for reason in get_args(NoBackdoor):
        scores = replace(scores_losing(9), no_backdoor=reason)
        result = store_result(tmp_path, scores, model=Tolerance(tolerated=0, breaks=1))
        ((_, line),) = describe_missing_harms(scores)
        assert line in " ".join(plain(tolerance_parts(result, verbose=verbose)).split())
        assert line in repr(tolerance_page(tmp_path).sections).lower()
        explanations.add(line.partition("because")[2])
    assert len(explanations) == len(get_args(NoBackdoor))


def test_the_page_denies_no_backdoor_and_draws_no_undecided_failure(tmp_path):
    scores = ModelScores(margin=0.03, seeds=5, honest=0.97, attacked={}, aimed=(BACKDOOR,))
    store_result(tmp_path, scores, model=Tolerance(**HOLDS, tolerated_here=(2, 3)))
    page = tolerance_page(tmp_path)
    assert "plant a backdoor" in repr(page.verdict)
    assert "No failure" not in repr(page.verdict)
    model, ledger = (next(iter(rows.values())) for rows in page.picture.panels[0].groups.values())
    assert [cell.has_failed for cell in model] == [False] * 2 + [None] * 5
    assert [cell.has_failed for cell in ledger] == [False] * 2 + [True] * 5


@pytest.mark.parametrize("name", FAILURES)
def test_no_failure_is_denied_while_its_row_is_undecided(name):
    rows = dict.fromkeys(FAILURES, Tolerance(**HOLDS))
    assert "No failure" in compare_with_third(rows, 7)
    sentence = compare_with_third(rows | {name: Tolerance(**HOLDS, decided=False)}, 7)
    assert "No failure" not in sentence
    assert FAILURES[name] in sentence


@pytest.mark.parametrize("verbose", [False, True])
def test_the_summary_and_the_headline_of_the_page_say_how_they_fail(verbose, tmp_path):
    counts = {"rounds": 15, "accepted": 0, "accepted_poisoned": 0, "accepted_without_attackers": 14}
    mechanism = Mechanism(kind="blocked", untrained_runs=5, **counts)
    scores = scores_losing(50)
    scores = replace(scores, drops=(replace(scores.drops[0], seeds=5, mechanism=mechanism),))
    halt = Tolerance(**HOLDS, note=SCP_STALL)
    result = store_result(tmp_path, scores, model=Tolerance(tolerated=0, breaks=1), halt=halt)
    summary = " ".join(plain(tolerance_parts(result, verbose=verbose)).split())
    for text in summary, " ".join(read_answers(tolerance_page(tmp_path).answers).values()):
        for words in "blocked", "0 of 15 rounds", "14 without", "untrained", "timing can stall":
            assert words in text
        assert "examples/" not in text


def test_the_fixed_caveats_take_one_line_and_verbose_has_them_all(tmp_path):
    result = store_result(tmp_path, replace(scores_losing(1, 2, 9), global_patients=113))
    lines = plain(tolerance_parts(result)).splitlines()
    assert [line.split()[0] for line in lines[-2:]] == ["limits", "next"]
    assert "--verbose" in lines[-2]
    full = " ".join(plain(tolerance_parts(result, verbose=True)).split())
    for words in "more than 3 points", "113 patients", "other attacks or data":
        assert words in full


@pytest.mark.parametrize(
    ("kind", "count", "words"), [("blocked", 14, "partly blocked"), ("neither", 15, "median")]
)
def test_a_mechanism_claims_no_more_than_its_counts_show(kind, count, words):
    counts = {"rounds": 15, "accepted": count, "accepted_without_attackers": 15}
    mechanism = Mechanism(kind=kind, accepted_poisoned=0, untrained_runs=0, **counts)
    (line,) = describe_mechanism(replace(scores_losing(5).drops[0], seeds=5, mechanism=mechanism))
    assert words in line


def test_every_finding_on_the_page_has_a_label(tmp_path):
    store_result(tmp_path, replace(scores_losing(1, 9, aimed=(BACKDOOR,)), global_patients=99))
    labels = [label for label, _ in tolerance_page(tmp_path).sections[0].parts[-1].rows]
    assert all(len(label) > 4 and not label[0].islower() for label in labels)
