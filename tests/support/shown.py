"""Stored results of studies, with all that they print.

    python -m tests.support.shown

renews the expected outputs in ``tests/cases/shown/outputs``; read their diff before you commit it.
The command simulates only a case of ``studies.yaml`` that has no file in ``rows`` yet.
"""

import json
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

import yaml

from docs.generators.results import KEPT
from tclearn.formatting.terminal import plain
from tclearn.studies.estimation.summary import summarise_rows
from tclearn.studies.presentation.description import describe, describe_thresholds
from tclearn.studies.presentation.page_words import list_facts, word_verdict
from tclearn.studies.presentation.tables import SHORT_ROW_COUNT_MAX, result_parts
from tclearn.studies.results_schema import parse_study_facts
from tests.support.places import ROOT
from tests.support.studies import Here, planned, run

FOLDER = ROOT / "tests" / "cases" / "shown"
CASES = yaml.safe_load((FOLDER / "studies.yaml").read_bytes())
NAMES = [*CASES, *sorted(path.stem for path in KEPT.glob("*.json"))]
"""The cases, and the published results of the library."""


def read_published(name):
    results = json.loads((KEPT / f"{name}.json").read_bytes())
    results["cells"] = [{"id": str(at), **cell} for at, cell in enumerate(results["cells"])]
    return parse_study_facts(results, name)


def summarise_case(name):
    """The results of a case, from its stored rows."""
    case = CASES[name]
    rows = _read_rows(case.get("like", name))

    def read_rows(cell):
        stored = rows.get(case.get("cell", cell.id), [])
        # Runs differ at least in their counts of events.
        copies = [
            row | {"events": -copy} for copy in range(case.get("copies", 0)) for row in stored
        ]
        return [row | case.get("values", {}) for row in copies or stored] or None

    return summarise_rows(_plan(name), read_rows, case.get("pass"))


def show(name):
    """The output in a terminal, and the words of the page."""
    results = summarise_case(name) if name in CASES else read_published(name)
    figure = describe_thresholds(results) if results.thresholds else describe(results)
    page = [
        figure.name,
        *figure.reading,
        *(" | ".join(map(str, fact)) for fact in (word_verdict(results), *list_facts(results))),
    ]
    printed = plain(result_parts(results, Path("out"), SHORT_ROW_COUNT_MAX))
    sections = {"terminal": printed, "page": "\n".join(page)}
    return "\n".join(f"== {title}\n{text.strip()}\n" for title, text in sections.items())


def locate_output(name):
    return FOLDER / "outputs" / f"{name}.txt"


def _plan(name):
    case = CASES[name]
    return planned(f"study: {name}\n" + CASES[case.get("like", name)]["file"], *case.get("set", ()))


@cache
def _read_rows(name):
    """By cell; a stored row has only the values in which it differs from the one before."""
    rows, row = {}, {}
    for line in (FOLDER / "rows" / f"{name}.jsonl").read_bytes().splitlines():
        cell, changed, *removed = json.loads(line)
        row = {key: value for key, value in (row | changed).items() if key not in removed}
        rows.setdefault(cell, []).append(row)
    return rows


def _simulate(name):
    """Yield the lines of a case's rows."""
    before = {}
    with TemporaryDirectory() as folder:
        run(_plan(name), Here(), Path(folder))
        for path in sorted(Path(folder).glob("cells/*.jsonl")):
            for row in map(json.loads, path.read_bytes().splitlines()[1:]):
                changed = {key: row[key] for key in row if before.get(key, ...) != row[key]}
                yield json.dumps([path.stem, changed, *sorted(before.keys() - row)]) + "\n"
                before = row


def renew():
    for name in NAMES:
        rows = FOLDER / "rows" / f"{name}.jsonl"
        if "file" in CASES.get(name, ()) and not rows.exists():
            rows.write_bytes("".join(_simulate(name)).encode())
        locate_output(name).write_bytes(show(name).encode())


if __name__ == "__main__":
    renew()
