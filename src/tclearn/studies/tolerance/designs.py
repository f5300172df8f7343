"""The study files and the forking scenario that `tclearn threshold` derives from a scenario."""

from collections.abc import Mapping
from typing import Any, Final

from tclearn.config.errors import ScenarioError
from tclearn.config.load import parse, resolve_scenario
from tclearn.config.scenario import Scenario
from tclearn.config.yaml_loader import as_yaml
from tclearn.simulation.coalition.fl_only import unsupported_reason

from ..thresholds import runs_for_termination

POISONINGS: Final[Mapping[str, Mapping[str, Any]]] = {
    "sign-flip x20": {"attack": "sign-flip", "factor": 20},
    "sign-flip": {"attack": "sign-flip"},
    "label-flip": {"attack": "label-flip"},
    "gaussian": {"attack": "gaussian"},
    "within": {"attack": "within"},
    "a-little": {"attack": "a-little"},
    "inner-product": {"attack": "inner-product"},
    "min-max": {"attack": "min-max"},
}
"""The attacks on the model's score, the usually strongest first."""

_OF_AGREEMENT: Final = ("hospitals", "protocol", "network", "signature")
_NOT_INHERITED: Final = ("scenario", "description", "seed", "faults", "expect")


def design_ledger_study(scenario: Scenario) -> dict[str, Any]:
    """Halt, reject, accept and fork: one slot of agreement, by the most harmful hospitals."""
    tree = resolve_scenario(scenario)

    def attack(of: str, **fault: str) -> dict[str, Any]:
        return {"faulty": {"fault": fault, "placement": "targeted"}, "question.of": of}

    return {
        "study": "ledger",
        "description": f"Faulty hospitals that halt, mislead or fork {scenario.name}.",
        "seed": scenario.seed,
        "scenario": {**{key: tree[key] for key in _OF_AGREEMENT}, "rounds": 1},
        "sweep": {
            "failure": {
                "halt": {**attack("termination", kind="silence"), "question.spare_timeouts": 8},
                "reject": attack("judgement", kind="bias", verdict="reject"),
                "accept": {
                    **attack("judgement", kind="bias", verdict="accept"),
                    "verdicts.good": "0 %",
                },
                "fork": {"faulty.fault": {"kind": "split"}, "question.of": "agreement"},
            }
        },
        "faulty": {"count": "all"},
        "question": {"kind": "threshold"},
        "replications": 20,
        "replications_where": [
            {"where": {"failure": "halt"}, "count": runs_for_termination(len(scenario.hospitals))}
        ],
    }


def design_model_study(scenario: Scenario, margin: str, seeds: int) -> dict[str, Any]:
    """The score on T under each attack that fits, by hospitals that also accept every model."""
    tree = _strip_scenario(scenario) | {"signature": "Ed25519"}  # quicker; no model depends on it
    faults = {
        name: {"kind": "poison", **each, "accepts": True} for name, each in POISONINGS.items()
    }
    fitting = {name: fault for name, fault in faults.items() if _fits(tree, scenario, fault)}
    return {
        "study": "model",
        "description": f"Poisoning hospitals that spoil the model of {scenario.name}.",
        "fidelity": "full" if unsupported_reason(_parse(tree, scenario)) else "learning",
        "seed": scenario.seed,
        "scenario": tree,
        "sweep": {"attack": {name: {"faulty.fault": fault} for name, fault in fitting.items()}},
        "faulty": {"count": "all"},
        "question": {
            "kind": "threshold",
            "of": "test_score",
            "margin": margin,
            "worst_over": "attack",
        },
        "replications": seeds,
        "batch": 1,
    }


def design_fork(scenario: Scenario) -> Scenario:
    """One round of the scenario, in which a smallest splitting set equivocates."""
    tree = _strip_scenario(scenario)
    for key in ("notices", "screening"):
        tree.pop(key, None)
    changes = {"rounds": 1, "faults": [{"kind": "split"}], "expect": {"agreement": "violated"}}
    return _parse(tree | changes, scenario)


def _strip_scenario(scenario: Scenario) -> dict[str, Any]:
    tree = resolve_scenario(scenario)
    tree["training"]["baselines"] = "none"
    return {key: value for key, value in tree.items() if key not in _NOT_INHERITED}


def _parse(tree: Mapping[str, Any], origin: Scenario) -> Scenario:
    return parse(as_yaml({"scenario": origin.name, "seed": origin.seed, **tree}), origin.name)


def _fits(tree: Mapping[str, Any], origin: Scenario, fault: Mapping[str, Any]) -> bool:
    try:
        _parse({**tree, "faults": [{**fault, "hospital": origin.hospitals[-1]}]}, origin)
    except ScenarioError:
        return False
    return True
