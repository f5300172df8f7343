"""The seven principles of trustworthy AI, with what a run shows of each."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

from tclearn.formatting.parts import Output, Part, bad, bold, good, unsure
from tclearn.formatting.shell import quote_word

from ..run.principles import Principle

_COVER = {"covered": good("covered"), "partly": unsure("partly"), "uncovered": bad("not covered")}


def principles_output(principles: Sequence[Principle], run: Path) -> Output:
    """Show each principle with its checks."""
    parts: list[Part] = []
    for principle in principles:
        parts.append((bold(f"{principle.number} {principle.name}"), ": ", _COVER[principle.cover]))
        parts.append(f"    by       {principle.mechanism}")
        for check in principle.checks:
            mark = good("met    ") if check.met else bad("not met")
            parts.append(("    ", mark, f"  {check.asks}: {check.metric}"))
        parts.append(f"    see      {_command(principle, run)}")
    covered = sum(assessed.cover == "covered" for assessed in principles)
    parts += ["", f"{covered} of {len(principles)} covered, as far as a run can test them"]
    return Output(parts, [_as_json(assessed, run) for assessed in principles])


def _command(principle: Principle, directory: Path) -> str:
    return principle.shown_by.replace("RUN", quote_word(str(directory)))


def _as_json(principle: Principle, directory: Path) -> dict[str, Any]:
    return {
        "number": principle.number,
        "name": principle.name,
        "cover": principle.cover,
        "mechanism": principle.mechanism,
        "checks": [
            {"asks": check.asks, "met": check.met, "found": check.metric}
            for check in principle.checks
        ],
        "shown_by": _command(principle, directory),
    }
