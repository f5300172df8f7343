"""Scenarios whose quorum sets follow organisations."""

from typing import Any

from tclearn.config.scenario import Scenario


def scenario(hospitals: int | list[str], **more: Any) -> Scenario:
    keys = {"scenario": "s", "hospitals": hospitals, "rounds": 1}
    return Scenario.model_validate(keys | more)


def organisations(threshold: int, count: int, inner: int, size: int, **more: Any) -> Scenario:
    groups = [[f"o{number}-{letter}" for letter in "abcdef"[:size]] for number in range(count)]
    inner_sets = [{"threshold": inner, "validators": group} for group in groups]
    protocol = {
        "rule": "quorum-sets",
        "quorum_sets": {"default": {"threshold": threshold, "inner_sets": inner_sets}},
        **more.pop("protocol", {}),
    }
    return scenario([name for group in groups for name in group], protocol=protocol, **more)
