"""How many questions about public networks are settled in 10 seconds, and how fast.

    python -m benchmarks.performance.quorum_analysis --networks FOLDER … [--limit 10]

The 62 synthetic networks with three analyses each are those of the published comparison of
python-fbas with fbas_analyzer (``benchmark_results_20251222_172738.csv``). They are in the folder
``tests/test_data/random`` of the repository nano-o/python-fbas. A network that is missing counts as
absent, not as solved. The splitting set is one of all nodes that can agree. Solvers are loaded
before the first measurement.
"""

import argparse
import re
import time
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from benchmarks.checkout import existing_folder
from tclearn.analysis.quorums.files import read_trust_file
from tclearn.consensus.quorums.analysis import (
    Deadline,
    Fbas,
    Minimum,
    UndecidedError,
    disjoint_quorums,
    minimum_blocking_set,
    minimum_splitting_set,
    missing_solvers,
    satisfiable,
)
from tclearn.consensus.quorums.analysis.cp import minimise_true
from tclearn.consensus.quorums.analysis.sat import Sat

FACTORS = {5: 4, 6: 5, 8: 2, 12: 11, 13: 12, 14: 13, 16: 15}
"""The 62 networks: how many there are (factor 1, 2 …) of each number of organisations."""

BEYOND = "24_orgs"
"""A network that nobody settles in the time: bounds are what is wanted."""

NAME = re.compile(r"(?:almost_symmetric_network|as)_(\w+)")
"""What the file of a synthetic network is called here or there."""


@dataclass(frozen=True, slots=True)
class Row:
    """One network."""

    name: str
    """Its number of organisations and its factor."""
    times_s: tuple[float, float, float]
    """What intersection, blocking and splitting took."""
    answers: tuple[str, str, str]
    """One for each of the three questions, as text."""
    solved_count: int
    """How many of the three were settled."""


def main() -> None:
    """Measure and print the table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--networks", type=existing_folder, nargs="+", required=True)
    parser.add_argument("--limit", type=float, default=10.0)
    words = parser.parse_args()
    for module, gain in missing_solvers().items():
        print(f"without {module}, which {gain}\n")
    load_solvers()
    synthetic(known_files(words.networks), words.limit)


def load_solvers() -> None:
    """Answer one question that needs both, so that loading them is not measured."""
    if not missing_solvers():
        with Sat([[1]]) as solver:
            solver.model((), lambda: False)
        minimise_true([[1]], [1], lambda: False)


def known_files(folders: list[Path]) -> dict[str, Path]:
    """The synthetic networks by what follows the common part of their names."""
    paths: dict[str, Path] = {}
    for folder in folders:
        for path in sorted(folder.glob("*.json")):
            match = NAME.fullmatch(path.stem)
            if match is not None:
                paths.setdefault(match[1], path)
    return paths


def synthetic(files: dict[str, Path], limit_s: float) -> None:
    """The table of the 62 networks."""
    names = [
        f"{count}_orgs_delete_prob_factor_{factor}"
        for count, last in FACTORS.items()
        for factor in range(1, last + 1)
    ]
    print("| network | intersection | blocking | splitting |")
    print("|---|---|---|---|")
    rows: list[Row] = []
    for name in names:
        if name in files:
            rows.append(measured(name, files[name], limit_s))
            print(written(rows[-1]), flush=True)
    solved, asked = sum(row.solved_count for row in rows), 3 * len(rows)
    print(f"\n{solved} of {asked} settled within {limit_s:g} s each", end="")
    print(f"; {len(names) - len(rows)} of {len(names)} networks are not here.\n")
    if BEYOND in files:
        print(f"Beyond the comparison:\n\n{written(measured(BEYOND, files[BEYOND], limit_s))}\n")


def written(row: Row) -> str:
    """A row of the table."""
    cells = (
        f"{answer} ({time_s:.2f} s)"
        for answer, time_s in zip(row.answers, row.times_s, strict=True)
    )
    return f"| {row.name} | {' | '.join(cells)} |"


def measured(name: str, path: Path, limit_s: float) -> Row:
    """Ask all three questions."""
    fbas = satisfiable(read_trust_file(path).fbas())
    times: list[float] = []
    answers: list[str] = []
    solved = 0
    time_s, meets = timed(partial(intersects, fbas), limit_s)
    times.append(time_s)
    answers.append({True: "yes", False: "no", None: "open"}[meets])
    solved += meets is not None
    questions: tuple[Callable[[Fbas, Deadline], Minimum], ...] = (
        minimum_blocking_set,
        minimum_splitting_set,
    )
    for question in questions:
        time_s, answer = timed(partial(question, fbas), limit_s)
        times.append(time_s)
        answers.append(shown(answer))
        solved += answer.proved
    short = name.replace("_orgs", " organisations").replace("_delete_prob_factor_", ", factor ")
    return Row(short, (times[0], times[1], times[2]), (answers[0], answers[1], answers[2]), solved)


def intersects(fbas: Fbas, deadline: Deadline) -> bool | None:
    """Whether every two quorums meet; None at the limit."""
    try:
        return disjoint_quorums(fbas, deadline) is None
    except UndecidedError:
        return None


def shown(minimum: Minimum) -> str:
    """A number, or bounds."""
    if minimum.proved:
        return "none" if minimum.upper is None else str(minimum.upper)
    return f"{minimum.lower} to {'?' if minimum.upper is None else minimum.upper}"


def timed[T](ask: Callable[[Deadline], T], limit_s: float) -> tuple[float, T]:
    """The seconds that a question took, and its answer."""
    start_s = time.perf_counter()
    answer = ask(lambda: time.perf_counter() > start_s + limit_s)
    return time.perf_counter() - start_s, answer


if __name__ == "__main__":
    main()
