"""Warnings on timeouts that are too short, and on networks that differ from what they suggest."""

from collections.abc import Iterator

from tclearn.config.network_files import describe_unused
from tclearn.config.scenario import Scenario
from tclearn.config.units import format_duration
from tclearn.formatting.humanize import join_names

from ...coalition.bootstrap import Coalition
from ...coalition.outcome import Outcome, RoundRow
from ...coalition.timeouts import find_short_timeouts
from ...engine.network import resolve_links
from ...engine.network.relays import find_relays


def warn_of_short_timeouts(
    scenario: Scenario, coalition: Coalition, outcome: Outcome
) -> Iterator[str]:
    """Yield a sentence for each timeout that an honest round may exceed."""
    # The estimate is cautious, so it is worth a warning only if something was indeed late.
    if not any(map(_shows_lateness, outcome.rounds)):
        return
    for key, needed_us in find_short_timeouts(scenario, coalition).items():
        yield (
            f"{key} may be too short for the largest hospital and the slowest route; "
            f"{format_duration(needed_us)} would leave them enough time"
        )


def _shows_lateness(row: RoundRow) -> bool:
    return bool(row.late) or (row.loss is not None and row.loss.cause.may_be_timeout)


def warn_of_network(scenario: Scenario, end_us: int) -> Iterator[str]:
    """Yield a sentence on the unused data of a graph file, and one on crashed relays."""
    network = scenario.network
    yield from describe_unused(network, scenario.hospitals)
    if network.graph == "complete" or not network.relays_when_crashed:
        return
    links = resolve_links(network, scenario.hospitals, scenario.seed, scenario.faults)
    crashed = {each.hospital for each in links.disturbances.crashes if each.at_us < end_us}
    if crashed and links.graph is not None and (relays := crashed & find_relays(links.graph)):
        names = join_names([each for each in scenario.hospitals if each in relays])
        yield (
            f"routes led through {names} even during a crash, as if the router had stayed up; "
            "network.relays_when_crashed=false takes it down too"
        )
