"""Measures each hospital of a replication: its size, its updates, and what it gains."""

from collections.abc import Sequence

from tclearn.config.faults import hospital_of
from tclearn.config.scenario import Scenario
from tclearn.ledger.format.data_blocks import disclosed_row_count
from tclearn.simulation.coalition.bootstrap import Coalition
from tclearn.simulation.coalition.learning.training.update_log import UpdateOutcome, UpdateRow
from tclearn.simulation.coalition.outcome import Outcome
from tclearn.simulation.coalition.sites import list_all_sites, score_at_site


def measure_hospitals(
    scenario: Scenario, outcome: Outcome, coalition: Coalition
) -> dict[str, dict[str, int | None]]:
    """Return the values of each hospital by its name. Scores are in millionths, or None."""
    updates: dict[str, list[UpdateRow]] = {hospital: [] for hospital in scenario.hospitals}
    for update in outcome.counted_updates:
        updates[hospital_of(update.instance)].append(update)
    on_test = outcome.on_test
    sites = [] if on_test is None else list_all_sites(scenario, coalition)

    measured = {}
    for position, (hospital, sent) in enumerate(updates.items()):
        row_count = disclosed_row_count(len(coalition.cohort.shares[position].train), scenario)
        values: dict[str, int | None] = {**_count_updates(sent, row_count)}
        if on_test is not None and sites:
            values["site_score"] = score_at_site(coalition, sites[position], on_test.rows)
        if on_test is not None and (alone := on_test.alone.get(position)):
            values |= {"local_test_score": alone.on_all, "local_site_score": alone.at_site}
        measured[hospital] = values
    return measured


def _count_updates(updates: Sequence[UpdateRow], row_count: int) -> dict[str, int]:
    """Count a hospital's updates by outcome, and give its number of training rows.

    That number comes from its last update in the ledger, or else from `row_count`.
    """
    fates = [update.fate for update in updates]
    listed = [update for update in updates if update.fate is not UpdateOutcome.LEFT_OUT]
    return {
        "rows": listed[-1].row_count if listed else row_count,
        "updates_sent": len(updates),
        "updates_poisoned": sum(update.origin.poisoned for update in updates),
        "updates_dropped": fates.count(UpdateOutcome.OUTRANKED),
        "updates_left_out": fates.count(UpdateOutcome.LEFT_OUT),
    }
