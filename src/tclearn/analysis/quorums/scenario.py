"""The trust graph of a scenario: its hospitals and their quorum sets."""

from tclearn.config.quorum_sets import declared_quorum_sets
from tclearn.config.scenario import Scenario

from .graph import TrustGraph, TrustNode


def scenario_trust(scenario: Scenario) -> TrustGraph:
    """The trust graph that a run of the scenario would have."""
    attributes: dict[str, dict[str, str]] = {each: {} for each in scenario.hospitals}
    for tag, values in scenario.tags.items():
        for value, names in values.items():
            for name in names:
                attributes[name][tag] = value
    return TrustGraph(
        scenario.name,
        tuple(TrustNode(each, each, attributes[each]) for each in scenario.hospitals),
        dict(declared_quorum_sets(scenario.protocol, scenario.hospitals)),
    )
