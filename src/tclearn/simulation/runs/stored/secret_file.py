"""The file of a run with `secrets: random`, from which its keys, masks and noise derive."""

from pathlib import Path
from typing import Final

from tclearn.config.scenario import Scenario
from tclearn.ledger.errors import StoreError
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.storage.durability import read_regular, write_private

from ...coalition.keys import SECRET_SIZE, voting_key
from ...engine.directory import RunDirectory

SECRET_FILE: Final = "secret.key"  # noqa: S105 (the name of a file)


def write_secret(directory: RunDirectory, secret: bytes | None) -> None:
    """Store the random secret of a run, if it has one, for its owner alone."""
    if secret is not None:
        with directory.writing():
            write_private(directory.path / SECRET_FILE, secret)


def read_secret(run: Path, scenario: Scenario, genesis: Genesis) -> bytes | None:
    """The random secret of a run; None if its secrets derive from the seed.

    Raises:
        StoreError: The file is missing, or does not give the keys of the genesis.
    """
    if scenario.secrets != "random":
        return None
    file = run / SECRET_FILE
    try:
        secret = read_regular(file, SECRET_SIZE)
    except OSError as error:
        raise StoreError(f"secrets: random needs {file}: {error.strerror}") from None
    node, key = next(iter(genesis.nodes.items()))
    if voting_key(scenario, secret, node).public_key != key:
        raise StoreError(f"{file} is damaged or belongs to another run: it gives other keys")
    return secret
