"""The inputs of a run, rebuilt from its directory and compared with what its genesis commits to.

Versions are compared first. Another version of this program may parse a scenario differently, and
other libraries may give other scores, so a difference is a fault only if the versions are equal.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from tclearn.config.errors import ScenarioError
from tclearn.config.load import scenario_digest
from tclearn.config.network_files import check_files
from tclearn.config.provenance import Provenance, provenance
from tclearn.config.scenario import Scenario
from tclearn.crypto.digest import Digest
from tclearn.crypto.errors import CryptoError
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.errors import FlError
from tclearn.ledger import chain
from tclearn.ledger.errors import StoreError, Violation
from tclearn.ledger.format.genesis import Genesis, run_digest
from tclearn.ledger.format.model import ModelFile
from tclearn.ledger.format.versions import CURRENT
from tclearn.ledger.storage.record_list import HOSPITALS_FOLDER
from tclearn.ledger.storage.salt_secrets import SALTS_FILE, SaltSecrets, read_salt_secrets

from ..coalition.bootstrap import Coalition, bootstrap
from ..coalition.learning.judge import Judge
from ..engine.directory import SCENARIO_FILE
from .recorded import locate_run_data, read_run_scenario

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


def rebuild(run: Path, genesis: Genesis, data: Path | None) -> RunInputs | tuple[Violation, ...]:
    """Read the scenario of a run and rebuild its coalition; `data` is a moved data file.

    Returns:
        The inputs, or what the genesis names otherwise: ``SCENARIO_DIFFERS``, ``DATA_DIFFERS``,
        ``MODEL_DIFFERS``.

    Raises:
        IncomparableError: When a file is missing or unusable, or the versions here are not those
            of the genesis.
        ScenarioError: `data` is not the data set of the run.
    """
    scenario = _read_scenario(run)
    _check_comparable(genesis, provenance())
    try:
        stated = scenario_digest(scenario)
        if stated != genesis.scenario:
            expected = f"the scenario of digest {genesis.scenario.hex()} that the genesis names"
            actual = f"one of {stated.hex()}, with the files that it names"
            return (Violation(SCENARIO_DIFFERS, expected, actual),)
    except ScenarioError as error:
        raise IncomparableError(f"a file of the scenario cannot be read: {error}") from None
    scenario = _with_files(run, scenario, data)
    try:
        coalition = bootstrap(scenario, secrets=_salt_secrets(run, scenario))
    except (ScenarioError, FlError, CryptoError) as error:
        raise IncomparableError(f"the genesis cannot be rebuilt: {error}") from None
    return tuple(_differences(coalition, genesis)) or RunInputs(scenario, coalition)


def _salt_secrets(run: Path, scenario: Scenario) -> Mapping[NodeId, SaltSecrets] | None:
    if not scenario.data.random_salts:
        return None
    folder = run / HOSPITALS_FOLDER
    try:
        return {node: read_salt_secrets(folder / node / SALTS_FILE) for node in scenario.hospitals}
    except StoreError as error:
        raise IncomparableError(f"random salts need each hospital's own folder: {error}") from None


def _differences(coalition: Coalition, genesis: Genesis) -> Iterator[Violation]:
    """Yield the differences in data and first model between the genesis and a rebuilt one."""
    rebuilt = chain.start(coalition.genesis, coalition.chain_id).genesis
    ours, recorded = _data_commitments(rebuilt), _data_commitments(genesis)
    for what in sorted(ours.keys() | recorded.keys()):
        expected, stated = ours.get(what), recorded.get(what)
        if expected != stated:
            yield Violation(
                "DATA_DIFFERS", _describe_data(what, expected), _describe_data(what, stated)
            )
    if ours == recorded and rebuilt.data.blocks != genesis.data.blocks:
        yield Violation("DATA_DIFFERS", "the first blocks of these data", "others")
    if rebuilt.model != genesis.model:
        yield Violation(
            "MODEL_DIFFERS", _describe_model(rebuilt.model), _describe_model(genesis.model)
        )


def _read_scenario(run: Path) -> Scenario:
    if not (run / SCENARIO_FILE).is_file():
        raise IncomparableError(f"the run has no {SCENARIO_FILE}")
    try:
        return read_run_scenario(run)
    except ScenarioError as error:
        first = str(error).partition("\n")[0]
        raise IncomparableError(f"the scenario cannot be read: {first}") from None


def _check_comparable(genesis: Genesis, here: Provenance) -> None:
    """Check that this installation has the versions and sources that made the run.

    Raises:
        IncomparableError: Other versions, kernels or sources may give other scores and models.
    """
    ours, theirs = here.environment, genesis.environment
    differing = [
        f"{name} {theirs.get(name, 'missing')} there and {ours.get(name, 'missing')} here"
        for name in sorted(theirs.keys() | ours.keys())
        if theirs.get(name) != ours.get(name)
    ]
    if genesis.format is not CURRENT:
        differing = [f"ledger format {genesis.format.number} there and {CURRENT.number} here"]
    if not differing and run_digest(genesis.scenario, here.sources) != genesis.run:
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


def _data_commitments(genesis: Genesis) -> dict[str, Digest]:
    """The commitments to data, by what they are of."""
    train = {f"training samples of {each.node}": each.train for each in genesis.data.hospitals}
    local = {f"L of {each.node}": each.local for each in genesis.data.hospitals}
    return {"G": genesis.data.global_set, **train, **local}


def _describe_data(what: str, commitment: Digest | None) -> str:
    return f"no {what}" if commitment is None else f"{what} of digest {commitment.hex()}"


def _describe_model(model: ModelFile) -> str:
    return f"a first model of tensors {model.tensors.hex()} in a file of {model.file.hex()}"
