"""Compares `tclearn threshold --quick --attackers 3` with three known attacks on committees.

    python -m benchmarks.defences.committees [--only DESIGN ...] [--declared F ...] [--seeds 8]

The last three of twelve hospitals play a custom sleeper and lying sign flips, and the last three
leaders hide updates. All run on the seeds that measure the search's winner, so taking the worst of
them favours them.
"""

import argparse
from itertools import product
from pathlib import Path
from statistics import fmean
from tempfile import TemporaryDirectory
from typing import Final

import numpy as np
from sklearn.datasets import load_digits  # type: ignore[import-untyped]  # it has no stubs

from tclearn.config.user_code.permission import code_allowed
from tclearn.loading.scenario import parse
from tclearn.reports.threshold.model import describe_attack
from tclearn.studies.scheduling.engine import open_engine
from tclearn.studies.threshold.attacks import AttackPlan, Hiding, Role
from tclearn.studies.threshold.model_threshold import find_model_threshold
from tclearn.studies.threshold.scoring import Scorer, list_drops

from ..defence_table import make_scorer

_RULES: Final = Path(__file__).with_name("rules.py").as_posix()
_SLEEPER: Final = {"attack": "own", "file": str(Path(__file__).with_name("sleeper.py"))}
_ATTACKERS: Final = 3
DESIGNS: Final = ("bflc", "cmfl", "vbfl", "kang")
SCENARIO: Final = """
scenario: committees
seed: 31415
hospitals: 12
rounds: 8
data: {source: digits.npz, patient: each-row, partition: dirichlet, alpha: 1, global_fraction: 5 %,
       local_fraction: 30 %, prepare: {scale: false}}
model: logistic
training: {scheme: fedavg, fraction: 75 %, steps: 5, batch_size: 32, learning_rate: 0.5,
           baselines: none}
validation: none
signature: Ed25519
"""


def compare(scorer: Scorer, seed_count: int) -> str:
    """The losses under the known attacks and under the search's winner, as cells of a table."""
    model = find_model_threshold(scorer, seed_count, attackers=_ATTACKERS, quick=True)
    (found,) = model.scores.drops

    team = scorer.scenario.hospitals[-_ATTACKERS:]
    leaders = list(dict.fromkeys((*scorer.find_leaders()[::-1], *team)))[:_ATTACKERS]
    lies = scorer.scenario.has_scoring
    plans = [
        AttackPlan.with_same_role(Role("sleeper.py", settings=_SLEEPER, lies=lies), team),
        AttackPlan.with_same_role(Role("sign-flip", 20, hiding=Hiding()), leaders),
        AttackPlan.with_same_role(Role("sign-flip", 3, lies=lies), team),
    ]
    seeds = range(seed_count)
    honest = scorer.honest(seeds)
    drops = [fmean(list_drops(honest, rows)) for rows in scorer.attacked(plans, seeds)]
    points = "|".join(f"{drop * 100:.1f}" for drop in (*drops, found.value))
    ratio = f"{found.value / max(drops):.2f}" if max(drops) > 0 else "-"
    return f"{points}|{ratio}|{describe_attack(found)}"


def main() -> None:
    """Print a Markdown table, each row when it is measured."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", nargs="+", choices=DESIGNS, default=DESIGNS)
    parser.add_argument("--declared", nargs="+", type=int, default=[0])
    parser.add_argument("--seeds", type=int, default=8)
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE")
    parser.add_argument("--workers", type=int)
    options = parser.parse_args()
    print("|design|declared|sleeper|hiding|sign flips|search|ratio|the search's attack|")
    print("|---" * 8 + "|")
    with (
        TemporaryDirectory() as folder,
        code_allowed(True),
        open_engine("local", options.workers) as engine,
    ):
        pixels, labels = load_digits(return_X_y=True)
        np.savez(Path(folder, "digits.npz"), features=np.float32(pixels / 16), labels=labels)
        for declared, design in product(options.declared, options.only):
            scoring = "" if design == "kang" else f"scoring: '{_RULES}:score_{design}', "
            rule = f"{{{scoring}rules: ['{_RULES}:{design}'], declared_faulty: {declared}}}"
            text = f"{SCENARIO}combination: {rule}"
            scenario = parse(text, "committees", Path(folder), overrides=options.set)
            cells = compare(make_scorer(scenario, engine), options.seeds)
            print(f"|{design}|{declared}|{cells}|", flush=True)


if __name__ == "__main__":
    main()
