"""One mutant against adversaries: how many attacks it takes, and how much processor time."""

import time
from dataclasses import dataclass

from tclearn.scenarios.scenario.scenario import Scenario
from tclearn.scenarios.studies.cell import Task
from tclearn.scenarios.studies.measures import SAFETY
from tclearn.scenarios.studies.portfolio.attacks import Portfolio
from tests.mutants.catalogue import Mutant


@dataclass(frozen=True)
class Hunt:
    """What came of some attacks."""

    attacks: int
    violations: int
    cpu_s: float
    repeat: str | None = None
    """The command that repeats the first violation."""
    scenario: Scenario | None = None
    """The FILE that it may speak of."""


def task(protocol: str, adversaries: tuple[str, ...], faulty: int, seed: int = 42) -> Task:
    """Four hospitals, two thirds of whom decide: one liar is below the bound."""
    said = {
        "scenario": "hunt",
        "hospitals": 4,
        "rounds": 1,
        "time_limit": "1 min",
        "protocol": {"name": protocol, "rule": "two-thirds"},
    }
    if protocol == "authority":
        said["protocol"] = {"name": protocol, "authority": "hospital-1"}
    scenario = Scenario.model_validate(said)
    return Task("protocol", scenario, seed, faulty=faulty, adversaries=adversaries)


def hunt(
    mutant: Mutant, adversaries: tuple[str, ...], budget: int, *, seconds: float | None = None
) -> Hunt:
    """Attack a mutant with as many liars as the protocol bears: any violation is the mutant's.

    Args:
        mutant: The mutant.
        adversaries: Who attacks, in turn.
        budget: The most attacks.
        seconds: Of processor time; without them it ends at the first violation.
    """
    faulty = 0 if mutant.protocol == "authority" else 1
    began, found, number = time.process_time(), 0, 0
    repeat: str | None = None
    scenario: Scenario | None = None
    with mutant.applied():
        portfolio = Portfolio(task(mutant.protocol, adversaries, faulty))
        for number in range(1, budget + 1):
            row = portfolio.row(number - 1)
            if "violated" in {row[of] for of in SAFETY if of in row}:
                found += 1
                if repeat is None:
                    repeat = portfolio.repeat(number - 1)
                    scenario, _ = portfolio.scenario(number - 1)
            spent = time.process_time() - began
            if spent >= seconds if seconds is not None else found:
                break
    return Hunt(number, found, time.process_time() - began, repeat, scenario)
