"""Warnings on timeouts that are too short, and on networks that differ from what they suggest."""

from collections.abc import Iterator

from tclearn.config.faults import Firewall, Partition
from tclearn.config.networks.file_notes import note_network_files
from tclearn.config.scenario import Scenario
from tclearn.config.schema.units import format_duration
from tclearn.formatting.humanize import join_names

from ...coalition.bootstrap import Coalition
from ...coalition.outcome import Outcome, RoundRow
from ...coalition.timeouts import find_short_timeouts
from ...engine.network import Links, resolve_links
from ...engine.network.crossings import find_crossings
from ...engine.network.relays import find_relays


def warn_of_short_timeouts(
    scenario: Scenario, coalition: Coalition, outcome: Outcome
) -> Iterator[str]:
    """Yield a warning for each timeout that an honest round may exceed."""
    # The estimate is cautious, so it is worth a warning only if something was indeed late.
    if not any(map(_shows_lateness, outcome.rounds)):
        return
    for key, needed_us in find_short_timeouts(scenario, coalition).items():
        yield (
            f"{key} may be too short for the largest hospital and the slowest route; "
            f"{format_duration(needed_us)} would leave them enough time"
        )


def foresee_short_timeouts(scenario: Scenario, coalition: Coalition) -> Iterator[str]:
    """Yield a warning for each timeout that encrypted updates may exceed, before the run.

    They are far larger than the model, so a user cannot guess how long a round takes.
    """
    if not scenario.encrypts_updates:
        return
    for key, needed_us in find_short_timeouts(scenario, coalition).items():
        yield (
            f"{key} may be too short for encrypted updates and their proofs; "
            f"write {format_duration(needed_us)}"
        )


def _shows_lateness(row: RoundRow) -> bool:
    return bool(row.late) or (row.loss is not None and row.loss.cause.may_be_timeout)


def warn_of_network(scenario: Scenario, end_us: int, slot_count: int) -> Iterator[str]:
    """Yield warnings on how the files of a network were read, and on relays in spite of faults."""
    network = scenario.network
    yield from note_network_files(network, scenario.hospitals)
    if network.graph == "complete":
        return
    links = resolve_links(network, scenario.hospitals, scenario.seed, scenario.faults)
    yield from _warn_of_crossings(scenario, links, end_us, slot_count)
    if network.relays_when_crashed:
        yield from _warn_of_crashed_relays(scenario, links, end_us)


def _warn_of_crossings(
    scenario: Scenario, links: Links, end_us: int, slot_count: int
) -> Iterator[str]:
    if links.graph is None:
        return
    crashes = () if scenario.network.relays_when_crashed else links.disturbances.crashes
    for fault in scenario.faults:
        if not isinstance(fault, Partition | Firewall):
            continue
        starts_later = isinstance(fault, Partition) and fault.start_us >= end_us
        if starts_later or (fault.from_round or 0) > slot_count:
            continue
        if crossing := next(find_crossings(links.graph, scenario.instances, fault, crashes), None):
            sender, receiver, (first, second) = crossing
            yield (
                f"the {fault.kind} let relayed messages pass, as on the route from {sender} to "
                f"{receiver} over the link {first} - {second}; to stop them, let it separate their "
                "sender and receiver too"
            )
            return


def _warn_of_crashed_relays(scenario: Scenario, links: Links, end_us: int) -> Iterator[str]:
    crashed = {crash.hospital for crash in links.disturbances.crashes if crash.at_us < end_us}
    if crashed and links.graph is not None and (relays := crashed & find_relays(links.graph)):
        names = join_names([name for name in scenario.hospitals if name in relays])
        yield (
            f"routes led through {names} even during a crash, as if the router had stayed up; "
            "network.relays_when_crashed=false takes it down too"
        )
