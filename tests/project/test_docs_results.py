"""The pages of results show what is kept of the studies, and nothing else."""

import json
import re
import subprocess
from pathlib import Path
from typing import Any

import pytest

from docs.generators import results
from tclearn.config.provenance import digest_of_modules
from tclearn.crypto.digest import sha256
from tclearn.studies.definition.plan import plan
from tests.support.places import ROOT
from tests.support.studies import RATES
from tests.support.study_files import library, load

pytestmark = pytest.mark.slow

KEPT = sorted((ROOT / "docs" / "results").glob("*.json"))
SIZE_MAX = 100_000
"""Bytes of what is kept of a study: a page's worth."""


def test_the_pages_are_what_the_command_makes_of_what_is_kept() -> None:
    for path, text in results.render_pages().items():
        assert path.read_text("utf-8") == text, "run: make docs"


def test_every_study_has_its_answer_and_a_short_table() -> None:
    own = {path.stem for path in KEPT if path.with_suffix(".yaml").exists()}
    assert {path.stem for path in KEPT} - own == {entry.name for entry in library()}
    questions = (ROOT / "docs" / "results.md").read_text("utf-8")
    for path in KEPT:
        assert f"#{path.stem})" in questions
    pages = "".join(path.read_text("utf-8") for path in results.PAGES)
    for table in re.findall(r"(?s)<!-- results: .*?<!-- end -->", pages):
        assert 1 <= table.count("\n|") - 2 <= 8, table


@pytest.mark.parametrize(
    "path",
    [each for each in KEPT if not each.with_suffix(".yaml").exists()],
    ids=lambda path: path.stem,
)
def test_what_is_kept_is_of_the_study_as_it_is(path: Path) -> None:
    assert path.stat().st_size < SIZE_MAX
    kept: dict[str, Any] = json.loads(path.read_text("utf-8"))
    study = load(path.stem).study
    assert kept["study"] == path.stem
    assert (kept["seed"], kept["description"]) == (study.seed, study.description)
    axes = {axis["name"]: axis["values"] for axis in kept["axes"]}
    known = dict(plan(load(path.stem)).axes)
    assert list(axes) == list(known)
    for name, values in axes.items():
        assert set(values) <= set(known[name]), "what is shown may be a part of the study"
    assert len(kept["expectations"]) == len(study.expect)
    assert kept["as_expected"]


def test_a_table_shows_what_differs_from_theory_and_what_was_not_met():
    sound = {"interval": [1, 2], "decided": True, "theory": 1, "agrees": True}
    broken = {**sound, "interval": [0, 1], "agrees": False}
    found = {
        "thresholds": [{**sound, "axes": {"n": 4}}, {**broken, "axes": {"n": 4}}],
        "expectations": [{"expects": "something", "met": False}],
    }
    text = results.section(found, {"title": "n", "rows": ["n"], "columns": {"tolerated": {}}})
    assert text.endswith("|4|1 / 0 [1]|\n\nNot met: something.")


@pytest.mark.parametrize(
    ("of", "value", "low", "high", "text"),
    [
        ("final_score", 973_450, 970_000, 1_000_000, "97.3 (97.0…100.0)"),
        ("detection_rate", 0.45, 0.18, 0.72, "45±27"),
        ("bytes", 2_500_000, None, None, "2.5"),
    ],
)
def test_values_are_written_with_their_interval(of, value, low, high, text):
    assert results.written({"value": value, "low": low, "high": high}, of) == text


def test_a_table_of_gains_states_their_baseline():
    measures = {
        "test_local_with_global": {"mean": 800_000, "low": 790_000, "high": 810_000},
        "test_gain": {"mean": 50_000, "low": 40_000, "high": 60_000},
    }
    cell = {"axes": {"n": 4}, "estimate": {"of": "test_score"}, "measures": measures}
    kept = {"thresholds": [], "cells": [cell], "expectations": []}
    table = {"title": "n", "rows": ["n"], "columns": {"gain": {"of": "test_gain"}}}
    assert results.section(kept, table).endswith(" 80.0 %.")


def test_only_a_committed_study_with_committed_sources_is_kept(tmp_path):
    def git(*words):
        command = ["git", "-c", "user.name=a", "-c", "user.email=a@example.org", *words]
        return subprocess.run(command, cwd=tmp_path, check=True, capture_output=True, text=True)

    def sources(content):
        return digest_of_modules([("ledger/a.py", sha256(content))]).hex()[:16]

    (tmp_path / "scenarios/studies").mkdir(parents=True)
    (tmp_path / "ledger").mkdir()
    (tmp_path / "scenarios/studies/rates.yaml").write_text(RATES, "utf-8")
    git("init")
    for content in ("old", "new"):
        (tmp_path / "ledger/a.py").write_text(content, "utf-8")
        git("add", ".")
        git("commit", "--no-gpg-sign", "-m", content)
    first = git("rev-parse", "HEAD~").stdout[:12]
    assert results.commit_of(tmp_path, "rates", RATES, sources(b"old")) == first
    with pytest.raises(SystemExit, match="those of no commit"):
        results.commit_of(tmp_path, "rates", RATES, sources(b"edited"))
    with pytest.raises(SystemExit, match="seed differs"):
        results.commit_of(tmp_path, "rates", f"{RATES}seed: 7", sources(b"new"))
    with pytest.raises(SystemExit, match="expect differs"):
        results.commit_of(tmp_path, "rates", f"{RATES}expect: [{{at_least: 0}}]", sources(b"new"))
    with pytest.raises(SystemExit, match="not committed"):
        results.commit_of(tmp_path, "other", RATES, sources(b"new"))
