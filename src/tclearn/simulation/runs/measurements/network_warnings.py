"""Warns where the simulated network behaves otherwise than its scenario suggests."""

from collections.abc import Iterator

from tclearn.config.faults import Firewall, Partition
from tclearn.config.networks.file_notes import note_network_files
from tclearn.config.scenario import Scenario
from tclearn.formatting.humanize import join_names

from ...engine.network import Links, resolve_links
from ...engine.network.crossings import find_crossings
from ...engine.network.relays import find_relays


def warn_of_network(scenario: Scenario, end_us: int, slot_count: int) -> Iterator[str]:
    """Yield notes on the network's files, and warnings on routes that bypassed a fault.

    A route may cross a partition or a firewall, or lead through a crashed hospital.
    """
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
