"""Level L5 for each hospital's private files: its list of records, withdrawals, salts and secrets.

Each update commits to the hospital's training records by a salted Merkle *root*. The hospital
stores the records and salts that open its latest root, and the *register* of patients who have
withdrawn. Anybody who has the folder can change these files, so a difference is reported against a
file and blames no signer. No finding quotes their content, which is private. Source:
docs/reference/governance.md.
"""

from collections.abc import Iterator

from tclearn.crypto.keys.identity import NodeId
from tclearn.ledger.audit.finding import Finding
from tclearn.ledger.codes import Code
from tclearn.ledger.errors import StoreError
from tclearn.ledger.format.data_blocks import salted_root
from tclearn.ledger.state import ChainState
from tclearn.ledger.storage.durability import is_absent
from tclearn.ledger.storage.folder_names import owner_of, private_file
from tclearn.ledger.storage.record_list import RECORDS_FILE, RecordList, read_record_list
from tclearn.ledger.storage.salt_secrets import SALTS_FILE
from tclearn.simulation.coalition.learning.records.salts import RandomSalts, Records

from .recomputation import Recomputation


class Registers:
    """Compares the files in ``hospitals/`` with the data; a run without blocks of data has none."""

    def __init__(self, work: Recomputation) -> None:
        self._work = work
        data = work.inputs.coalition.data
        self._hospitals = {} if data is None else data.hospitals
        # These are the secrets as they are stored: computing a missing root would replace them.
        self._secrets = {} if data is None else data.secrets
        self._lists = {node: _read_list(work, node) for node in self._hospitals}
        """Each hospital's stored list of records; None if it is absent or unreadable."""
        self._opens_newest_root: dict[NodeId, bool] = {}
        """By hospital, whether its stored secret reproduces its newest Merkle root.

        A match on any replica of that hospital counts. The key is absent until a check was made.
        """

    def find_records(self, node: NodeId, round_number: int) -> Records | None:
        """Return a hospital's listed records; None if its list is for another round."""
        listed = self._lists.get(node)
        return listed.records if listed and listed.round_number == round_number else None

    def follow(self, replica: str, state: ChainState) -> None:
        """Check that a hospital's newest secret reproduces the Merkle root of its records.

        Nothing is checked until that hospital's replica reaches the round of the secret.
        """
        node = owner_of(replica)
        secrets = self._secrets.get(node)
        number = state.round_count + 1
        if secrets is None or self._opens_newest_root.get(node):
            return
        if number == max(secrets.roots, default=None):
            records = self._hospitals[node].records(state)
            salts = RandomSalts(secrets).round_salts(number, len(records)) or b""
            self._opens_newest_root[node] = salted_root(records, salts) == secrets.roots[number]

    def conclude(self) -> None:
        """Report the files that differ, after all blocks were followed."""
        if self._hospitals and self._work.inputs.unopened:
            # A missing file has a substitute, and a comparison with that would say nothing.
            self._work.tally.add_caveat(
                "The hospitals' registers and secrets were not compared, because an input differs."
            )
            return
        for node in self._hospitals:
            for expected in self._compare_list(node):
                _report(self._work, node, RECORDS_FILE, expected)
        for node in self._secrets:
            for expected in self._compare_secrets(node):
                _report(self._work, node, SALTS_FILE, expected)
        if untried := [node for node in self._secrets if node not in self._opens_newest_root]:
            self._work.tally.add_caveat(
                f"The newest secret in {SALTS_FILE} was not compared at {', '.join(untried)}: "
                "the hospital's replica does not reach its round."
            )

    def _compare_list(self, node: NodeId) -> Iterator[str]:
        """Yield what was expected, for each mismatch in a hospital's list of records."""
        hospital_data = self._hospitals[node]
        stored_list = self._lists[node]
        if stored_list is None:
            return
        number = stored_list.round_number
        if stored_list.withdrawn != hospital_data.list_withdrawals(number):
            yield "the register of withdrawals that the scenario gives"
        if node in self._secrets:
            if self._secrets[node].roots.get(number) != salted_root(
                stored_list.records, stored_list.salts
            ):
                yield f"the list that opens the root of its round in {SALTS_FILE}"
        elif stored_list.salts != hospital_data.salts.round_salts(number, len(stored_list.records)):
            yield "the salts that the seed gives for its round"

    def _compare_secrets(self, node: NodeId) -> Iterator[str]:
        """Yield what was expected, for each mismatch in a hospital's secrets."""
        # The genesis was rebuilt from the first hospital's copy of this secret.
        if self._secrets[node].global_blocks != self._hospitals[node].global_set.salts.key:
            yield "the secret of G that the genesis commits to"
        if self._opens_newest_root.get(node) is False:
            yield "a secret that opens its newest root"


def _read_list(work: Recomputation, node: NodeId) -> RecordList | None:
    name = private_file(work.run, node, RECORDS_FILE)
    try:
        return read_record_list(work.run / name)
    except StoreError as error:
        if not is_absent(work.run / name):  # a hospital without an update has none
            work.tally.note_unchecked(f"{name} was not compared: {error}")
        return None


def _report(work: Recomputation, node: NodeId, name: str, expected: str) -> None:
    file = private_file(work.run, node, name)
    # Nothing here is rounded, so other libraries or kernels are no excuse.
    if causes := list(work.inputs.uncommitted):
        work.tally.not_reproduced(f"{expected}, in {file}", causes)
    else:
        found = "something else"
        work.tally.add(Finding(Code.RECORDS_DIFFER, "L5", None, None, file, None, expected, found))
