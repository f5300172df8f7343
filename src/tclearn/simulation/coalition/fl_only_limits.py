"""Finds the settings that a learning-only run (`fl_only`) cannot simulate, without torch."""

from tclearn.config.faults import Bias, Collude, Hide, IgnoreConsent, Poison, Slow
from tclearn.config.scenario import Scenario
from tclearn.config.voters import first_quorum_sets

from ..engine.network import can_lose


def unsupported_reason(scenario: Scenario) -> str | None:
    """Return the part of a scenario that needs more than learning; None if there is none."""
    protocol = scenario.protocol
    # If hospitals trust different others, the same verdicts can justify both outcomes.
    is_trust_alike = len(set(first_quorum_sets(scenario).values())) == 1
    if protocol.name == "authority" or not is_trust_alike:
        return "protocol: these quorum sets need more than a count of verdicts"
    if scenario.makes_keys:
        return "protection: key exchange and secure aggregation need a full run"
    if scenario.proof is not None and scenario.proof.adaptive is not None:
        return "proof: an adaptive bound needs a full run"
    if scenario.recall is not None:
        return "recall: votes on recalls need a full run"
    if scenario.review is not None:
        return "review: votes on data need a full run"
    if scenario.notices:
        return "notices: votes on them need a full run"
    if can_lose(scenario.network, scenario.hospitals):
        return "network: messages are lost"
    for index, fault in enumerate(scenario.faults):
        if isinstance(fault, Poison) and (fault.forges or fault.claims > 1):
            return f"faults.{index}: '{'forges' if fault.forges else 'claims'}' needs a full run"
        if isinstance(fault, Slow):
            return f"faults.{index}: 'slow' needs simulated time"
        if not isinstance(fault, Poison | Bias | Collude | Hide | IgnoreConsent):
            return f"faults.{index}: '{fault.kind}' is a fault of messages or proofs"
    return None
