"""The leading table of a study of means."""

from itertools import product
from pathlib import Path

from tclearn.formatting.terminal import plain
from tclearn.studies.presentation.tables import result_parts
from tclearn.studies.results_schema import StudyFacts

NO_BASELINES = {name: {"mean": None} for name in ("test_global", "test_pooled")}


def facts(axes, change=lambda cell: None, **question):
    """Cell i has the mean 80 + i %, and an interval of 1.5 points on each side."""
    cells = []
    for number, labels in enumerate(product(*axes.values())):
        point = dict(zip(axes, labels, strict=True))
        value = 800_000 + 10_000 * number
        estimate = {"value": value, "low": value - 15_000, "high": value + 15_000}
        poisoned = {"max": 0 if point.get("attack") == "none" else 8}
        cell = {"id": f"{number:04d}", "axes": point, "replications": 5}
        cell["estimate"] = {"of": "test_score", **estimate}
        cell["measures"] = {"poisoned_count": poisoned, **NO_BASELINES}
        change(cell)
        cells.append(cell)
    return StudyFacts.model_validate(
        {
            "study": "defences",
            "as_expected": True,
            "expectations": [],
            "thresholds": [],
            "question": {"kind": "mean", "of": "test_score", "confidence": 0.95, **question},
            "axes": [{"name": name, "values": values} for name, values in axes.items()],
            "cells": cells,
        }
    )


def printed(results):
    """The lines below the finding."""
    return plain(result_parts(results, Path("s"))).partition("\n\n")[2].splitlines()


AXES = {"attack": ["sign flip", "none"], "rule": ["mean", "median"]}


def test_methods_are_rows_and_attacks_are_columns_after_the_run_without_attack():
    assert printed(facts(AXES))[:6] == [
        "Score of the final model on the test set T, in %",
        "Higher is better. Means of 5 seeds, with 95 % confidence intervals.",
        "rule     no attack   sign flip",
        "mean    82.0 ± 1.5  80.0 ± 1.5",
        "median  83.0 ± 1.5  81.0 ± 1.5",
        "",
    ]


def test_many_attacks_are_printed_in_blocks_that_fit_eighty_columns():
    attacks = [f"attack number {each}" for each in range(9)]
    lines = printed(facts({"rule": ["mean", "median"], "attack": attacks}))
    assert max(map(len, lines)) <= 80
    assert sum(line.count("± 1.5") for line in lines if line.startswith("median ")) == 9


def test_the_printed_range_covers_an_interval_that_ends_at_a_bound():
    def clip(cell):
        cell["estimate"] |= {"value": 990_000, "low": 950_000, "high": 1_000_000}

    assert "mean    99.0 (95.0 to 100.0)" in printed(facts({"rule": ["mean", "median"]}, clip))


def test_one_seed_gives_no_interval():
    def run_once(cell):
        cell["replications"] = 1
        cell["estimate"] |= {"low": None, "high": None}

    lines = printed(facts(AXES, run_once))
    assert lines[1] == "Higher is better. Means of 1 seed, without intervals."
    assert lines[3].split() == ["mean", "82.0", "80.0"]


def test_paired_differences_and_baselines_follow_in_tables_of_their_own():
    def add(cell):
        pooled = 900_000 if cell["axes"]["rule"] == "mean" else 910_000
        cell["measures"]["test_pooled"] = {
            "mean": pooled,
            "low": pooled - 1000,
            "high": pooled + 1000,
        }
        cell["difference"] = {"value": -20_000, "low": -25_000, "high": -15_000}

    lines = printed(facts(AXES, add, against={"attack": "none"}))
    assert "(against attack 'none'), in points" in " ".join(lines)
    assert "median  -2.0 ± 0.5  -2.0 ± 0.5" in lines
    start = lines.index("Score of the baselines on the test set T, in %") + 2
    assert lines[start : start + 4] == [
        "rule        pooled",
        "mean    90.0 ± 0.1",
        "median  91.0 ± 0.1",
        "",
    ]
