"""Which broken protocols `tclearn explore` and `tclearn study two-thirds` catch, and how fast.

    python -m benchmarks.checks.falsification [--held-out] [--mutant NAME] [--command explore]
    python -m benchmarks.checks.falsification --trace pbft-oldest-certificate

Each command runs in a process of its own, as a user types it. A cell names the violated properties
and the CPU seconds of the whole command. docs/results/protocol-measurements.md has the commands and
the results.
"""

import argparse
from collections import Counter

from tests.mutants.catalogue import MUTANTS, Mutant
from tests.mutants.held_out import HELD_OUT
from tests.mutants.hunting import Hunt, explore, study

COMMANDS = {"explore": explore, "study": study}


def main() -> None:
    """Print the table, or one counterexample; status 1 if a mutant is not caught."""
    mutants = MUTANTS | HELD_OUT
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--held-out", action="store_true")
    parser.add_argument("--mutant", choices=mutants, action="append", metavar="NAME")
    parser.add_argument("--command", choices=COMMANDS, action="append")
    parser.add_argument("--trace", choices=mutants, metavar="NAME")
    options = parser.parse_args()
    if options.trace:
        violation = explore(mutants[options.trace]).output["violation"]
        if violation is None:
            raise SystemExit(f"not caught: {options.trace}")
        print(*violation["trace"], violation["reason"], sep="\n")
        return
    names = options.mutant or (HELD_OUT if options.held_out else MUTANTS)
    if missed := table([mutants[name] for name in names], options.command or list(COMMANDS)):
        raise SystemExit(f"not caught: {', '.join(missed)}")


def table(mutants: list[Mutant], commands: list[str]) -> list[str]:
    """Print a row for each mutant, and return those that no command caught."""
    print("| mutant | broken rule |", " | ".join(f"`{each}`" for each in commands), "|")
    print("|---|---|" + "---|" * len(commands))
    missed = []
    caught: Counter[str] = Counter()
    for mutant in mutants:
        hunts = {name: COMMANDS[name](mutant) for name in commands}
        catching = [name for name, hunt in hunts.items() if hunt and hunt.caught]
        caught.update(catching)
        missed += [] if catching else [mutant.name]
        cells = " | ".join(map(cell, hunts.values()))
        print(f"| {mutant.name} | {mutant.rule} | {cells} |", flush=True)
    shares = " | ".join(str(caught[name]) for name in commands)
    print(f"| **caught** | {len(mutants) - len(missed)} of {len(mutants)} | {shares} |")
    return missed


def cell(hunt: Hunt | None) -> str:
    """What a command found, and its CPU time."""
    if hunt is None:
        return "not covered"
    return f"{', '.join(hunt.violated) or '**missed**'}, {hunt.cpu_s:.0f} s"


if __name__ == "__main__":
    main()
