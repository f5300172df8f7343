"""Measures the CPU time of each test, and lets the workers start with the slowest files.

`make costs` writes the time of each test to `build/test-costs.csv`, and renews `tests/costs.csv`.
A test pays for the processes that it starts, and for each shared fixture that it is first to need.
"""

import csv
import time
from collections import Counter
from contextlib import suppress
from pathlib import Path

import pytest

BY_FILE = Path("tests", "costs.csv")
BY_TEST = Path("build", "test-costs.csv")
LISTED_MIN_S = 2
"""Files that take less CPU time than this are not listed, and run last."""


def pytest_addoption(parser):
    parser.addoption("--record-costs", action="store_true", help=f"write {BY_FILE} and {BY_TEST}")


def pytest_configure(config):
    if config.getoption("record_costs"):
        config.pluginmanager.register(_Recorder())


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config, items):
    """Sort the files, so that no worker is left with a long one while the others are idle."""
    if hasattr(config, "workerinput"):
        costs = read_costs(config.rootpath / BY_FILE)
        items.sort(key=lambda item: -costs.get(_file_of(item.nodeid), 0))


def read_costs(path):
    with path.open(encoding="utf-8", newline="") as file:
        return {row["name"]: float(row["cpu_s"]) for row in csv.DictReader(file)}


def _write_costs(path, rows):
    path.parent.mkdir(exist_ok=True)
    with path.open("w", encoding="utf-8", newline="") as file:
        csv.writer(file, lineterminator="\n").writerows([("name", "cpu_s"), *rows])


def _file_of(nodeid):
    return nodeid.partition("::")[0]


def _measure_cpu_s():
    """The CPU time of this process, and of its descendants, whether they live or were awaited."""
    import psutil  # the quick tests do not install it

    process = psutil.Process()
    times = process.cpu_times()
    total_s = time.process_time() + times.children_user + times.children_system
    # The fork server and the browser outlive the tests for which they work.
    for child in process.children(recursive=True):
        with suppress(psutil.NoSuchProcess):
            times = child.cpu_times()
            total_s += times.user + times.system + times.children_user + times.children_system
    return total_s


class _Recorder:
    """A worker adds the time to a test's last report, and the main process collects the reports."""

    def __init__(self):
        self._spent_s = 0.0
        """The CPU time at the end of the previous test."""
        self._by_test = Counter()

    def pytest_collection_finish(self):
        self._spent_s = _measure_cpu_s()

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self):
        report = yield
        if report.when == "teardown":
            spent_s = _measure_cpu_s()
            # The sum falls when a process ends unawaited, as those of the browser do.
            report.cpu_s = max(0.0, spent_s - self._spent_s)
            self._spent_s = spent_s
        return report

    def pytest_runtest_logreport(self, report):
        if report.when == "teardown":
            self._by_test[report.nodeid] = report.cpu_s

    def pytest_sessionfinish(self, session, exitstatus):
        if hasattr(session.config, "workerinput"):
            return
        root = session.config.rootpath
        tests = self._by_test.most_common()
        _write_costs(root / BY_TEST, [(name, round(cpu_s, 3)) for name, cpu_s in tests])
        if exitstatus != pytest.ExitCode.OK:
            return  # the sums would be too small
        by_file = Counter()
        for name, cpu_s in tests:
            by_file[_file_of(name)] += cpu_s
        listed = [(name, round(cpu_s)) for name, cpu_s in by_file.items() if cpu_s >= LISTED_MIN_S]
        _write_costs(root / BY_FILE, sorted(listed))
