"""How soon thresholds are known, as CPU time and in multiples of a run of the scenario.

    python -m benchmarks.threshold_speed [--scenarios quickstart ...]

Each time is that of a whole process with one worker, and includes the imports.
"""

import argparse
import json
from pathlib import Path
from typing import Final

from .checkout import ROOT, python, tclearn

UNTIL_FIRST_TABLE: Final = """
import sys
from tclearn.loading.scenario import load
from tclearn.studies.running import StudyInterruptedError
from tclearn.studies.threshold.measuring import ToleranceProgress, measure_tolerance

tables, progress = [], ToleranceProgress()
progress.measured = tables.append
try:
    measure_tolerance(
        load(sys.argv[1]), margin=3, workers=1, progress=progress, stopped=tables.__len__
    )
except StudyInterruptedError:
    pass
"""
"""A program that stops the measurement when it has a provisional table."""

TO_THE_END: Final = """
import json, sys, tclearn
print(json.dumps(tclearn.threshold(sys.argv[1], workers=1).to_json()))
"""
"""The whole measurement. The command would end with status 3 if a threshold is undecided."""


def time_threshold(scenario: str) -> None:
    """Print when `tclearn threshold` has its first and its last table."""
    source = str(Path(scenario).resolve()) if Path(scenario).is_file() else scenario
    run_s = tclearn(ROOT, "run", source, "--quiet").cpu_s
    first_s = python(ROOT, "-c", UNTIL_FIRST_TABLE, source).cpu_s
    done = python(ROOT, "-c", TO_THE_END, source)
    thresholds = json.loads(done.output)["thresholds"]
    agreeing = [name for name, each in thresholds.items() if each["agrees"]]
    print(
        f"threshold {scenario}: its run {run_s:.1f} s, first table {first_s / run_s:.1f} times "
        f"that, finished {done.cpu_s / run_s:.1f} times; as in theory: {', '.join(agreeing)}",
        flush=True,
    )


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--scenarios", nargs="+", default=["quickstart"])
    for scenario in parser.parse_args().scenarios:
        time_threshold(scenario)


if __name__ == "__main__":
    main()
