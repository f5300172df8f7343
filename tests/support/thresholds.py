"""The runs that `tclearn threshold` makes of a small scenario, in this process."""

from dataclasses import replace

from tclearn.loading.scenario import iter_files, parse
from tclearn.simulation.coalition.learning.validation import validator
from tclearn.studies.running import run_study
from tclearn.studies.threshold import designs, effort, search
from tclearn.studies.threshold.attacks import list_roles
from tclearn.studies.threshold.designs import (
    design_ledger_study,
    plan_control,
    plan_study,
    read_timing,
)
from tclearn.studies.threshold.ledger_thresholds import read_ledger_thresholds
from tclearn.studies.threshold.memberships import list_memberships
from tclearn.studies.threshold.progress import ToleranceProgress
from tclearn.studies.threshold.run_cache import RememberingEngine
from tclearn.studies.threshold.scoring import Scorer
from tests.support.campaign import CAMPAIGN
from tests.support.places import ROOT
from tests.support.studies import Here

CASES = ROOT / "tests" / "cases" / "thresholds"
TURNS = """
scenario: turns
hospitals: 5
rounds: 5
model: {kind: logistic}
"""
UNPROTECTED = "validation.checks=[global, local]"
"""A setting with a known hole for the search to find: the vote has no step limit. With
`remove_floor`, a first leader can ruin the model."""

_controls = {}


def remove_floor(monkeypatch):
    """Accept a first model however low its score is, in this process."""
    monkeypatch.setattr(validator, "find_floor", lambda *_: 0)


def shorten_search(monkeypatch):
    """Leave only the listed attacks and the teams, for tests of what happens around the search."""
    brief = replace(effort._BRIEF, strength_levels=0, mutation_generations=0)
    for name in "_WIDE", "_SEQUENTIAL", "_BRIEF":
        monkeypatch.setattr(effort, name, brief)


def shorten_halts(monkeypatch):
    """Spare the hundreds of runs that show termination, which leaves the row `halt` provisional."""
    monkeypatch.setattr(designs, "runs_for_termination", lambda _: 2)


def keep_attacks(monkeypatch, *names):
    """Restrict the search to the named poisoning attacks."""

    def list_named(tensor_names):
        return tuple(role for role in list_roles(tensor_names) if role.name in names)

    monkeypatch.setattr(search, "list_roles", list_named)


def limit_attacks(monkeypatch, *names):
    """Like `keep_attacks`, but the campaign searches among all poisons."""
    if not CAMPAIGN:
        keep_attacks(monkeypatch, *names)


def only_poison(monkeypatch):
    """Leave out silence, which ruins any model if the attackers lead all rounds of a short run."""
    monkeypatch.setattr(search, "list_withholdings", lambda *_: ())


def row_losing(points, **more):
    split = {"T": {"origin": "split", "patients": 100, "other_patients": 400}}
    score = 900_000 - 10_000 * points
    return {"test_score": score, "quarantined_honest": 0, "sampling": split, **more}


def scorer_of(*settings, **options):
    return scorer_for(parse(TURNS, "turns", overrides=settings), **options)


def _plan_control_once(scenario, margin):
    """Many tests share a scenario. One with files is planned anew, because they may change."""
    key = scenario.model_dump_json(), margin
    if key not in _controls or any(iter_files(scenario)):
        _controls[key] = plan_control(scenario, margin)
    return _controls[key]


def scorer_for(scenario, *, margin="3 %", engine=None, progress=None):
    control = _plan_control_once(scenario, margin)
    progress = progress or ToleranceProgress()
    return Scorer(control, RememberingEngine(engine or Here(), lambda: False, progress))


def measure_ledger(scenario, folder, *failures):
    """Measure the ledger's thresholds for some failures, with as few runs as possible."""
    tree = design_ledger_study(scenario, list_memberships(scenario), read_timing(scenario))
    designed = tree["sweep"]["failure"]
    kept = [name for name in designed if {"cut": "halt"}.get(name, name) in failures]
    tree["sweep"]["failure"] = {name: designed[name] for name in kept}
    rates = {"reject", "accept"}
    few = [{"where": {"failure": name}, "count": 2} for name in kept if name not in rates]
    planned = plan_study({**tree, "replications_where": few})
    facts = run_study(planned, folder / "ledger", engine=Here()).facts
    return read_ledger_thresholds(planned, facts)
