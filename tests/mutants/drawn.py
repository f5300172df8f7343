"""Plants faults that are drawn at random, and counts how many of them the tests notice.

    python -m tests.mutants.drawn ledger/audit --seed 1 --count 60 -- tests/ledger

The seed shuffles all faults that `tests.mutants.faults` finds in the source, and so numbers them.
`--first 60` therefore draws new ones, as long as the source is the same.

1. Each test runs without a fault, which shows its cost and the faults that could change it. This is
   kept in `build/drawn` until the source or the test's file changes. Delete it after other edits.
2. Each fault runs in a fork against those tests, the cheapest first, until one fails.
3. That test runs again without the fault, and the fault is killed only if it now passes.

The rate is a lower bound. Programs that a test starts have no fault, a shared fixture counts only
for the first test that needs it, and a reader must judge which survivors are equivalent.
The exit status is 1 unless all faults are killed. The command needs `fork`.
"""

import argparse
import hashlib
import json
import os
import random
import resource
import signal
import sys
import time
import traceback
from collections import Counter, defaultdict
from enum import StrEnum
from functools import partial
from itertools import pairwise
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile

import pytest
from _pytest.runner import runtestprotocol

from tests.mutants.faults import Switches, list_faults

PROBES = Path("build", "drawn")


class Outcome(StrEnum):
    KILLED = "killed"
    SURVIVED = "survived"
    UNDECIDED = "undecided"


class Planting:
    """A plugin that replaces the loop of pytest, so that the tests are imported only once."""

    def __init__(self, switches, source, numbers, cpu_s_max):
        self.outcomes = Counter()
        self._switches = switches
        self._source = source
        self._numbers = numbers
        self._cpu_s_max = cpu_s_max

    def pytest_sessionstart(self):
        from hypothesis import settings  # pytest must import it first

        # A test must draw the same examples with and without a fault.
        settings.register_profile("drawn", settings(), derandomize=True, database=None)
        settings.load_profile("drawn")

    def pytest_runtestloop(self, session):
        if session.testsfailed or not session.items:
            return None  # pytest says why it has nothing to run
        say = partial(print, flush=True)
        _warm_hypothesis()

        probes = {}
        for items in _group_by_file(session.items):
            probes |= self._load_probes(items)
        for item, probe in probes.items():
            if not probe["passed"]:
                say(f"{item.nodeid} fails without a fault, and is left out")

        for name, number in self._numbers.items():
            outcome, reason = self._plant(number, _choose_tests(probes, number))
            self.outcomes[outcome] += 1
            say(f"{name} {outcome}: {self._switches.faults[number]}\n    {reason}")
        counts = ", ".join(f"{self.outcomes[outcome]} {outcome}" for outcome in Outcome)
        say(f"{counts}; drawn from {len(self._switches.faults)} faults")
        return True

    def _load_probes(self, items):
        """What the tests of one file do without a fault; only unknown ones run."""
        digest = hashlib.sha256(self._source + items[0].path.read_bytes()).hexdigest()
        path = PROBES / f"{digest}.json"
        known = json.loads(path.read_bytes()) if path.exists() else {}
        if unknown := [item for item in items if item.nodeid not in known]:
            known |= _in_a_fork(partial(self._probe, unknown))
            PROBES.mkdir(parents=True, exist_ok=True)
            path.write_text(json.dumps(known), "utf-8")
        return {item: known[item.nodeid] for item in items}

    def _probe(self, items):
        probes = {}
        for item, following in pairwise([*items, None]):
            self._switches.reached.clear()
            start_s = time.process_time()
            passed = _passes(item, following)
            probes[item.nodeid] = {
                "passed": passed,
                "cpu_s": time.process_time() - start_s,
                "reached": sorted(self._switches.reached),
            }
        return probes

    def _plant(self, number, items):
        """The outcome of one fault, and its reason."""
        try:
            index = _in_a_fork(partial(self._find_failure, number, items), self._cpu_s_max)
        except ChildProcessError as error:
            return Outcome.UNDECIDED, f"{len(items)} tests reach it, but {error}"
        if index is None:
            return Outcome.SURVIVED, f"{len(items)} tests reach it"
        killer = items[index]
        if not _in_a_fork(partial(_passes, killer, None)):
            return Outcome.UNDECIDED, f"{killer.nodeid} also fails alone, without the fault"
        return Outcome.KILLED, killer.nodeid

    def _find_failure(self, number, items):
        self._switches.planted = number
        for index, (item, following) in enumerate(pairwise([*items, None])):
            if not _passes(item, following):
                item.session._setupstate.teardown_exact(None)  # fixtures may own processes
                return index
        return None


def _choose_tests(probes, number):
    """The tests that a fault could change, the cheapest first.

    Those of a file stay together, because they share fixtures.
    """
    costs = {
        item: probe["cpu_s"]
        for item, probe in probes.items()
        if probe["passed"] and number in probe["reached"]
    }
    files = _group_by_file(sorted(costs, key=costs.get))
    files.sort(key=lambda items: sum(map(costs.get, items)) / len(items))
    return [item for items in files for item in items]


def _group_by_file(items):
    by_path = defaultdict(list)
    for item in items:
        by_path[item.path].append(item)
    return list(by_path.values())


def _passes(item, following):
    return not any(report.failed for report in runtestprotocol(item, log=False, nextitem=following))


def _in_a_fork(function, cpu_s_max=None):
    """Call a function so that it leaves nothing behind. Its result passes through JSON."""
    with TemporaryFile(buffering=0) as result:
        if (child := os.fork()) == 0:
            try:
                if cpu_s_max is not None:  # not a timer, which some tests set for themselves
                    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
                    resource.setrlimit(resource.RLIMIT_CPU, (cpu_s_max, cpu_s_max + 1))
                result.write(json.dumps(function()).encode())
                os._exit(0)
            except Exception:
                traceback.print_exc()
            finally:
                os._exit(1)  # the child must never return into the loop of its parent

        status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        if status == -signal.SIGXCPU:
            raise ChildProcessError(f"the limit of {cpu_s_max} s of CPU time was reached")
        if status != 0:
            raise ChildProcessError(f"the process ended with status {status}")
        result.seek(0)
        return json.load(result)


def _warm_hypothesis():
    """Its first test scans all source for constants, which would cost each fork seconds."""
    from hypothesis import given, strategies  # pytest must import it first

    @given(strategies.integers())
    def accept(_):
        pass

    accept()


def _build_parser():
    parser = argparse.ArgumentParser(
        "python -m tests.mutants.drawn",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    add = parser.add_argument
    add("source", type=Path, help="the file or folder that gets the faults")
    add("tests", nargs="+", help="the arguments of pytest, after --")
    add("--seed", type=int, required=True, help="shuffles the faults")
    add("--first", type=int, default=0, help="the number of the first fault (default: 0)")
    add("--count", type=int, default=30, help="how many are planted (default: 30)")
    add("--only", type=int, nargs="+", metavar="NUMBER", help="plant these instead")
    add("--cpu-s-max", type=int, default=300, help="seconds for each fault (default: 300)")
    return parser


def main():
    parser = _build_parser()
    options = parser.parse_args()
    paths = [options.source] if options.source.is_file() else sorted(options.source.rglob("*.py"))
    faults = [fault for path in paths for fault in list_faults(path)]

    order = random.Random(options.seed).sample(range(len(faults)), len(faults))
    numbers = options.only or range(options.first, options.first + options.count)
    if not numbers or min(numbers) < 0 or max(numbers) >= len(faults):
        parser.error(f"{options.source} has {len(faults)} faults, which are numbered from 0")
    drawn = {number: order[number] for number in numbers}

    switches = Switches(faults)
    source = b"".join(path.read_bytes() for path in paths)
    planting = Planting(switches, source, drawn, options.cpu_s_max)
    with switches.installed(), TemporaryDirectory() as folder:
        flags = ["-qq", "--tb=native", "-p", "no:cacheprovider", f"--basetemp={folder}/tests"]
        status = pytest.main([*flags, *options.tests], [planting])
    if status != pytest.ExitCode.OK:
        return status
    return int(planting.outcomes[Outcome.KILLED] < len(drawn))


if __name__ == "__main__":
    sys.exit(main())
