"""The study files and the forking scenario that `tclearn threshold` derives from a scenario."""

from collections.abc import Mapping, Sequence
from contextlib import suppress
from copy import deepcopy
from typing import Any, Final

from tclearn.config.errors import ScenarioError
from tclearn.config.scenario import Scenario
from tclearn.config.yaml_loader import as_yaml
from tclearn.fl.errors import FlError
from tclearn.loading.scenario import parse, resolve_scenario, resolved_yaml
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import unsupported_reason
from tclearn.simulation.coalition.timeouts import find_untimely_setting

from ..definition import source
from ..definition.family import Cell
from ..definition.plan import StudyPlan, plan
from ..estimation.brackets import runs_for_termination
from .attacks import Attack, Role
from .memberships import Members

MEMBERS_AXIS: Final = "members"
"""The axis of the ledger's study, unless all hospitals are members throughout."""

_NOT_INHERITED: Final = ("scenario", "description", "seed", "faults", "expect")
_AFTER_ONE_ROUND: Final = ("notices", "withdraw", "screening")
_OF_FULL_RUNS: Final = (
    "network",
    "protection",
    "recall",
    "review",
    "notices",
    "screening",
    "time_limit",
)


def plan_study(tree: Mapping[str, Any]) -> StudyPlan:
    """Check a designed study.

    Raises:
        ScenarioError: The scenario cannot be studied.
    """
    return plan(source.parse(as_yaml(tree), f"{tree['study']}.yaml"))


def plan_control(scenario: Scenario, margin: str = "3 %") -> Cell:
    """The cell of the model's study that has no attackers; raises as `plan_study`."""
    return plan_study(design_model_study(scenario, (), margin, 1)).families[0].cell(0)


def design_stand_in(scenario: Scenario) -> Scenario:
    """Reduce a scenario to its data, training and rules for updates, which need no full run."""
    tree = {k: v for k, v in _strip_scenario(scenario).items() if k not in _OF_FULL_RUNS}
    tree["protocol"] = {"quarantine_after": scenario.protocol.quarantine_after}
    if scenario.proof is not None:
        tree["proof"].pop("adaptive", None)
    return _parse(tree, scenario)


def design_honest(scenario: Scenario) -> Scenario:
    """The scenario without its faults, and without the work that no model depends on."""
    return _parse(_strip_scenario(scenario), scenario)


def change_scenario(scenario: Scenario, settings: Sequence[str]) -> Scenario | None:
    """The honest scenario with other settings; None if it refuses them, or they change nothing."""
    text = resolved_yaml(design_honest(scenario))
    try:
        changed = parse(text, scenario.name, overrides=settings)
    except ScenarioError:
        return None
    return None if resolved_yaml(changed) == text else changed


def design_ledger_study(scenario: Scenario, memberships: Sequence[Members]) -> dict[str, Any]:
    """Halt, reject, accept and fork: one slot of agreement, by the most harmful members."""

    def attack(of: str, **fault: str) -> dict[str, Any]:
        return {"faulty": {"fault": fault, "placement": "targeted"}, "question.of": of}

    sweep: dict[str, Any] = {
        "failure": {
            "halt": {**attack("termination", kind="silence"), "question.spare_timeouts": 8},
            "reject": attack("judgement", kind="bias", verdict="reject"),
            "accept": {
                **attack("judgement", kind="bias", verdict="accept"),
                "verdicts.good": "0 %",
            },
            "fork": {"faulty.fault": {"kind": "split"}, "question.of": "agreement"},
        }
    }
    if [tuple(each.keys["hospitals"]) for each in memberships] != [scenario.hospitals]:
        # Copies, because YAML would write what they share as an alias, which study files refuse.
        sweep[MEMBERS_AXIS] = {each.name: deepcopy(dict(each.keys)) for each in memberships}
    halt_runs = max(runs_for_termination(len(each.keys["hospitals"])) for each in memberships)
    return {
        "study": "ledger",
        "description": f"Faulty hospitals that halt, mislead or fork {scenario.name}.",
        "seed": scenario.seed,
        "scenario": {**memberships[0].keys, "rounds": 1},
        "sweep": sweep,
        "faulty": {"count": "all"},
        "question": {"kind": "threshold"},
        "replications": 20,
        "replications_where": [{"where": {"failure": "halt"}, "count": halt_runs}],
    }


def design_model_study(
    scenario: Scenario, attacks: Sequence[Attack], margin: str, seeds: int
) -> dict[str, Any]:
    """The score on T without attackers, and under one attack for each of their numbers."""
    tree, honest = _strip_scenario(scenario), design_honest(scenario)
    is_timely = _is_timely(honest)
    if is_timely:
        tree["signature"] = "Ed25519"  # quicker; no model depends on it
    cells = {
        f"{each.name} by {len(each.hospitals)}": {
            "faulty": {
                "fault": each.fault,
                "placement": list(each.hospitals),
                "count": [len(each.hospitals)],
            }
        }
        for each in attacks
    }
    nobody = {"faulty": {"fault": Role("sign-flip").faults[0], "count": [0]}}
    return {
        "study": "model",
        "description": f"Poisoning hospitals that spoil the model of {scenario.name}.",
        "fidelity": "learning" if is_timely and not unsupported_reason(honest) else "full",
        "seed": scenario.seed,
        "scenario": tree,
        "sweep": {"attack": cells or {"none": nobody}},
        "faulty": {"count": [0]},
        "question": {
            "kind": "threshold",
            "of": "test_score",
            "margin": margin,
            "worst_over": "attack",
        },
        "replications": seeds,
        "batch": 1,
    }


def _is_timely(scenario: Scenario) -> bool:
    """Whether no timeout and no time limit can change the models of a scenario."""
    try:
        coalition = bootstrap(scenario)
    except (ScenarioError, FlError):
        return True  # the study reports this error, with its place in the file
    return find_untimely_setting(scenario, coalition) is None


def design_fork(scenario: Scenario, members: Members) -> Scenario:
    """One round among some members, in which a smallest splitting set equivocates."""
    split = {"rounds": 1, "faults": [{"kind": "split"}], "expect": {"agreement": "violated"}}
    if tuple(members.keys["hospitals"]) == scenario.hospitals:
        tree = _strip_scenario(scenario)
        first_round = {key: tree[key] for key in tree if key not in _AFTER_ONE_ROUND}
        with suppress(ScenarioError):
            return _parse({**first_round, **members.keys, **split}, scenario)
    # The scenario's data and settings are for other hospitals or more rounds; any model can fork.
    stand_in = {
        "description": "The fork, with the default data in place of the scenario's.",
        "model": {"kind": "logistic"},
        "training": {"baselines": "none"},
    }
    return _parse({**stand_in, **members.keys, **split}, scenario)


def _strip_scenario(scenario: Scenario) -> dict[str, Any]:
    tree = resolve_scenario(scenario)
    tree["training"]["baselines"] = "none"
    return {key: value for key, value in tree.items() if key not in _NOT_INHERITED}


def _parse(tree: Mapping[str, Any], origin: Scenario) -> Scenario:
    return parse(as_yaml({"scenario": origin.name, "seed": origin.seed, **tree}), origin.name)
