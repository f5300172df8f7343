"""Compares forks and halts at `protocol` and `full` fidelity, with over a third faulty.

`python -m tests.support.fidelities RUNS [KIND ...]` prints the counts of every cell.
"""

import json
import sys
from contextlib import chdir
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory

from scipy.stats import binomtest

from tclearn.config.user_code.permission import code_allowed
from tclearn.studies.execution.cell import replications
from tests.support.beyond import DRAWN, make_keys, speed_up
from tests.support.faults import LIE
from tests.support.studies import planned

CELLS = tuple(product(dict.fromkeys(DRAWN), ("scp", "pbft"), (2, 3)))
"""The kind of fault, the protocol and the faulty hospitals of five: over a third, or a majority."""


def count_failures(fidelity, kind, protocol, faulty_count, run_count, *, size=5, rounds=1):
    """The forks and the halts among the runs of a cell."""
    names = [f"hospital-{number + 1}" for number in range(size)]
    faulty, honest = names[-faulty_count:], names[:-faulty_count]
    keys = make_keys(kind, faulty, honest, rounds=rounds, protocol=protocol, time_limit="2 min")
    study = {
        "study": keys.pop("scenario"),
        "fidelity": fidelity,
        "scenario": keys,
        "question": {"kind": "rate", "of": "halt"},
    }
    with TemporaryDirectory() as folder, chdir(folder), code_allowed(True):
        Path("lie.py").write_text(LIE, "utf-8")
        (family,) = planned(json.dumps(study)).families
        rows = [json.loads(line) for line in replications(family.task, 0, run_count).lines]
    forks = sum(row["agreement"] == "violated" for row in rows)
    return forks, sum(row["termination"] != "held" for row in rows)


def agree(first_counts, second_counts, run_count):
    """Whether the Wilson intervals (95 %) overlap, for forks and for halts."""
    for counts in zip(first_counts, second_counts, strict=True):
        lower, higher = (
            binomtest(count, run_count).proportion_ci(method="wilson") for count in sorted(counts)
        )
        if lower.high < higher.low:
            return False
    return True


def main(run_count, kinds):
    speed_up()
    differing_count = 0
    for cell in CELLS:
        if kinds and cell[0] not in kinds:
            continue
        trials, runs = (count_failures(name, *cell, run_count) for name in ("protocol", "full"))
        verdict = "agree" if agree(trials, runs, run_count) else "DIFFER"
        differing_count += verdict != "agree"
        print(*cell, f"forks and halts: protocol {trials}, full {runs}", verdict, flush=True)
    return bool(differing_count)


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1]), sys.argv[2:]))
