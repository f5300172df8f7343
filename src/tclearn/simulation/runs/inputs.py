"""The inputs of a run, rebuilt from its directory and compared with what its genesis commits to.

Versions are compared first. Another version of this program may parse a scenario differently, and
other libraries may give other scores, so a difference is a fault only if the versions are equal.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from tclearn.config.errors import ScenarioError
from tclearn.config.load import committed_scenario_digest
from tclearn.config.network_files import check_files
from tclearn.config.provenance import Provenance, provenance
from tclearn.config.scenario import Scenario
from tclearn.crypto.errors import CryptoError
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.errors import FlError
from tclearn.ledger import chain
from tclearn.ledger.errors import StoreError, Violation
from tclearn.ledger.format.block import Block, core_hash, written_by
from tclearn.ledger.format.versions import CURRENT
from tclearn.ledger.storage.record_list import HOSPITALS_FOLDER
from tclearn.ledger.storage.salt_secrets import SALTS_FILE, SaltSecrets, read_salt_secrets

from ..coalition.bootstrap import Coalition, bootstrap
from ..coalition.learning.judge import Judge
from ..engine.directory import SCENARIO_FILE
from .commitments import find_differences
from .recorded import locate_run_data, read_run_scenario
from .secret_file import read_secret

SCENARIO_DIFFERS = "SCENARIO_DIFFERS"
"""The code of a scenario file that is not the one of the genesis."""


class IncomparableError(Exception):
    """The run cannot be replayed here, through no fault of its ledgers; the message says why."""


@dataclass(frozen=True, slots=True)
class RunInputs:
    """The inputs of a run."""

    scenario: Scenario
    coalition: Coalition
    """The coalition, rebuilt from the scenario."""

    @property
    def judges(self) -> dict[NodeId, Judge]:
        """How each hospital judges candidates: poisoners and twins judge like all others."""
        shares = zip(self.scenario.hospitals, self.coalition.cohort.shares, strict=True)
        return {node: Judge(self.coalition.plan, share.local) for node, share in shares}


def rebuild(run: Path, block: Block, data: Path | None) -> RunInputs | tuple[Violation, ...]:
    """Read the scenario of a run and rebuild its coalition; `data` is a moved data file.

    Returns:
        The inputs, or what the genesis names otherwise: ``SCENARIO_DIFFERS``, ``DATA_DIFFERS``,
        ``WITHDRAWALS_DIFFER``, ``MODEL_DIFFERS``, ``FROZEN_DIFFERS``.

    Raises:
        IncomparableError: When a file is missing or unusable, or the versions here are not those
            of the genesis.
        ScenarioError: `data` is not the data set of the run.
    """
    scenario = _read_scenario(run)
    genesis = chain.start(block, core_hash(block.core)).genesis
    _check_comparable(block, provenance())
    try:
        stated = committed_scenario_digest(scenario, genesis.format.number)
        if stated != genesis.scenario:
            expected = f"the scenario of digest {genesis.scenario.hex()} that the genesis names"
            actual = f"one of {stated.hex()}, with the files that it names"
            return (Violation(SCENARIO_DIFFERS, expected, actual),)
    except ScenarioError as error:
        raise IncomparableError(f"a file of the scenario cannot be read: {error}") from None
    if scenario.data.semantics != genesis.semantics:
        expected = f"data.semantics {genesis.semantics}, as in the genesis"
        return (Violation(SCENARIO_DIFFERS, expected, str(scenario.data.semantics)),)
    scenario = _with_files(run, scenario, data)
    try:
        salts, secret = _salt_secrets(run, scenario), read_secret(run, scenario, genesis)
        coalition = bootstrap(scenario, secrets=salts, recorded=genesis, random_secret=secret)
    except (ScenarioError, FlError, CryptoError, StoreError) as error:
        raise IncomparableError(f"the genesis cannot be rebuilt: {error}") from None
    return tuple(find_differences(coalition.founded, genesis)) or RunInputs(scenario, coalition)


def _salt_secrets(run: Path, scenario: Scenario) -> Mapping[NodeId, SaltSecrets] | None:
    if not scenario.data.random_salts:
        return None
    folder = run / HOSPITALS_FOLDER
    try:
        return {node: read_salt_secrets(folder / node / SALTS_FILE) for node in scenario.hospitals}
    except StoreError as error:
        raise IncomparableError(f"random salts need each hospital's own folder: {error}") from None


def _read_scenario(run: Path) -> Scenario:
    if not (run / SCENARIO_FILE).is_file():
        raise IncomparableError(f"the run has no {SCENARIO_FILE}")
    try:
        return read_run_scenario(run)
    except ScenarioError as error:
        first = str(error).partition("\n")[0]
        raise IncomparableError(f"the scenario cannot be read: {first}") from None


def _check_comparable(block: Block, here: Provenance) -> None:
    """Check that this installation has the versions and sources that made the run.

    Raises:
        IncomparableError: Other versions, kernels or sources may give other scores and models.
    """
    state = chain.start(block, core_hash(block.core))
    genesis, ours, theirs = state.genesis, here.environment, state.environment
    differing = [
        f"{name} {theirs.get(name, 'missing')} there and {ours.get(name, 'missing')} here"
        for name in sorted(theirs.keys() | ours.keys())
        if theirs.get(name) != ours.get(name)
    ]
    if genesis.format is not CURRENT:
        differing = [f"ledger format {genesis.format.number} there and {CURRENT.number} here"]
    if not differing and not written_by(block, here.sources):
        differing = ["other sources of tclearn"]
    if differing:
        raise IncomparableError(
            f"not comparable: ENVIRONMENT_DIFFERS ({', '.join(differing)}); scores and models can"
            " be recomputed only with the versions that wrote the run"
        )


def _with_files(run: Path, scenario: Scenario, data: Path | None) -> Scenario:
    """Check the files that the run brought along, and find the data."""
    fault = check_files(scenario.network, scenario.hospitals)
    if fault is not None:
        raise IncomparableError(f"a file of the scenario cannot be used: {fault[1]}")
    with_files = locate_run_data(scenario, run, data)
    if with_files is None:
        digests, files = scenario.data.digests, scenario.data.files
        wanted = ", ".join(f"{files[site].name}, SHA-256 {each}" for site, each in digests.items())
        raise IncomparableError(f"the data were not found ({wanted}); give their path with --data")
    return with_files
