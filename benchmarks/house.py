"""The size of the code, and how much of it one round and one message pass through.

    python -m benchmarks.house [--most 5]

The exit status is 1 if a size exceeds `HARD`, as `tests.product.test_layout` also checks.
"""

import argparse
import ast
import re
import sys
from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from tclearn.old_names import PACKAGES

ROOT = Path(__file__).parents[1]
OTHERS = ("tests", "benchmarks")
"""What is counted beside the packages, and has no limits."""

MACHINES: Final = frozenset({"Balloting", "PbftNode"})
"""Classes that follow a paper section by section."""


@dataclass(frozen=True, slots=True)
class Limits:
    """The most lines, and the most runtimes."""

    module: int
    class_: int
    machine: int
    """Of a class out of `MACHINES`."""
    function_p90: int
    """Of nine functions out of ten."""
    runtimes: int


HARD: Final = Limits(500, 420, 420, 30, 1)

VAGUE: Final = frozenset({"common", "helpers", "misc", "util", "utils"})
LOOSE: Final = ("schema_", "source_")
"""Beginnings of names whose modules belong in a room."""


@dataclass(frozen=True, slots=True)
class Piece:
    """A module, a class or a function."""

    place: str
    """The file, or the file and the name in it."""
    name: str
    line_count: int


@dataclass(frozen=True, slots=True)
class House:
    """What the packages consist of."""

    packages: dict[str, int]
    """Lines by package, and of the tests and benchmarks."""
    modules: tuple[Piece, ...]
    """Those of the packages; so with classes and functions."""
    classes: tuple[Piece, ...]
    functions: tuple[Piece, ...]
    runtimes: tuple[str, ...]
    """Modules that have a simulated clock of their own."""

    @property
    def function_p90(self) -> int:
        """Nine functions out of ten have no more lines."""
        lengths = sorted(each.line_count for each in self.functions)
        return lengths[len(lengths) * 9 // 10]

    def faults(self, limits: Limits) -> list[str]:
        """Which limits are passed, and where."""
        machines = [each for each in self.classes if each.name in MACHINES]
        others = [each for each in self.classes if each.name not in MACHINES]
        counts = {
            "lines of nine functions out of ten": (self.function_p90, limits.function_p90),
            "runtimes": (len(self.runtimes), limits.runtimes),
        }
        return [
            *_above(self.modules, limits.module),
            *_above(machines, limits.machine),
            *_above(others, limits.class_),
            *(f"{each.place}: says nothing" for each in self.modules if _is_vague(each)),
            *(
                f"{what}: {count}, at most {most}"
                for what, (count, most) in counts.items()
                if count > most
            ),
        ]


def _above(pieces: Sequence[Piece], most: int) -> Iterator[str]:
    for each in pieces:
        if each.line_count > most:
            yield f"{each.place}: {each.line_count} lines, at most {most}"


def _is_vague(module: Piece) -> bool:
    path = Path(module.place)
    return not VAGUE.isdisjoint({path.stem, path.parent.name}) or path.stem.startswith(LOOSE)


def measured(root: Path = ROOT) -> House:
    """Read the sources of the packages."""
    modules: list[Piece] = []
    classes: list[Piece] = []
    functions: list[Piece] = []
    runtimes: list[str] = []
    packages = dict.fromkeys((*PACKAGES, *OTHERS), 0)
    for package in packages:
        for path in sorted((root / package).rglob("*.py")):
            text, place = path.read_text("utf-8"), path.relative_to(root).as_posix()
            packages[package] += text.count("\n")
            if package in OTHERS:
                continue
            modules.append(Piece(place, path.stem, text.count("\n")))
            if re.search(r"\(simpy\.Environment\)|simpy\.Environment\(", text):
                runtimes.append(place)
            for node in ast.walk(ast.parse(text)):
                if isinstance(node, ast.ClassDef):
                    classes.append(_piece(place, node))
                elif isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
                    functions.append(_piece(place, node))
    return House(packages, tuple(modules), tuple(classes), tuple(functions), tuple(runtimes))


def _piece(place: str, node: ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef) -> Piece:
    return Piece(f"{place}:{node.name}", node.name, (node.end_lineno or 0) - node.lineno + 1)


def _print_paths() -> None:
    from benchmarks.paths import followed, module_of  # loads torch

    paths = followed()
    modules = Counter(map(module_of, paths.functions))
    print(f"the simplest round runs {modules.total()} functions in {len(modules)} modules:")
    parts: dict[str, list[int]] = {}
    for module, count in sorted(modules.items()):
        depth = 2 if module.startswith("scenarios/") else 1
        parts.setdefault("/".join(module.split("/")[:depth]), []).append(count)
    for part, counts in parts.items():
        print(f"{sum(counts):6} in {len(counts):2}  {part}")
    calls = [code for event in paths.vote for code in event]
    module_count = len(set(map(module_of, calls)))
    print(f"a vote passes {len(calls)} calls in {module_count} modules, by clock event:")
    for event in paths.vote:
        print("  " + " > ".join(code.co_qualname for code in event))


def main() -> int:
    """Print the numbers."""
    parser = argparse.ArgumentParser(description="How large the house is, against its limits.")
    parser.add_argument("--most", type=int, default=5, help="how many of the largest are named")
    most = parser.parse_args().most
    house = measured()
    for name, count in house.packages.items():
        loose = sorted(path.stem for path in (ROOT / name).glob("*.py") if path.stem != "__init__")
        beside = f"  beside its rooms: {', '.join(loose)}" if name in PACKAGES else ""
        print(f"{name:12}{count:7,} lines{beside}")
    print(f"{'together':12}{sum(house.packages.values()):7,} lines")
    print(f"runtimes: {', '.join(house.runtimes)}")
    print(
        f"of {len(house.functions):,} functions nine in ten have at most {house.function_p90} lines"
    )
    for what in ("modules", "classes", "functions"):
        print(f"largest {what}:")
        for each in sorted(getattr(house, what), key=lambda piece: -piece.line_count)[:most]:
            print(f"{each.line_count:6}  {each.place}")
    _print_paths()
    faults = house.faults(HARD)
    print("\n".join(["above the limits:", *faults] if faults else ["within the limits"]))
    return 1 if faults else 0


if __name__ == "__main__":
    sys.exit(main())
