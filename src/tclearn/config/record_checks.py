"""The relations of `data.arrivals` and `withdraw` to the rest of a scenario."""

from collections.abc import Iterator
from dataclasses import dataclass

from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.format.data_blocks import DATA_BLOCKS_MAX

from .checks import Path, Problem, unknown_hospital
from .data_section import DataSection
from .faults import Fault, IgnoreConsent
from .learning_sections import TrainingSection, ValidationSection
from .notices import Notice, Unlearn, Withdraw
from .withdrawals import Withdrawal


@dataclass(frozen=True, slots=True, kw_only=True)
class RecordContext:
    """The parts of a scenario that arrivals and withdrawals are checked against."""

    keeps_blocks: bool
    data: DataSection
    withdraw: tuple[Withdrawal, ...]
    hospitals: tuple[NodeId, ...]
    rounds: int
    training: TrainingSection
    validation: ValidationSection
    faults: tuple[Fault, ...]
    notices: tuple[Notice, ...]


def problems_in_records(scenario: RecordContext) -> Iterator[Problem]:
    """Check arrivals and withdrawals, and what needs or excludes them."""
    yield from _breaks_in_arrivals(scenario)
    yield from _breaks_in_withdrawals(scenario)
    if scenario.keeps_blocks:
        for path, reason in _conflicts(scenario):
            yield path, f"cannot be combined with data.arrivals or withdraw: {reason}"
    elif scenario.data.random_salts:
        yield ("data", "random_salts"), "requires data.arrivals or withdraw; only they use salts"


def _breaks_in_arrivals(scenario: RecordContext) -> Iterator[Problem]:
    section, path = scenario.data.arrivals, ("data", "arrivals")
    if section is None:
        return
    later = (scenario.rounds - 1) * section.blocks_per_year // section.rounds_per_year
    if later >= DATA_BLOCKS_MAX:
        yield (
            path,
            f"{later + 1} blocks, over the limit of {DATA_BLOCKS_MAX}; raise rounds_per_year",
        )
    if section.column is None:
        return
    if not scenario.data.names_outcome:
        yield (*path, "column"), "requires a table as data.source; give a rate instead"
    if section.rate_ppm is not None:
        yield (*path, "rate"), "give either a rate or a column of dates"
    if section.drift.population_ppm:
        yield (*path, "drift", "population"), "the dates determine when patients arrive; remove it"


def _breaks_in_withdrawals(scenario: RecordContext) -> Iterator[Problem]:
    for index, each in enumerate(scenario.withdraw):
        path, named = ("withdraw", index), each.fraction_ppm is None
        if each.hospital is not None:
            yield from unknown_hospital((*path, "hospital"), each.hospital, scenario.hospitals)
        elif named:
            yield (*path, "hospital"), "missing; name the hospital that keeps these ids"
        if named and scenario.data.names_outcome and scenario.data.patient is None:
            yield (*path, "patients"), "ids require their column: name it in data.patient"
        if each.from_round > scenario.rounds:
            problem = f"at most {scenario.rounds}, found {each.from_round}"
            yield (*path, "from_round"), f"expected a round of the run, {problem}"
    for index, notice in enumerate(scenario.notices):
        earlier = (each.from_round <= notice.from_round for each in scenario.withdraw)
        if isinstance(notice, Unlearn) and not any(earlier):
            yield (
                ("notices", index),
                "no patient has withdrawn by this round; add a section 'withdraw'",
            )
    for index, fault in enumerate(scenario.faults):
        if isinstance(fault, IgnoreConsent) and not scenario.withdraw:
            yield ("faults", index), "'ignore-consent' requires a section 'withdraw'"


def _conflicts(scenario: RecordContext) -> Iterator[tuple[Path, str]]:
    if scenario.training.pipeline:
        yield ("training", "pipeline"), "it trains before the records of the round are known"
    if scenario.data.root_fraction_ppm:
        yield ("data", "root_fraction"), "the root set is not kept in blocks"
    for key in ("conformal", "length"):
        if getattr(scenario.validation, key) is not None:
            yield ("validation", key), "its history assumes that G and L do not change"
    for index, notice in enumerate(scenario.notices):
        if isinstance(notice, Withdraw):
            yield ("notices", index), "it withdraws rows, not patients; move it to 'withdraw'"
