"""The manual describes the present."""

import re
from pathlib import Path

import pytest

from docs.generators.words import word_count
from tests.support.documents import DOCUMENTS
from tests.support.places import ROOT

DIARY = re.compile(
    r"\b(wished|used to be|previously|formerly|for now|until now|at the moment|not yet (built|impl)"
    r"\w*|(earlier|older|previous) version (did|had|was)|(was|were) (measured|run) on|issue #?\d+"
    r"|todo)\b",
    re.IGNORECASE,
)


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


def test_the_spacing_of_a_table_does_not_change_its_word_count() -> None:
    assert word_count("| a b | 3 % |\n|---|---|") == word_count("|a b|3 %|\n|---|---|") == 3
