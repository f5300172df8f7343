"""Read stored files with whichever tclearn is on the path, and compare two readings.

    python -m tests.releases.readings FILE     reads the current directory, and writes FILE

A reading has a name such as ``model runs/fedavg``, and its value is JSON. It uses only documented
commands and Python names. It leaves out wording, and a comparison ignores new keys, new columns and
the last digits of a float, so the readings of a release hold on any machine and after any change
that keeps the promise. Readers run the code that a run names, so use them on your own files only.
"""

import hashlib
import json
import lzma
import math
import random
import sys
import warnings
from fnmatch import fnmatchcase
from pathlib import Path

import pandas as pd
import safetensors.torch
import torch

import tclearn

from . import probe

LEVELS = "L0", "L1", "L2", "L3"
RUN_TABLES = [
    *("blocks", "rounds", "verdicts", "updates", "messages", "costs", "stages"),
    *("test_scores", "predictions"),
]
STUDY_TABLES = [
    *("estimates", "cells", "thresholds", "probes", "replications"),
    *("curves", "recalls", "hospitals"),
]
MADE_UP_ROW_COUNT = 4
TOLERANCE = 1e-4
"""Relative and absolute. Models compute in float32, whose rounding depends on the processor."""


def list_readings():
    """Yield the name of each reading of the current directory, in which it finds what is stored."""
    for run in sorted(file.parent for file in Path().rglob("run.json")):
        yield from (f"audit {run.as_posix()} {level}" for level in LEVELS)
        if (run / "scenario.yaml").exists():  # a shared copy has only its ledger
            yield from (f"{reader} {run.as_posix()}" for reader in ("tables", "model", "export"))
            yield f"export {run.as_posix()} --height 1"  # it divides the data again
    for archive in sorted(Path().glob("*.tar.zst")):
        yield from (f"audit {archive} L3", f"tables {archive}")
    for file in sorted(Path().rglob("study.json")):
        yield f"study {file.parent.as_posix()}"
    for line in (*probe.COMMANDS["read"], *probe.COMMANDS["read_vault"]):
        if any(fnmatchcase(line, form) for form in probe.COMMANDS["compare_whole"]):
            yield f"command {line}"


def read(session, name):
    """Return a reading of the current directory, which must have a folder `out`."""
    reader, *words = name.split()
    with warnings.catch_warnings(action="ignore"):
        return json.loads(json.dumps(_READERS[reader](session, *words)))


def find_differences(then, now, path=""):
    """Yield a line for each value of an earlier reading that a later one lacks or contradicts."""
    if isinstance(then, dict) and isinstance(now, dict):
        for key, value in then.items():
            yield from find_differences(value, now.get(key, "(missing)"), f"{path}/{key}")
    elif isinstance(then, list) and isinstance(now, list) and len(then) == len(now):
        for index, pair in enumerate(zip(then, now, strict=True)):
            yield from find_differences(*pair, f"{path}/{index}")
    elif not _is_same(then, now):
        yield f"{path}: {then!r:.80} then, {now!r:.80} now"


def _is_same(then, now):
    if isinstance(then, float) and isinstance(now, float):
        is_close = math.isclose(then, now, rel_tol=TOLERANCE, abs_tol=TOLERANCE)
        return is_close or (math.isnan(then) and math.isnan(now))
    return then == now


def list_findings(report):
    """Return the code and the culprits of each finding in the --json output of an audit."""
    return sorted([finding["code"], finding["culprits"]] for finding in report["findings"])


def _read_audit(session, run, level):
    status, report = session.ask(f"audit {run} --level {level}")
    return {
        "status": status,
        "verdict": report["verdict"],
        "findings": list_findings(report),
        "heights": {replica["node"]: replica["height"] for replica in report["replicas"]},
    }


def _read_tables(_, run):
    result = tclearn.load_run(run)
    reading = {"ending": result.status, "events": sum(1 for _ in result.events())}
    for name in RUN_TABLES:
        try:
            reading[name] = digest_columns(getattr(result, name))
        except tclearn.ReportError as error:  # not every run has every table
            sys.stderr.write(f"{error}\n")
    return reading


def _read_study(_, folder):
    study = tclearn.load_study(folder)
    return {name: digest_columns(getattr(study, name)) for name in STUDY_TABLES}


def _read_model(_, run):
    result = tclearn.load_run(run)
    model = result.model(allow_code=True)
    with torch.no_grad():
        reading = {
            "weights": [_digest_tensor(tensor) for tensor in model.model.state_dict().values()],
            "preprocessing": _drop_meaning(model.preprocessing),
            "outputs": _list_numbers(model(_make_up_rows(model))),
        }
    if (table := Path(result.scenario.data.source)).is_file():
        reading["predictions"] = _list_numbers(model.predict(model.tensor(table)))
    return reading


def _read_export(session, run, *options):
    file = Path("out", "read.safetensors")
    for earlier in file.parent.glob(f"{file.name}*"):
        earlier.unlink()
    words = "export-model", run, *options, "--allow-code", "--out", file.as_posix()
    status, card = session.ask(" ".join(words))
    if status:
        return {"status": status}
    tensors = safetensors.torch.load(file.read_bytes())
    return {
        "status": status,
        "tensors": {name: _digest_tensor(tensor) for name, tensor in sorted(tensors.items())},
        "height": card["height"],
        "preprocessing": _drop_meaning(card["preprocessing"]),
        "cut_off": card["cut_off"],
    }


def _read_command(session, *words):
    status, output = session.ask(" ".join(words))
    return {"status": status, "output": drop_wording(output)}


_READERS = {
    "audit": _read_audit,
    "tables": _read_tables,
    "study": _read_study,
    "model": _read_model,
    "export": _read_export,
    "command": _read_command,
}


def _make_up_rows(model):
    """Rows for a model whose data are built in. Python's `random` is the same in every version."""
    rng = random.Random(0)

    def draw(column):
        codes = sorted(model.categories.get(column, {}).values())
        return codes[int(rng.random() * len(codes))] if codes else rng.random()

    rows = [[draw(column) for column in model.columns] for _ in range(MADE_UP_ROW_COUNT)]
    return torch.tensor(rows, dtype=torch.float64)


def _drop_meaning(preprocessing):
    """Only this key has wording. The other texts name the user's columns and classes."""
    outputs = {key: each for key, each in preprocessing["outputs"].items() if key != "meaning"}
    return {**preprocessing, "outputs": outputs}


def _list_numbers(tensor):
    return [round(number, 5) for number in tensor.flatten().tolist()]


def _is_wording(value):
    return isinstance(value, str) and " " in value


def drop_wording(value):
    """Return a JSON value without its phrases and sentences, and without the keys that are null."""
    if isinstance(value, list):
        return [drop_wording(item) for item in value if not _is_wording(item)]
    if isinstance(value, dict):
        kept = (key for key, item in value.items() if item is not None and not _is_wording(item))
        return {key: drop_wording(value[key]) for key in kept}
    return value


def digest_columns(table):
    """Return a digest of each column of a data frame, which does not depend on its dtype."""
    return {
        str(name): _digest("\n".join(map(_format_cell, column.tolist())).encode())
        for name, column in table.items()
    }


def _format_cell(cell):
    if pd.isna(cell) is True:
        return ""
    if isinstance(cell, float):
        return str(int(cell)) if cell.is_integer() else f"{cell:.9g}"
    return "wording" if _is_wording(cell) else str(cell)


def _digest_tensor(tensor):
    return _digest(str(list(tensor.shape)).encode() + tensor.double().numpy().tobytes())


def _digest(data):
    return hashlib.sha256(data).hexdigest()[:8]


def main():
    """Write all readings, except refusals: no archive has every kind of file."""
    file = Path(sys.argv[1])
    session = probe.start_session()
    names = list(list_readings())
    Path("out").mkdir()
    readings = {name: read(session, name) for name in names}
    kept = {name: each for name, each in readings.items() if each.get("status") != probe.REFUSED}
    file.write_bytes(lzma.compress(json.dumps(kept).encode(), preset=9))


if __name__ == "__main__":
    main()
