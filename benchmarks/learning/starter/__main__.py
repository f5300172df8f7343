"""Whether the starter that `data check` prints learns as well as scikit-learn, without tuning.

    python -m benchmarks.learning.starter [--data DATA] [--only NAME ...] [--seeds 5] [--rows 12000]
                                 [--attack sign-flip|just-kept] [--set KEY=VALUE] [--own-models]

Each table goes through `data check`, which is told the outcome and the site, and then learns as in
a full run. `tables.py` lists the real tables in DATA; without that folder, only generated ones run.
A lead is in points over the reference on the same rows, with its standard error over the seeds.
The coalition is compared with the pooled reference. The exit status is 1 if the unchanged starter
misses one of `goals.py` without an attack.
"""

import argparse
import math
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from statistics import fmean, stdev
from tempfile import TemporaryDirectory
from typing import Final

from tclearn.simulation.coalition.sites import OWN_MODELS

from .goals import check_goals
from .running import ATTACKS, TABLE_FILE, run_starter, write_starter
from .tables import GENERATED_TABLES, REAL_TABLES
from .trial import Trial, judge_run

_FIRST_SEED: Final = 65_001
"""No setting of the starter was chosen on these seeds."""
_HEADINGS: Final = (
    *("table", "rows", "hospitals", "score", "coalition", "pooled"),
    *(
        "Brier skill / reference",
        "risk / observed",
        "says pooling is better",
        "says gains / falsely",
        "seeds",
    ),
)


def _try_table(name: str, options: argparse.Namespace) -> Iterator[Trial]:
    """Yield the trial of each seed; a generated table is drawn anew for each."""
    real = REAL_TABLES.get(name)
    with TemporaryDirectory() as folder:
        if real:
            table = real.read(options.data)
            starter = write_starter(table, real.outcomes, real.site, Path(folder), *real.settings)
        for seed in range(options.first_seed, options.first_seed + options.seeds):
            if not real:
                table = GENERATED_TABLES[name].draw(options.rows, seed)
                starter = write_starter(table, ["outcome"], "site", Path(folder))
            run = run_starter(starter, seed, options.attack, options.set)
            trial = judge_run(run, Path(folder, TABLE_FILE), compares_own_models=options.own_models)
            print(f"seed {seed}: {_format_row(name, [trial])}", file=sys.stderr)
            yield trial


def _format_lead(leads: Sequence[float]) -> str:
    error = f" ± {stdev(leads) / math.sqrt(len(leads)):.1f}" if len(leads) > 1 else ""
    return f"{fmean(leads):+z.1f}{error}"


def _format_row(name: str, trials: Sequence[Trial]) -> str:
    first = trials[0]
    risk = fmean(trial.mean_risk for trial in trials)
    observed = fmean(trial.observed_rate for trial in trials)
    skill = fmean(trial.brier_skill for trial in trials)
    reference_skill = fmean(trial.reference_brier_skill for trial in trials)
    gain_count = sum(trial.says_gains for trial in trials)
    cells = (
        name,
        f"{first.row_count:,}",
        str(first.hospital_count),
        f"{first.metric} {fmean(trial.score for trial in trials):.1f}",
        *(
            _format_lead([trial.leads[model] for trial in trials])
            for model in ("coalition", "pooled")
        ),
        "" if math.isnan(skill) else f"{skill:z.1f} / {reference_skill:z.1f}",
        "" if math.isnan(risk) else f"{risk:.1f} / {observed:.1f}",
        str(sum(trial.says_pooling_is_better for trial in trials)),
        f"{gain_count} / {sum(trial.is_false_gain for trial in trials)}",
        str(len(trials)),
    )
    own_leads = (
        _format_lead([trial.leads[key] for trial in trials])
        for key in OWN_MODELS
        if key in first.leads
    )
    return f"|{'|'.join((*cells, *own_leads))}|"


def main() -> None:
    """Print a row for each table, and one for each of its runs to standard error."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--data", type=Path, help="the folder with tables/ and flamby/")
    parser.add_argument("--only", nargs="+", choices=[*REAL_TABLES, *GENERATED_TABLES])
    parser.add_argument("--seeds", type=int, default=5)
    parser.add_argument("--first-seed", type=int, default=_FIRST_SEED)
    parser.add_argument("--rows", type=int, default=12_000, help="of a generated table")
    parser.add_argument("--attack", choices=ATTACKS, help="by just under a third of the hospitals")
    parser.add_argument("--set", action="append", default=[], help="an override of each starter")
    parser.add_argument("--own-models", action="store_true", help="also judge each site's own")
    options = parser.parse_args()
    names = options.only or [*(REAL_TABLES if options.data else ()), *GENERATED_TABLES]
    if options.data is None and REAL_TABLES.keys() & names:
        parser.error("real tables need --data")

    headings = _HEADINGS + (("own", "+ public") if options.own_models else ())
    print(f"|{'|'.join(headings)}|\n{'|---' * len(headings)}|")
    trials_by_table = {}
    for name in names:
        trials_by_table[name] = list(_try_table(name, options))
        print(_format_row(name, trials_by_table[name]), flush=True)
    if options.attack is None and not options.set:
        goals = dict(check_goals(trials_by_table))
        print("", *(f"{'met' if goals[goal] else 'MISSED'}: {goal}" for goal in goals), sep="\n")
        sys.exit(not all(goals.values()))


if __name__ == "__main__":
    main()
