"""Reads the inputs in hospitals' private folders of a run: withdrawal lists and salt secrets.

A file that is missing or unusable gets a substitute, so that one member cannot stop the audit of
all others. Whatever depends on the substitute is then not reproduced.
"""

from collections.abc import Collection, Mapping, Sequence
from pathlib import Path

from tclearn.config.scenario import Scenario
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.errors import FlError
from tclearn.ledger.codes import Code
from tclearn.ledger.errors import StoreError, Violation
from tclearn.ledger.storage.durability import is_denied
from tclearn.ledger.storage.folder_names import private_file
from tclearn.ledger.storage.record_list import HOSPITALS_FOLDER
from tclearn.ledger.storage.salt_secrets import SALTS_FILE, SaltSecrets, read_salt_secrets
from tclearn.loading.consent import listed_ids

from ...coalition.learning.records.salts import draw_secrets


class PrivateInputs:
    """Reads the private files that a stored scenario needs."""

    def __init__(self, run: Path, scenario: Scenario) -> None:
        self.scenario = scenario
        """The scenario, without the lists that cannot be used."""
        self.problems: list[str] = []
        """A message for each missing or unusable file, which was replaced by a substitute."""
        self._run = run
        self._lists = {
            number: (
                withdrawal.hospital,
                private_file(run, str(withdrawal.hospital), withdrawal.file.name),
            )
            for number, withdrawal in enumerate(scenario.withdraw)
            if withdrawal.file is not None
        }
        self._without_secrets: set[NodeId] = set()
        self.secrets = self._read_secrets() if scenario.data.random_salts else None
        """The secrets of random salts, by hospital."""
        for number in self._lists:
            try:
                list(listed_ids(scenario.withdraw[number], scenario.data.patient_column))
            except FlError as error:
                self.drop_lists(("withdraw", number), str(error))

    @property
    def suspects(self) -> str:
        """A suffix for error messages that names the private files which may cause a mismatch."""
        files = [file for _, file in self._lists.values()]
        files += [f"{HOSPITALS_FOLDER}/*/{SALTS_FILE}"] * (self.secrets is not None)
        return f" (check {', '.join(files)})" if files else ""

    def drop_lists(self, path: Sequence[str | int], reason: str) -> bool:
        """Ignore the withdrawal list that the key `path` names, or all if it names none in use.

        Returns False if no list was in use.
        """
        entries = list(self.scenario.withdraw)
        in_use = [number for number in self._lists if entries[number].file is not None]
        for number in [index for index in in_use if index in path] or in_use:
            entries[number] = entries[number].model_copy(update={"patients": "0 %"})
            self.problems.append(f"{self._lists[number][1]} cannot be used: {reason}")
        self.scenario = self.scenario.model_copy(update={"withdraw": tuple(entries)})
        return bool(in_use)

    def blame_lists(self, nodes: Collection[NodeId]) -> Mapping[str, Violation]:
        """Return violations, by file, for `nodes`, whose withdrawal lists differ from the genesis.

        A hospital with a missing file gets none, since the run may just be an incomplete copy.
        """
        changed = {}
        for node in nodes:
            files = [file for owner, file in self._lists.values() if owner == node]
            if node in self._without_secrets or not all(map(self._is_at_hand, files)):
                continue
            files += [private_file(self._run, node, SALTS_FILE)] * (self.secrets is not None)
            if files:
                expected = "the withdrawal lists and secrets that the genesis commits to"
                actual = f"a change in {' or '.join(files)}"
                changed[files[0]] = Violation(Code.WITHDRAWALS_DIFFER, expected, actual)
        return changed

    def _is_at_hand(self, file: str) -> bool:
        return not is_denied(self._run / file) and (self._run / file).is_file()

    def _read_secrets(self) -> Mapping[NodeId, SaltSecrets]:
        secrets = dict(draw_secrets(self.scenario.hospitals))
        for node in secrets:
            file = private_file(self._run, node, SALTS_FILE)
            try:
                secrets[node] = read_salt_secrets(self._run / file)
            except StoreError as error:
                self._without_secrets.add(node)
                self.problems.append(
                    f"random salts need each hospital's own folder, with {file}: {error}"
                )
        return secrets
