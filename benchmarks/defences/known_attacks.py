"""Compares the search of `tclearn threshold` with the attacks of the examples and the tests.

    python -m benchmarks.defences.known_attacks [--only SCENARIO ...] [--seeds 10]

These attacks are custom code, or built-in ones that the search does not list. Each is played by the
first and by the last leaders, on the seeds that measure the search's winner. The worst of them is
chosen on those same seeds, which favours it.
"""

import argparse
from pathlib import Path
from statistics import fmean
from typing import Final

from tclearn.config.scenario import Scenario
from tclearn.config.user_code.permission import code_allowed
from tclearn.loading.scenario import parse
from tclearn.osutil.engines.engine import Engine
from tclearn.reports.threshold.model import describe_attack
from tclearn.studies.scheduling.engine import open_engine
from tclearn.studies.threshold.attacks import AttackPlan, Role, keep_fitting
from tclearn.studies.threshold.drops import measure_drop
from tclearn.studies.threshold.scoring import list_drops
from tclearn.studies.threshold.search import WorstAttackSearch

from .defence_table import make_scorer

_ROOT: Final = Path(__file__).parents[2]
_FILES: Final = (
    "examples/trim.py",
    "examples/learning.py",
    "examples/learning.py:mislabelled",
    "tests/cases/vote/dead_units.py",
    "tests/cases/vote/erase.py",
)
KNOWN: Final = (
    *(Role(file, settings={"attack": "own", "file": str(_ROOT / file)}) for file in _FILES),
    *(Role(name, settings={"attack": name}) for name in ("scanner", "bit-flip")),
    Role("wrong-preprocessing", settings={"attack": "wrong-preprocessing", "factor": 1000}),
)
SCENARIOS: Final[dict[str, tuple[int, *tuple[str, ...]]]] = {
    "sequential-network": (1, "data=scanners", "model=mlp", "hospitals=5"),
    "sequential-linear": (2, "data=low-dose", "model=logistic", "hospitals=7"),
    "median-network": (
        1,
        *("data=scanners", "model=mlp", "hospitals=4"),
        *("training.scheme=fedavg", "combination.rules=[median]"),
    ),
    "selection-network": (1, "model=mlp", "hospitals=5", "training.scheme=fedavg", "selection={}"),
    "multi-krum-linear": (
        2,
        *("data=low-dose", "model=logistic", "hospitals=8"),
        *("training.scheme=fedavg", "combination.rules=[multi-krum]"),
    ),
}
"""The number of attackers, followed by the settings."""
_BASE: Final = "scenario: known\nseed: 1941\nrounds: 5\n"


def measure_known(scenario: Scenario, count: int, seed_count: int, engine: Engine) -> str:
    """The loss under the search's winner and under the worst known attack, as cells of a table."""
    scorer = make_scorer(scenario, engine)
    found = measure_drop(scorer, WorstAttackSearch(scorer, seed_count).choose(count), seed_count)

    leaders = scorer.find_leaders()
    teams = [[*dict.fromkeys(order)][:count] for order in (leaders, leaders[::-1])]
    roles = keep_fitting(KNOWN, scenario)
    plans = [AttackPlan.with_same_role(role, team) for role in roles for team in teams]
    seeds = range(seed_count)
    drops = [
        fmean(list_drops(scorer.honest(seeds), rows)) for rows in scorer.attacked(plans, seeds)
    ]
    worst = max(drops)
    known_name = plans[drops.index(worst)].name
    return f"{found.value * 100:.1f}|{describe_attack(found)}|{worst * 100:.1f}|{known_name}"


def main() -> None:
    """Print a Markdown table, each row when it is measured."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", nargs="+", choices=SCENARIOS, default=list(SCENARIOS))
    parser.add_argument("--seeds", type=int, default=10)
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE")
    parser.add_argument("--workers", type=int)
    options = parser.parse_args()
    print("|scenario|attackers|points lost, search|attack|points lost, others|attack|")
    print("|---" * 6 + "|")
    with code_allowed(True), open_engine("local", options.workers) as engine:
        for name in options.only:
            count, *settings = SCENARIOS[name]
            scenario = parse(_BASE, "known", overrides=[*settings, *options.set])
            cells = measure_known(scenario, count, options.seeds, engine)
            print(f"|{name}|{count} of {len(scenario.hospitals)}|{cells}|", flush=True)


if __name__ == "__main__":
    main()
