"""Keeps the fault of a study apart from those of its scenario.

A study passes over the hospitals that cannot take its fault. If it must take one of them, its fault
replaces the scenario's, so that two attacks never cancel each other.
"""

from collections.abc import Sequence
from itertools import compress
from typing import TypeAlias

from tclearn.config.faults import Fault, Frame
from tclearn.config.scenario import Scenario
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.adversaries.fault_model import down_hospitals, stopping_hospitals
from tclearn.simulation.adversaries.timeline import FaultTimeline

Unfit: TypeAlias = tuple[frozenset[NodeId], ...]
"""The sets of hospitals that a study avoids making faulty; it resorts to the earlier sets first."""


def find_unfit(scenario: Scenario, examples: Sequence[Fault]) -> Unfit:
    """Return the hospitals to avoid when placing faults like `examples`.

    They are those with a conflicting fault, those that stop or are down, and the victims of a
    `frame` fault.
    """
    if not scenario.data.behaviour.avoids_conflicting_faults:
        return ()
    conflicting = (own for own in scenario.faults if _conflicts(own, examples))
    victims = frozenset(fault.victim for fault in examples if isinstance(fault, Frame))
    already_faulty = frozenset(hospital for own in conflicting for hospital in own.subjects)
    if not scenario.data.behaviour.passes_over_down_hospitals:
        return already_faulty, victims
    return (
        already_faulty,
        stopping_hospitals(scenario.faults),
        down_hospitals(scenario.faults),
        victims,
    )


def combine_faults(scenario: Scenario, added: Sequence[Fault]) -> tuple[Fault, ...]:
    """The faults of a scenario that stay, and then those that a study adds."""
    if scenario.data.behaviour.avoids_conflicting_faults:
        # A victim that fails by chance or with its group cannot frame itself.
        added = [fault for fault in added if not _frames_itself(fault)]
    return *compress(scenario.faults, list_kept(scenario, added)), *added


def list_kept(scenario: Scenario, added: Sequence[Fault]) -> list[bool]:
    """Whether each fault of a scenario stays when a study adds some."""
    if not scenario.data.behaviour.avoids_conflicting_faults:
        return [True] * len(scenario.faults)
    timeline = FaultTimeline(added)
    return [
        not any(_conflicts(own, timeline.faults_of(hospital)) for hospital in own.subjects)
        for own in scenario.faults
    ]


def _conflicts(own: Fault, added: Sequence[Fault]) -> bool:
    return any(fault.kind == own.kind and fault.conflict(own) for fault in added)


def _frames_itself(fault: Fault) -> bool:
    return isinstance(fault, Frame) and fault.victim == fault.hospital
