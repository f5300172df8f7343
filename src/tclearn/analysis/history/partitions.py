"""The partitions and firewalls of a scenario, as steps of a slot's history."""

from collections.abc import Iterable, Sequence

from tclearn.config.faults import Fault
from tclearn.formatting.humanize import abbreviate_names
from tclearn.simulation.engine.network.partitions import Rounds, collect_disturbances

from .recorder import Recorder

_NAMES_MAX = 8
"""The most hospitals that are named for one side."""


def record_partition(recorder: Recorder, sides: Iterable[Sequence[str]]) -> None:
    """Record that the network splits."""
    groups = [each for each in sides if each]
    names = " | ".join(abbreviate_names(each, _NAMES_MAX) for each in groups)
    recorder.change_network("network partition", f"The network is split: {names}", groups)


def record_healing(recorder: Recorder) -> None:
    """Record that all hospitals are connected again."""
    recorder.change_network("the network heals", "The network heals")


def record_disturbances(
    recorder: Recorder, faults: Sequence[Fault], slot: int, start_us: int, end_us: int
) -> None:
    """Record the expanded faults that cut the network between a slot's first and last step."""
    disturbances = collect_disturbances(faults)
    recorder.now_us = start_us - 1  # before the slot's first step
    walls = [
        (each.senders, each.receivers)
        for each in disturbances.firewalls
        if Rounds(each.from_round, each.until_round).cover(slot)
    ]
    sides = list(dict.fromkeys(senders for senders, _ in walls))
    if len(sides) > 1 and set(walls) == {(a, b) for a in sides for b in sides if a != b}:
        record_partition(recorder, sides)
    else:
        for wall in walls:
            senders, receivers = (abbreviate_names(each, _NAMES_MAX) for each in wall)
            recorder.change_network("firewall", f"{senders} cannot send to {receivers}")
    for each in sorted(disturbances.partitions, key=lambda each: each.start_us):
        if each.start_us <= end_us and (each.heal_us is None or each.heal_us > start_us):
            recorder.now_us = max(each.start_us, start_us) - 1
            record_partition(recorder, each.groups)
            if each.heal_us is not None and each.heal_us <= end_us:
                recorder.now_us = each.heal_us - 1
                record_healing(recorder)
