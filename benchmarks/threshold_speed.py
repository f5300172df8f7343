"""How soon thresholds are known, as CPU time and in multiples of a run of the scenario.

    python -m benchmarks.threshold_speed [--scenarios seven ...] [--quick] [--baseline REVISION]

Besides files and the library's names, `seven` is the README's scenario, and `nine-sites` has a
synthetic table of 3,000 rows. Each time is that of a whole process with one worker, and includes
the imports.
"""

import argparse
import re
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from .checkout import ROOT, Usage, checked_out, python, tclearn, write_scenario

MEASURE: Final = """
import signal, sys, tclearn

source, limit_s, *flags = sys.argv[1:]
signal.signal(signal.SIGINT, signal.default_int_handler)
signal.signal(signal.SIGPROF, lambda *_: signal.raise_signal(signal.SIGINT))
signal.setitimer(signal.ITIMER_PROF, int(limit_s))
try:
    rows = tclearn.threshold(source, workers=1, **dict.fromkeys(flags, True)).thresholds
except KeyboardInterrupt:
    sys.exit()
decided = all(row.decided for row in rows.values())
print(f"the model breaks with {rows['model'].breaks}, {'decided' if decided else 'undecided'}")
"""
"""A program that prints the outcome of a measurement, or nothing if it reaches its limit."""


def find_source(name: str, folder: Path) -> str:
    """The file or library name of a scenario; those of this benchmark are written to `folder`."""
    if name == "nine-sites":
        keys = {"hospitals": 9, "rounds": 10, "protocol": {"name": "scp"}}
        return str(write_scenario(folder, keys, rows=3_000))
    if name == "seven":
        readme = (ROOT / "README.md").read_text("utf-8")
        (text,) = re.findall(r"title=seven.yaml\n(.*?)```", readme, re.DOTALL)
        (folder / "seven.yaml").write_text(text, "utf-8")
        return str(folder / "seven.yaml")
    return str(Path(name).resolve()) if Path(name).is_file() else name


def compare(current: Usage, baseline: Usage) -> str:
    """The ratio of two times; only a bound if the baseline was stopped."""
    ratio = current.cpu_s / baseline.cpu_s
    if baseline.output:
        return f"the baseline took {baseline.cpu_s:.0f} s, so the ratio is {ratio:.2f}"
    return f"the baseline was stopped after {baseline.cpu_s:.0f} s: a ratio below {ratio:.2f}"


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--scenarios", nargs="+", default=["seven", "whole-design"])
    parser.add_argument("--quick", action="store_true", help="time threshold --quick")
    parser.add_argument("--baseline", default="none", help="a revision or a checkout")
    parser.add_argument(
        "--patience", type=float, default=4, help="stop a baseline that is so many times slower"
    )
    options = parser.parse_args()
    flags = ["quick"] if options.quick else []
    with checked_out(options.baseline) as baseline, TemporaryDirectory() as folder:
        for name in options.scenarios:
            source = find_source(name, Path(folder))
            run_s = tclearn(ROOT, "run", source, "--quiet", "--workers", "1").cpu_s
            current = python(ROOT, "-c", MEASURE, source, "0", *flags)
            print(
                f"threshold {name}: {current.cpu_s:.0f} s, or {current.cpu_s / run_s:.1f} times "
                f"its run of {run_s:.1f} s; {current.output.strip()}",
                flush=True,
            )
            if baseline is not None:
                limit_s = str(round(options.patience * current.cpu_s))
                print(compare(current, python(baseline, "-c", MEASURE, source, limit_s)))


if __name__ == "__main__":
    main()
