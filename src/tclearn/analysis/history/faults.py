"""Shows a scenario's faults in the sequence diagram of a slot: faulty hospitals and outages.

Partitions and firewalls become steps of the sequence diagram. Together with crashes, dead links and
lost keys, they also explain why a hospital still waits for a quorum.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from tclearn.config.faults import Crash, Fault, Firewall, Partition, Silence, hospital_of
from tclearn.config.faults.windows import Span
from tclearn.crypto.keys.identity import NodeId
from tclearn.formatting.humanize import abbreviate_names, seconds
from tclearn.simulation.adversaries.fault_model import lying_hospitals
from tclearn.simulation.adversaries.timeline import FaultTimeline
from tclearn.simulation.engine.network.broken_routes import BrokenRoutes

from .reasons import join_hospitals
from .recorder import Recorder
from .steps import BYZANTINE, SILENT

_NAMES_MAX = 8
"""The maximum number of hospitals named for one side of a partition."""


def mark_faulty(
    instances: Iterable[str], faults: Sequence[Fault], round_number: int
) -> dict[str, str]:
    """Map each instance that is Byzantine, or silent in this round, to `BYZANTINE` or `SILENT`."""
    marks: dict[str, str] = dict.fromkeys(lying_hospitals(faults), BYZANTINE)
    marks.update(
        dict.fromkeys(FaultTimeline(faults).find_by_hospital(Silence, round_number), SILENT)
    )
    return {
        instance: marks[hospital_of(instance)]
        for instance in instances
        if hospital_of(instance) in marks
    }


@dataclass(frozen=True, slots=True)
class Circumstances:
    """The faults that can keep the instances of one slot from hearing each other."""

    instances: Sequence[str]
    faults: Sequence[Fault]
    """The expanded faults, and the partitions that follow from crashed relays."""
    round_number: int
    """The training round of the slot, which determines the faults that are active."""
    routes: BrokenRoutes | None = None
    keyless: Mapping[NodeId, int] = field(default_factory=dict)
    """The hospitals that lack their key, each with the round in which it was lost."""

    def find_absences(self, time_us: int, lane: str) -> dict[str, str]:
        """Return the instances that `lane` cannot hear from at a time, each with the cause."""
        timeline, moment = FaultTimeline(self.faults), Span(self.round_number, time_us, time_us)
        causes = dict(self._list_behind_dead_links(time_us, lane))
        for wall in timeline.find_during(Firewall, moment):
            if lane in wall.receivers:
                causes |= _describe_cut(wall.receivers, wall.senders, f"round {wall.rounds.first}")
        for partition in timeline.find_during(Partition, moment):
            others = [other for side in partition.groups if lane not in side for other in side]
            for side in partition.groups:
                if lane in side:
                    causes |= _describe_cut(side, others, _name_time(partition.start_us))

        # A hospital's own outage replaces that of its links.
        for hospital, round_number in self.keyless.items():
            causes[hospital] = (
                f"unable to vote in this slot, because of a key lost in round {round_number}"
            )
        for silence in timeline.find_during(Silence, moment):
            causes[silence.hospital] = f"silent since round {silence.from_round}"
        for crash in timeline.find_during(Crash, moment):
            causes[crash.hospital] = f"down since {_name_time(crash.at_us)}"
        return causes

    def _list_behind_dead_links(self, time_us: int, lane: str) -> Iterator[tuple[str, str]]:
        if self.routes is None:
            return
        for sender in self.instances:
            if link := self.routes.find_dead_link(hospital_of(sender), hospital_of(lane), time_us):
                yield sender, f"out of reach because of the dead link {' - '.join(link)}"


def _describe_cut(own_side: Sequence[str], others: Sequence[str], since: str) -> dict[str, str]:
    """Give the reason why each of `others` is not heard, describing the smaller side as cut off."""
    cause = f"cut off since {since}"
    if len(own_side) < len(others):
        verb = "has" if len(own_side) == 1 else "have"
        cause = f"out of reach, because {join_hospitals(own_side)} {verb} been {cause}"
    return dict.fromkeys(others, cause)


def _name_time(time_us: int) -> str:
    return seconds(time_us) if time_us else "the start"


def record_partition(recorder: Recorder, sides: Iterable[Sequence[str]]) -> None:
    """Record that the network splits."""
    groups = [side for side in sides if side]
    names = " | ".join(abbreviate_names(group, _NAMES_MAX) for group in groups)
    recorder.change_network("network partition", f"The network is split: {names}", groups)


def record_healing(recorder: Recorder) -> None:
    """Record that all hospitals are connected again."""
    recorder.change_network("the network heals", "The network heals")


def record_disturbances(
    recorder: Recorder, faults: Sequence[Fault], round_number: int, start_us: int, end_us: int
) -> None:
    """Add a diagram step for each partition or firewall that is active during a slot.

    `faults` must be expanded. `start_us` and `end_us` are the times of the first and last step.
    """
    timeline = FaultTimeline(faults)
    span = Span(round_number, start_us, end_us)
    recorder.now_us = start_us - 1  # before the slot's first step
    walls = [(wall.senders, wall.receivers) for wall in timeline.find_during(Firewall, span)]
    sides = list(dict.fromkeys(senders for senders, _ in walls))
    if len(sides) > 1 and set(walls) == {(a, b) for a in sides for b in sides if a != b}:
        record_partition(recorder, sides)
    else:
        for wall in walls:
            senders, receivers = (abbreviate_names(each, _NAMES_MAX) for each in wall)
            recorder.change_network("firewall", f"{senders} cannot send to {receivers}")
    for partition in sorted(timeline.find_during(Partition, span), key=lambda cut: cut.start_us):
        recorder.now_us = max(partition.start_us, start_us) - 1
        record_partition(recorder, partition.groups)
        if partition.heal_us is not None and partition.heal_us <= end_us:
            recorder.now_us = partition.heal_us - 1
            record_healing(recorder)
