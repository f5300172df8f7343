"""Reads and divides the data of a stored run again, and checks the result against its genesis."""

from tclearn.config.scenario import Scenario
from tclearn.datasets.semantics import LAST_WITH_PAST_RULES
from tclearn.fl.data import Cohort
from tclearn.ledger.audit.coverage import FIRST_RECOMPUTED_FORMAT
from tclearn.ledger.format.data_blocks import rounded_count
from tclearn.ledger.format.genesis import Genesis
from tclearn.loading.data import cohort_seed, load_timeline, split_cohort

from ...coalition.bootstrap import commit_to_data
from ..errors import ReportError


def split_as_recorded(scenario: Scenario, genesis: Genesis) -> Cohort:
    """Reload and split a run's data as in its last round, and check them against its genesis.

    `scenario` has the current paths of the data.

    Raises:
        DataError: The data cannot be read.
        ReportError: The data give other rows than the run had.
    """
    if genesis.format.number < FIRST_RECOMPUTED_FORMAT:
        # It has no counts, and its digests differ from today's even for the same rows.
        return split_cohort(scenario)
    recorded = genesis.data
    if scenario.keeps_blocks:
        # These digests need the hospitals' secrets, which a run may have destroyed.
        timeline = load_timeline(scenario, cohort_seed(scenario))
        cohort = timeline.cohort_at(scenario.rounds)
        first_counts = (rounded_count(len(records.rows(1, 1))) for records in timeline.train)
        counts = dict(zip(scenario.hospitals, first_counts, strict=True))
        is_equal = counts == {hospital.node: hospital.row_count for hospital in recorded.hospitals}
    else:
        cohort = split_cohort(scenario)
        is_equal = commit_to_data(scenario, cohort) == recorded
    if not is_equal:
        raise ReportError(
            "this installation reads or divides the data differently from the run; use the version "
            f"of tclearn that made the run, or {LAST_WITH_PAST_RULES} if that is older"
        )
    return cohort
