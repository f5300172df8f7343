"""Formats the probability that attackers win enough seats to control a drawn committee."""

from typing import Final

from tclearn.config.capture import LOT_ONLY, RISK_MAX, CaptureRisks, Chance, Lottery
from tclearn.formatting.humanize import percent_of_one, plural
from tclearn.formatting.parts import Table

_SHARES: Final = (5, 10, 15, 20, 25, 33, 50)
"""The shares of attackers that the table lists, in percent; the JSON output has all counts."""


def format_run_chance(chance: Chance) -> str:
    """Format the probability of a capture during a run; 100 % only if certain for one block."""
    return _format_chance(chance.run if chance.block == 1 else min(chance.run, 0.9999))


def _format_chance(chance: float) -> str:
    """Format a probability, without rounding it to an impossible or a certain event."""
    if 0 < chance < 0.001:
        return "< 0.1 %"
    if 0.999 < chance < 1:
        return "> 99.9 %"
    return percent_of_one(chance, 0 if chance in (0, 1) else 1)


def tabulate_capture(risks: CaptureRisks) -> Table:
    """Tabulate the probability that a committee is captured, for selected numbers of attackers.

    The rows are those around the fewest attackers that can capture one, and those of `_SHARES`.
    """
    lottery = risks.lottery
    fewest = min(lottery.halting, lottery.forking)
    counts = {fewest - 1, fewest, fewest + 1, *(lottery.hospitals * s // 100 for s in _SHARES)}
    rows = [
        (
            str(capture.attackers),
            *map(_format_both, (capture.halt, capture.fork, capture.quorum)),
            "none" if safe is None else f"{safe.quorum} of {safe.voters}",
        )
        for capture, safe in zip(risks.chances, risks.safe_committees, strict=True)
        if capture.attackers in counts and capture.attackers
    ]
    columns = "attackers", "halt", "fork", "whole quorum", "safe size"
    about = explain_capture(lottery)
    return Table(columns, rows, title="Capture by lot", about=about, key="capture")


def explain_capture(lottery: Lottery) -> str:
    """Say what the table's numbers mean, and what they assume."""
    return (
        f"The chances are those of a run of {plural(lottery.rounds, 'round')}, and in brackets of "
        f"one block, if {lottery.voters} of {lottery.hospitals} hospitals are drawn to vote. "
        "The safe size is the quorum and the seats of the smallest committee that keeps both a "
        f"halt and a fork of the run below {percent_of_one(RISK_MAX, 0)}. "
        "A crashed hospital counts as an attacker for a halt, and a fork also needs control of "
        f"the network. Attackers are chosen without looking at the public draws; {LOT_ONLY}."
    )


def _format_both(chance: Chance) -> str:
    return f"{format_run_chance(chance)} ({_format_chance(chance.block)})"
