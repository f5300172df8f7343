"""Level L5: repeats each training from the committed records alone, without the scenario's faults.

A difference is a finding of this auditor. No signature proves it to others without the data, so it
is no conviction. It does not distinguish withdrawn patients from poisoning or from other records.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Final

from tclearn.crypto.errors import SignatureError
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.norm_proof import commit
from tclearn.fl.errors import WeightsError
from tclearn.fl.update import update_digest
from tclearn.formatting.humanize import plural
from tclearn.ledger.audit.reference import choose_reference
from tclearn.ledger.audit.target import BLOBS_FOLDER, ledger_size
from tclearn.ledger.errors import BlobError, StoreError, Violation
from tclearn.ledger.format.candidate import ModelCandidate, UpdateEntry
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.format.norm import decode_proof_file, derive_proof_params
from tclearn.ledger.state import ChainState
from tclearn.ledger.storage.blobs import BlobStore
from tclearn.ledger.storage.record_list import HOSPITALS_FOLDER, RECORDS_FILE, read_record_list
from tclearn.simulation.adversaries import expand_faults
from tclearn.simulation.coalition.bootstrap import make_batch_training, make_trainer
from tclearn.simulation.coalition.learning.committed_data import CommittedData
from tclearn.simulation.coalition.learning.norms import proof_randomness
from tclearn.simulation.coalition.learning.salts import Records
from tclearn.simulation.coalition.learning.validator import Validator
from tclearn.simulation.coalition.wire.verifier import Verifier
from tclearn.simulation.runs.inputs import RunInputs
from tclearn.simulation.runs.walk import ChainStep, walk

from .report import Progress, ReplayReportBuilder

_FINDINGS: Final = {
    "UPDATE_DIFFERS": (
        "updates that follow from the committed records",
        "update does not follow from the committed records",
    ),
    "RECORDS_DIFFER": (
        "commitments to the records that had arrived and had consent",
        "commitment is to other records",
    ),
}
"""By code, what was expected and what was found."""


def retrain(
    run: Path,
    replicas: Sequence[Path],
    inputs: RunInputs,
    tally: ReplayReportBuilder,
    progress: Progress,
) -> None:
    """Check every update of the longest certified replica, if the run keeps its data in blocks."""
    if (
        inputs.coalition.data is None
        or (replica := choose_reference(run).directory) not in replicas
    ):
        return
    trainer = _Trainer(inputs, inputs.coalition.data, run)
    first: dict[tuple[str, NodeId], ChainStep] = {}
    counts: dict[tuple[str, NodeId], int] = {}
    for step, state, entry in _updates(replica, progress):
        try:
            code = trainer.fault_in(entry, state)
        except (BlobError, WeightsError, Violation):
            tally.leave("some trainings were not repeated: a model or a proof cannot be read")
            continue
        tally.counters.trainings += 1
        if code is not None:
            first.setdefault((code, entry.author), step)
            counts[code, entry.author] = counts.get((code, entry.author), 0) + 1
    for (code, author), step in first.items():
        expected, what = _FINDINGS[code]
        rounds = plural(counts[code, author], "round")
        actual = f"{author}: {what} ({rounds}; this auditor's finding, which no signature proves)"
        tally.find(
            "L5",
            Violation(code, expected, actual),
            node=None,
            height=step.after.height,
            file=str(step.file.relative_to(run)),
            offset=step.offset,
        )


def _updates(
    replica: Path, progress: Progress
) -> Iterator[tuple[ChainStep, ChainState, UpdateEntry]]:
    """Yield each update that its author signed, with its block and the chain before that."""
    done, total = 0, ledger_size([replica])
    for step in walk(replica):
        if not isinstance(step, ChainStep) or step.before is None:
            continue
        done += step.size_bytes
        progress("retraining", done, total)
        body, state = step.block.core.body, step.before
        if state.collection is None and isinstance(body, ModelCandidate | CollectionCandidate):
            for entry, seal in zip(body.updates, step.block.seal.attestations, strict=False):
                try:
                    Verifier(state.launch_id).check_update(state, body.base, entry, seal.signature)
                except SignatureError:
                    return  # a finding of level L2
                yield step, state, entry


class _Trainer:
    """The hospitals of a run, all honest."""

    def __init__(self, inputs: RunInputs, data: CommittedData, run: Path) -> None:
        scenario, coalition = (
            expand_faults(inputs.scenario),
            replace(inputs.coalition, poisonings={}),
        )
        batch, honest = (
            make_batch_training(scenario, coalition),
            scenario.model_copy(update={"faults": ()}),
        )
        self._trainers = {
            each: make_trainer(honest, coalition, each, batch) for each in scenario.instances
        }
        self._validators = {name: Validator(each.data) for name, each in self._trainers.items()}
        self._seed, self._data, self._blobs = scenario.seed, data, BlobStore(run / BLOBS_FOLDER)
        self._opened: dict[tuple[NodeId, int], Records] = {}
        for node in data.secrets:  # of random salts, only those of the newest root are left
            with suppress(StoreError):  # level L3 reports it
                listed = read_record_list(run / HOSPITALS_FOLDER / node / RECORDS_FILE)
                self._opened[node, listed.round_number] = listed.records

    def fault_in(self, entry: UpdateEntry, state: ChainState) -> str | None:
        """The code of what is wrong with an update in the round after a chain, if anything is."""
        if entry.data != self._data.statement(entry.author, state):
            return "RECORDS_DIFFER"
        opened = self._opened.get((entry.author, state.round_count + 1))
        if opened is not None and opened != self._data.records(entry.author, state):
            return "RECORDS_DIFFER"
        instances = (
            name for name, each in self._trainers.items() if each.data.node == entry.author
        )
        follows = any(self._follows(each, entry, state) for each in instances)
        return None if follows else "UPDATE_DIFFERS"

    def _follows(self, instance: str, entry: UpdateEntry, state: ChainState) -> bool:
        trainer, validator = self._trainers[instance], self._validators[instance]
        slot = state.height + 1
        base = self._blobs.get(state.model.file)
        trainer.data.load_round(self._data, state)
        validator.recalibrate(self._data, state, lambda model: self._blobs.get(model.file))
        rules = trainer.data.plan.round_rules(base, state.search.stage, state.bound_step)
        norm = rules.norm
        hidden = state.genesis.masks or (norm is not None and norm.encrypted)
        drawn = hidden and (not state.is_new or bool(state.search.groups))
        update = trainer.train(slot, base, rules, validator.threshold, drawn=drawn)
        integers = update.integers
        if norm is None or integers is None or entry.proof is None:
            return update_digest(update) == entry.update
        secret = proof_randomness(self._seed, (instance, slot))[0]
        recorded = decode_proof_file(self._blobs.get(entry.proof)).commitment
        return commit(derive_proof_params(norm.rule), integers, secret).commitment == recorded
