"""Compares the scenario in a run's folder with the one that its genesis commits to."""

from collections.abc import Mapping

from tclearn.config.errors import ScenarioError
from tclearn.config.scenario import Scenario
from tclearn.ledger.audit.coverage import FIRST_RECOMPUTED_FORMAT
from tclearn.ledger.audit.reference import Reference
from tclearn.ledger.codes import Code
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.genesis import Genesis
from tclearn.loading.scenario import committed_scenario_digest

from ...engine.directory import SCENARIO_FILE
from ..errors import ReportError


class IncomparableError(Exception):
    """A stored run cannot be recomputed here, because its inputs are missing or have changed."""

    def __init__(self, reason: str, changed: Mapping[str, Violation] | None = None) -> None:
        super().__init__(reason)
        self.changed = changed or {}
        """The files of the run's folder that are not the committed ones."""


class DataNotFoundError(IncomparableError):
    """The data of a run are missing or changed wherever they are looked for."""

    def __init__(self, problem: str) -> None:
        self.problem = problem
        """The message without its advice."""
        super().__init__(f"{problem}; give the path of the original data with --data")


def check_scenario(scenario: Scenario, genesis: Genesis) -> None:
    """Check that a stored scenario, with the files that it names, is the one of a genesis.

    Raises:
        IncomparableError: The scenario differs, or one of its files cannot be read.
    """
    if genesis.format.number < FIRST_RECOMPUTED_FORMAT:
        return
    try:
        stored_digest = committed_scenario_digest(scenario, genesis.format.number)
    except ScenarioError as error:
        raise IncomparableError(f"a file of the scenario cannot be read: {error}") from None
    if stored_digest != genesis.scenario:
        expected = f"the scenario of digest {genesis.scenario.hex()} that the genesis names"
        actual = f"one of {stored_digest.hex()}, with the files that it names"
    elif scenario.data.semantics != genesis.semantics:
        expected = f"data.semantics {genesis.semantics}, as in the genesis"
        actual = str(scenario.data.semantics)
    else:
        return
    raise IncomparableError(
        f"{SCENARIO_FILE}, or a file that it names, is not the one that the genesis commits to",
        {SCENARIO_FILE: Violation(Code.SCENARIO_DIFFERS, expected, actual)},
    )


def check_committed(reference: Reference | None, scenario: Scenario) -> None:
    """Check that the scenario in a run's folder is the committed one, before it is relied on.

    A run without a readable genesis passes: it has no model to use, and is never valid.

    Raises:
        ReportError: The scenario differs, or one of its files cannot be read.
    """
    if reference is None or reference.state is None:
        return
    try:
        check_scenario(scenario, reference.state.genesis)
    except IncomparableError as error:
        remedy = "restore it, or see tclearn audit --level L4"
        raise ReportError(f"{reference.run}: {error}; {remedy}") from None
