"""The relations of `data.arrivals` and `withdraw` to the rest of a scenario."""

from collections.abc import Iterator
from dataclasses import dataclass

from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.data_blocks import DATA_BLOCKS_MAX

from ..faults import Fault, IgnoreConsent
from ..mistakes import Problem
from ..names.name_checks import unknown_hospital
from ..schema.data_section import DataSection
from ..schema.notices import Notice, Unlearn
from ..schema.withdrawals import Withdrawal


@dataclass(frozen=True, slots=True, kw_only=True)
class RecordContext:
    """The parts of a scenario that new records and withdrawals of consent are checked against."""

    keeps_blocks: bool
    data: DataSection
    withdraw: tuple[Withdrawal, ...]
    hospitals: tuple[NodeId, ...]
    rounds: int
    faults: tuple[Fault, ...]
    notices: tuple[Notice, ...]


def problems_in_records(scenario: RecordContext) -> Iterator[Problem]:
    """Check arrivals and withdrawals, and what refers to them."""
    yield from _problems_in_arrivals(scenario)
    yield from _problems_in_withdrawals(scenario)
    if scenario.data.random_salts and not scenario.keeps_blocks:
        yield ("data", "random_salts"), "requires data.arrivals or withdraw; only they use salts"


def _problems_in_arrivals(scenario: RecordContext) -> Iterator[Problem]:
    section, path = scenario.data.arrivals, ("data", "arrivals")
    if section is None:
        return
    later_blocks = (scenario.rounds - 1) * section.blocks_per_year // section.rounds_per_year
    if later_blocks >= DATA_BLOCKS_MAX:
        yield (
            path,
            (
                f"{later_blocks + 1} blocks, over the limit of {DATA_BLOCKS_MAX}; "
                "raise rounds_per_year"
            ),
        )
    if section.column is None:
        return
    if not scenario.data.names_outcome:
        yield (*path, "column"), "requires a table as data.source; give a rate instead"
    if section.rate_ppm is not None:
        yield (*path, "rate"), "give either a rate or a column of dates"
    if section.drift.population_ppm:
        yield (*path, "drift", "population"), "the dates determine when patients arrive; remove it"


def _problems_in_withdrawals(scenario: RecordContext) -> Iterator[Problem]:
    for index, withdrawal in enumerate(scenario.withdraw):
        path, lists_ids = ("withdraw", index), withdrawal.fraction_ppm is None
        if withdrawal.hospital is not None:
            yield from unknown_hospital(
                (*path, "hospital"), withdrawal.hospital, scenario.hospitals
            )
        elif lists_ids:
            yield (*path, "hospital"), "missing; name the hospital that keeps these ids"
        if lists_ids and scenario.data.names_outcome and not scenario.data.patient_column:
            yield (*path, "patients"), "ids require their column: name it in data.patient"
        if withdrawal.from_round > scenario.rounds:
            problem = f"at most {scenario.rounds}, found {withdrawal.from_round}"
            yield (*path, "from_round"), f"expected a round of the run, {problem}"
    for index, notice in enumerate(scenario.notices):
        earlier = (request.from_round <= notice.from_round for request in scenario.withdraw)
        if isinstance(notice, Unlearn) and not any(earlier):
            yield (
                ("notices", index),
                "no patient has withdrawn by this round; add a 'withdraw' section",
            )
    for index, fault in enumerate(scenario.faults):
        if isinstance(fault, IgnoreConsent) and not scenario.withdraw:
            yield ("faults", index), "'ignore-consent' requires a 'withdraw' section"
