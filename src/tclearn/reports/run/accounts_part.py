"""Reports a run's diagnostics ("accounts"): the faults that acted, and each hospital's part."""

from collections.abc import Iterator

from tclearn.config.errors import SimulationError
from tclearn.config.faults import Fault
from tclearn.formatting.parts import Table
from tclearn.simulation.adversaries import expand_faults
from tclearn.simulation.runs.reading.results import RunResult


def find_acted_faults(run: RunResult) -> dict[int, Fault]:
    """Return the faults that took effect, by index; all if the run recorded no diagnostics."""
    accounts = () if run.facts.accounts is None else run.facts.accounts.faults
    idle = {index for index, entry in enumerate(accounts) if not entry.acted}
    return {index: entry for index, entry in enumerate(run.scenario.faults) if index not in idle}


def expand_acted_faults(run: RunResult) -> tuple[Fault, ...]:
    """The faults that acted, with each `split` expanded into twins and a partition.

    The result is empty if a split cannot be planned.
    """
    acted_faults = tuple(find_acted_faults(run).values())
    try:
        return expand_faults(run.scenario.model_copy(update={"faults": acted_faults})).faults
    except SimulationError:
        return ()


def hospital_tables(run: RunResult) -> Iterator[Table]:
    """Yield a table of each hospital's updates and last block, if the run recorded them."""
    accounts = run.facts.accounts
    if accounts is None:
        return
    rows = tuple(
        (
            name,
            str(account.made),
            str(account.used),
            f"{account.late} of {account.due}",
            str(account.height),
        )
        for name, account in accounts.hospitals.items()
    )
    yield Table(
        ("hospital", "updates made", "used", "late", "last block"),
        rows,
        key="hospital-accounts",
        title="What each hospital contributed",
        about="An update is used if it is part of an accepted model, and late if its round could "
        "not wait for it.",
    )
