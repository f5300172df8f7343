"""A comparison of runs as a table and as JSON."""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from tclearn.analysis.ending.run_ending import LedgerStatus, RunEnding
from tclearn.analysis.replay.comparison import Comparison, ComparisonRow, Value
from tclearn.analysis.replay.fork_point import ReplicaDivergence
from tclearn.formatting.humanize import join_names, percent, plural, seconds, shorten_names, size
from tclearn.formatting.parts import Output, Paragraph, Part, Table, Text, bad, bold, dim, good
from tclearn.ledger.storage.folder_names import unescape

from ..audit.verdict import state_verdict
from ..run.altered import is_altered
from ..run.ending_text import describe_ledger_status
from ..run.poisoning import name_or_count

VALUE_WIDTH_MAX = 40
"""The most characters of a value that the table shows; ``--json`` has all."""
LEGEND = (
    "+ best, - worst of three or more; costs are summed over all hospitals; G is the shared "
    "validation set, and L a hospital's local one"
)
DESIGN_LEGEND = (
    "The table gives the fewest hospitals that can fork the ledger by attacking, halt it by "
    "crashing, or stop training by dropping out. One attacker may suffice to poison the model. "
    "T is a run's test set. Each score rests on one seed, and T may differ between runs."
)
_HEADINGS = {
    "heights": "blocks",
    "nodes caught": "hospitals accused in the run",
    "liars to fork": "attackers to fork",
    "absences to stop training": "dropouts to stop training",
    "failed checks": "failed invariants",
    "rounds undecided": "empty rounds with a candidate",
    "rounds without a candidate": "empty rounds without a candidate",
}
"""The displayed names of rows, where these differ from the names in `--json`."""
_SETTINGS_MAX = 6
"""The most settings that the short table shows; of more, only the sections are named."""
_NAMES_WIDTH = 48
"""The characters that the names of runs share in a line."""
_COLUMNS_MAX = 4
"""The most runs that fit a terminal side by side."""


def comparison_output(
    comparison: Comparison, page: Path | None = None, *, verbose: bool = False
) -> Output:
    """Show runs side by side, and name the page if one was written."""
    parts = list(_parts(comparison, verbose=verbose))
    if page is None:
        return Output(parts, _as_json(comparison))
    return Output(
        [*parts, f"The report is in {page}."], {**_as_json(comparison), "page": str(page)}
    )


def _as_json(comparison: Comparison) -> dict[str, Any]:
    parting = comparison.parting
    return {
        "runs": list(comparison.runs),
        "sections": {name: [*map(_row_json, rows)] for name, rows in comparison.sections.items()},
        "parting": None
        if parting is None
        else {
            "replica": unescape(parting.replica),
            "common_height": parting.common_height,
            "height": parting.height,
            "sentence": parting.sentence,
        },
    }


def _row_json(row: ComparisonRow) -> dict[str, Any]:
    lists = {"values": list(row.values), "best": list(row.best), "worst": list(row.worst)}
    return {"name": row.name, "unit": row.unit, **lists}


def comparison_table(comparison: Comparison) -> Table:
    """Return a table with a column for each run, and a row for each quantity."""
    rows: list[Sequence[Text]] = []
    for name, lines in comparison.sections.items():
        if lines:
            rows.append([bold("invariants" if name == "verdicts" else name)])
        rows += [[f"  {_HEADINGS.get(line.name, line.name)}", *_cells(line)] for line in lines]
    return Table(("", *name_runs(comparison.runs)), rows, key="comparison")


def design_table(comparison: Comparison, runs: slice = slice(None)) -> Table:
    """Tabulate the key facts for choosing between runs, below the settings that differ."""
    settings = _list_settings(comparison)
    lines = comparison.sections.get("design", ())
    if len(settings) <= _SETTINGS_MAX:
        lines = (*settings, *lines)
    rows = [[_HEADINGS.get(line.name, line.name), *list(_cells(line))[runs]] for line in lines]
    names = shorten_names(
        name_runs(comparison.runs), _NAMES_WIDTH // min(len(comparison.runs), _COLUMNS_MAX)
    )
    return Table(("", *names[runs]), rows, key="design")


def _list_settings(comparison: Comparison) -> list[ComparisonRow]:
    """The settings that differ between the runs, except `expect`, which follows from the others."""
    rows = comparison.sections.get("scenario", ())
    return [row for row in rows if not row.name.startswith("expect.")]


def describe_alterations(comparison: Comparison) -> list[str]:
    """Give the result of each audit that casts doubt on the files of its run."""
    return [
        f"The audit of {name} is {state_verdict(audit)}. Its results may be false."
        for name, audit in zip(name_runs(comparison.runs), comparison.audits, strict=False)
        if audit is not None and is_altered(audit)
    ]


def describe_unaudited(comparison: Comparison) -> list[str]:
    """Warn of each run that could not be audited."""
    return [
        f"{name} is not audited, because its ledger or a table is missing or unreadable. "
        "Its results may be false."
        for name, audit in zip(name_runs(comparison.runs), comparison.audits, strict=False)
        if audit is None
    ]


def describe_failures(comparison: Comparison) -> str:
    """Say how a run ended if its numbers alone would mislead; empty if there is no such run."""
    runs_by_remark: dict[str, list[str]] = {}
    named = zip(name_runs(comparison.runs), comparison.endings, strict=False)
    forks_first = sorted(named, key=lambda pair: pair[1].ledger is not LedgerStatus.FORKED)
    for name, ending in forks_first:
        if remark := "; ".join(_remark_on_ending(ending)):
            runs_by_remark.setdefault(remark, []).append(name)
    return " ".join(f"In {join_names(runs)}, {remark}." for remark, runs in runs_by_remark.items())


def _remark_on_ending(ending: RunEnding) -> Iterator[str]:
    status = describe_ledger_status(ending)
    if ending.ledger is LedgerStatus.FORKED:
        yield f"{status}, so the results are those of one branch"
    elif ending.ledger is LedgerStatus.UNKNOWN or ending.left_behind:
        yield status
    elif ending.ledger is not LedgerStatus.COMPLETE:
        yield f"{status}, so time and traffic are those of an unfinished run"
    if ending.rounds is not None and not ending.rounds.accepted:
        yield "no model was accepted"
    if ending.rounds is not None and ending.rounds.withdrawn:
        yield f"the coalition withdrew {plural(ending.rounds.withdrawn, 'accepted model')}"
    if ending.convicted:
        yield f"signed evidence convicts {name_or_count(ending.convicted, 'hospital')}"


def _parts(comparison: Comparison, *, verbose: bool) -> Iterator[Part]:
    doubts = *describe_alterations(comparison), *describe_unaudited(comparison)
    yield from (Paragraph(bad(sentence)) for sentence in doubts)
    if failures := describe_failures(comparison):
        yield from (Paragraph(bad(failures)), "")
    if verbose:
        yield from (comparison_table(comparison), "", Paragraph(dim(LEGEND)))
        if comparison.parting is not None:
            yield Paragraph(describe_parting(comparison.parting))
    else:
        for first in range(0, len(comparison.runs), _COLUMNS_MAX):
            yield from (design_table(comparison, slice(first, first + _COLUMNS_MAX)), "")
        keys = dict.fromkeys(row.name.partition(".")[0] for row in _list_settings(comparison))
        yield Paragraph(f"Settings that differ: {', '.join(keys) or 'none'} (see --verbose).")
    yield Paragraph(dim(DESIGN_LEGEND))


def describe_parting(parting: ReplicaDivergence) -> str:
    """Say in a whole sentence where the ledgers of two runs diverge."""
    return f"One replica of each run was compared: {parting.sentence}."


def name_runs(runs: Sequence[str]) -> list[str]:
    """Name runs by their folders if those names are distinct, or else by their paths."""
    names = [Path(run).name for run in runs]
    return names if len(set(names)) == len(names) else list(runs)


def _cells(line: ComparisonRow) -> Iterator[Text]:
    worst = line.worst if len(line.values) > 2 else ()
    for number, value in enumerate(line.values):
        text = _format_value(value, line)
        if number in line.best:
            yield good(f"{text} +")
        else:
            yield bad(f"{text} -") if number in worst else text


def _format_value(value: Value, line: ComparisonRow) -> str:
    """Format a compared value in the unit of its row."""
    if value is None:
        return "-"
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, str):
        cut = len(value) > VALUE_WIDTH_MAX
        return value[: VALUE_WIDTH_MAX - 1] + "…" if cut else value
    match line.unit:
        case "ppm":
            return percent(int(value))
        case "us":
            return seconds(int(value))
        case "loss":
            return f"{value:.4g}"
        case "bytes":
            return size(value)
        case "count" | "text":
            return str(value)
