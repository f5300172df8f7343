"""The judgement of one part of an expectation, and the phrases that all judgements share.

An expectation is an entry of a study file's `expect` list. Its parts are judged by `cell_claims`
and `threshold_claims`, and merged by `findings`.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final, Literal, TypeAlias

from ..definition.selections import Selection
from ..results_schema import CellResult, StudyFacts, ThresholdResult
from ..wording.captions import name_point

SHOWN_MAX: Final = 3
"""The maximum number of cells listed in a message."""
NO_CELLS: Final = "the study has no such cells"
NO_THEORY: Final = "theory predicts none of them"

Status: TypeAlias = Literal["met", "not met", "undecided", "skipped"]


@dataclass(frozen=True, slots=True)
class Judgement:
    """The result of checking one statement of an expectation."""

    expects: str
    """The statement, in words."""
    status: Status
    found: str
    """The evidence for the status."""


def describe_where(where: Selection, results: StudyFacts) -> str:
    """Name a selection, in words that follow a noun; empty if it selects everything."""
    return f" with {name_point(where, results.unit)}" if where else ""


def name_place(result: CellResult | ThresholdResult) -> str:
    """Name a cell or a threshold by its axes."""
    return name_point(result.axes, result.unit) or "the cell"


def join_findings(findings: Sequence[str]) -> str:
    """Join the first few findings, and count the others."""
    rest = len(findings) - SHOWN_MAX
    return "; ".join(findings[:SHOWN_MAX]) + (f"; and {rest} more" if rest > 0 else "")


def judge_cases(expects: str, cases: Sequence[tuple[Status, str]]) -> Judgement:
    """Judge a statement that must hold in all cases, from the status and the finding of each."""
    verbs: dict[Status, str] = {"not met": "fails", "undecided": "undecided"}
    count = len(cases)
    for worst, verb in verbs.items():
        if findings := [finding for status, finding in cases if status == worst]:
            share = f"{verb} in {len(findings)} of {count}: " if count > 1 else ""
            return Judgement(expects, worst, share + join_findings(findings))
    found = cases[0][1] if count == 1 else f"true in {count} of {count} cases"
    return Judgement(expects, "met", found)


def count_agreeing(compared_count: int, selected_count: int, remark: str = "") -> str:
    """Say how many results match theory (all compared ones), and how many have no prediction."""
    finding = f"{compared_count} of {compared_count} do{remark}"
    unpredicted = selected_count - compared_count
    return f"{finding}; {unpredicted} without a prediction" if unpredicted else finding
