"""Runs a command on a mutant as a user types it, and reads what it found."""

import json
import os
import subprocess
import sys
from contextlib import nullcontext
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from time import process_time

from tests.mutants.catalogue import Mutant
from tests.support.places import ROOT
from tests.support.program import tclearn

CPU_SECONDS_MAX = 120
"""A finding that takes longer does not count."""


@dataclass(frozen=True)
class Hunt:
    violated: tuple[str, ...]
    """The properties that failed within the fault bound."""
    cpu_s: float
    """Of the whole command, with its start and its workers."""
    output: dict

    @property
    def caught(self) -> bool:
        return bool(self.violated) and self.cpu_s <= CPU_SECONDS_MAX


def explore(mutant: Mutant, *, sound: bool = False, here: bool = False) -> Hunt:
    """`tclearn explore`; `sound` leaves out the mutant's edits, and `here` starts no process."""
    faulty = () if mutant.faulty is None else ("--faulty", str(mutant.faulty))
    output, cpu_s = _run(mutant, sound, "explore", "small.yaml", *faulty, here=here)
    found = output["violation"]
    return Hunt((found["property"],) if found else (), cpu_s, output)


def study(mutant: Mutant, *, sound: bool = False) -> Hunt | None:
    """`tclearn study two-thirds` for one size; None for the authority, which it does not cover."""
    if mutant.protocol == "authority":
        return None
    size, name = f"sweep.hospitals=[{mutant.hospitals}]", f"sweep.protocol.name=[{mutant.protocol}]"
    words = ("study", "two-thirds", "--set", size, "--set", name, "--workers", "1")
    output, cpu_s = _run(mutant, sound, *words)
    violated = {each["of"] for each in output["thresholds"] if _breaks_early(each)}
    for each in output["expectations"]:
        if not each["met"] and each["expects"].endswith("within the fault bound"):
            violated.add(each["expects"].split()[0])
    return Hunt(tuple(sorted(violated)), cpu_s, output)


def _breaks_early(threshold):
    broken, expected = threshold["interval"][1], threshold["theory_interval"][1]
    return broken is not None and (expected is None or broken < expected)


def _run(mutant, sound, *words, here=False):
    authority = ", authority: hospital-1" if mutant.protocol == "authority" else ""
    protocol = f"protocol: {{name: {mutant.protocol}{authority}}}"
    call, cpu_s = (_call_here, process_time) if here else (_call_in_a_process, _children_cpu_s)
    before = cpu_s()
    with TemporaryDirectory() as folder:
        scenario = f"scenario: small\nhospitals: {mutant.hospitals}\n{protocol}\n"
        Path(folder, "small.yaml").write_text(scenario)
        done = call(mutant, sound, Path(folder), *words, "--json")
    assert done.returncode in (0, 1, 3), done.stderr
    return json.loads(done.stdout), cpu_s() - before


def _call_here(mutant, sound, folder, *words):
    with nullcontext() if sound else mutant.applied():
        return tclearn(*words, cwd=folder)


def _call_in_a_process(mutant, sound, folder, *words):
    path = os.pathsep.join(filter(None, (os.environ.get("PYTHONPATH"), str(ROOT))))
    return subprocess.run(
        [sys.executable, "-m", "tests.mutants.program", *words],
        cwd=folder,
        env=os.environ | {"PYTHONPATH": path, "TCLEARN_MUTANT": "" if sound else mutant.name},
        capture_output=True,
        text=True,
        check=False,
    )


def _children_cpu_s():
    usage = os.times()
    return usage.children_user + usage.children_system
