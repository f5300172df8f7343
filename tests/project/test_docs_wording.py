"""The manual describes the present."""

import re
from pathlib import Path

import pytest

from tests.support.documents import DOCUMENTS
from tests.support.places import ROOT

DIARY = re.compile(
    r"\b(wished|used to be|previously|formerly|for now|until now|at the moment|not yet (built|impl)"
    r"\w*|(earlier|older|previous) version (did|had|was)|(was|were) (measured|run) on|issue #?\d+"
    r"|todo)\b",
    re.IGNORECASE,
)
HISTORY = re.compile(
    r"(?<![\w.])0\.\d+\.0\b(?!\.\d)"  # the number of a release
    r"|\breleases? (up to |before |from |since )?0\.\d"
    r"|\bsemantics\W{0,3}(of |below |above |up to )?\d"
    r"|\b(measured|figures?|tables?|baselines) (of|from|with|under) (an )?earlier release",
    re.IGNORECASE,
)
HISTORIES = {"CHANGELOG.md", "ledger-format.md"}
"""The pages that may name old releases, and numbers of `data.semantics`."""


def sentences(page: str) -> list[str]:
    """The sentences, headings and table cells of a page, without code."""
    prose = re.sub(r"^(```|~~~).*?^\1$", "", page, flags=re.MULTILINE | re.DOTALL)
    prose = re.sub(r"`[^`\n]*`", "code", prose).replace("*", "")
    parts = re.split(r"\n\n|\||^(?:-|\d+\.) |(?<=[.?])\s", prose, flags=re.MULTILINE)
    return [" ".join(part.split()) for part in parts if part.strip()]


def objectionable(page: str) -> list[str]:
    return [each for each in sentences(page) if DIARY.search(each)]


@pytest.mark.parametrize("document", DOCUMENTS, ids=lambda path: str(path.relative_to(ROOT)))
def test_a_page_has_no_diary(document: Path) -> None:
    assert objectionable(document.read_text("utf-8")) == []


@pytest.mark.parametrize(
    ("text", "is_found"),
    [
        ("A run takes 28 ms; 5 ms were wished for.", True),
        ("See issue 32.", True),
        ("```\nWho leaves opens nothing.\n```\n\nThe flag `--todo` is code.", False),
    ],
)
def test_the_check_finds_these_faults_and_nothing_else(text: str, is_found: bool) -> None:
    assert bool(objectionable(text)) is is_found


def find_history(page: str) -> list[str]:
    return [found[0] for found in HISTORY.finditer(" ".join(page.split()))]


@pytest.mark.parametrize(
    "document",
    [page for page in DOCUMENTS if page.name not in HISTORIES],
    ids=lambda path: str(path.relative_to(ROOT)),
)
def test_a_page_names_no_old_release(document: Path) -> None:
    assert find_history(document.read_text("utf-8")) == []


@pytest.mark.parametrize(
    ("text", "is_found"),
    [
        ("Runs of 0.7.0 have no such proofs.", True),
        ("Runs of releases up to 0.4 compute the whole model.", True),
        ("That weight is always 1 up to `data.semantics`\n5.", True),
        ("Add `--set data.semantics=6`.", True),
        ("The table has the baselines of earlier releases.", True),
        ("A run stores its rules as `data.semantics`.", False),
        ("Flower 1.42.0 and ByzFL 0.0.11 listen on 127.0.0.1, or on 0.0.0.0.", False),
    ],
)
def test_the_check_finds_old_releases_and_nothing_else(text: str, is_found: bool) -> None:
    assert bool(find_history(text)) is is_found
