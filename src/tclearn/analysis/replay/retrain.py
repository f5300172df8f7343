"""Level L5: repeats each signed update from its stored parent, as an honest hospital trains it.

This follows the ledger and needs no simulation, so any later version can do it. An update that
differs does not show why: withdrawn patients, poisoning and other records look alike. If
bits differ, the model of the retrained updates is compared with the stored one (`distance`).
"""

import math
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from tclearn.config.faults import hospital_of
from tclearn.consensus.statements import Proposal
from tclearn.crypto.digest import Digest
from tclearn.crypto.errors import SignatureError
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.norm_proof import commit
from tclearn.crypto.tensors import tensor_digest
from tclearn.fl.errors import WeightsError
from tclearn.fl.update import update_digest
from tclearn.ledger.audit.chains import ConvictionScope
from tclearn.ledger.errors import BlobError, StoreError, Violation
from tclearn.ledger.format.candidate import ModelCandidate, UpdateEntry
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.format.norm import decode_proof_file, derive_proof_params
from tclearn.ledger.state import ChainState
from tclearn.ledger.storage.folder_names import private_file
from tclearn.ledger.storage.record_list import RECORDS_FILE, read_record_list
from tclearn.ledger.storage.salt_secrets import SALTS_FILE
from tclearn.simulation.adversaries import expand_faults, lying_hospitals
from tclearn.simulation.coalition.bootstrap import make_batch_training, make_trainer
from tclearn.simulation.coalition.learning.building import build_model
from tclearn.simulation.coalition.learning.committed_data import CommittedData
from tclearn.simulation.coalition.learning.norms import proof_randomness
from tclearn.simulation.coalition.learning.salts import Records
from tclearn.simulation.coalition.learning.trainer import TrainedUpdate, Trainer
from tclearn.simulation.coalition.learning.validator import FIRST_THRESHOLD
from tclearn.simulation.coalition.wire.verifier import Verifier
from tclearn.simulation.coalition.workers import Pending, Workers
from tclearn.simulation.runs.walk import ChainStep

from .differences import Kind, Place
from .distance import measure_distance
from .recomputation import Recomputation, read_in_lockstep
from .report import Progress, finding_at
from .signers import Signers

_NO_PROOF: Final = "(this auditor's finding, which no signature proves)"


@dataclass(frozen=True, slots=True)
class _Retrained:
    """An update as an honest hospital trains it here."""

    update: TrainedUpdate
    is_equal: bool
    """Whether it is the signed update, bit for bit."""
    is_skipped: bool = False
    """Whether it differs because the scenario declares an attack."""


def retrain(
    work: Recomputation,
    replicas: Sequence[Path],
    scope: ConvictionScope,
    progress: Progress,
    workers: Workers,
) -> None:
    """Check the updates in all blocks of some replicas, each block once."""
    retraining = _Retraining(work, workers)
    for steps in read_in_lockstep(replicas, scope, "retraining", progress):
        checked: set[Digest] = set()
        for _, step, signers in steps:
            if isinstance(step, ChainStep) and step.core_hash not in checked:
                try:
                    if retraining.check_block(step, signers):
                        checked.add(step.core_hash)
                except (BlobError, WeightsError, Violation):
                    reason = "a model or a proof cannot be read"
                    work.tally.leave(f"some trainings were not repeated: {reason}")
        for name, step, _ in steps:
            if isinstance(step, ChainStep):
                retraining.follow(name, step)
    if work.tally.counters.trainings_skipped:
        work.tally.limit("Updates that the scenario declares to be attacks were not repeated.")


class _Retraining:
    """The hospitals of a run, all honest."""

    def __init__(self, work: Recomputation, workers: Workers) -> None:
        scenario, coalition = expand_faults(work.inputs.scenario), work.inputs.coalition
        honest = scenario.model_copy(update={"faults": ()}), replace(coalition, poisonings={})
        self._batch = make_batch_training(scenario, honest[1], workers=workers)
        self._trainers = [make_trainer(*honest, each, self._batch) for each in scenario.instances]
        self._work, self._coalition, self._blobs = work, coalition, work.blobs
        self._lying = lying_hospitals(scenario.faults)
        self._collected: dict[Digest, tuple[Place, Sequence[_Retrained]]] = {}
        """By core hash, the collections whose updates differ, until their model comes."""
        self._opened: dict[tuple[NodeId, int], Records] = {}
        for node in () if coalition.data is None else coalition.data.secrets:
            with suppress(StoreError):  # level L3 reports it
                listed = read_record_list(work.run / private_file(work.run, node, RECORDS_FILE))
                self._opened[node, listed.round_number] = listed.records

    def check_block(self, step: ChainStep, signers: Signers) -> bool:
        """Check the updates of a block; False if this replica does not show whose they are."""
        body, state = step.block.core.body, step.before
        if state is None or not isinstance(body, ModelCandidate | CollectionCandidate):
            return True
        if state.collection is not None:
            collected = self._collected.pop(state.collection.value, None)
            if collected is not None and isinstance(body, ModelCandidate):
                self._measure_model(body, *collected, state)
            return True
        if not _are_signed(body, step, state):
            self._work.tally.leave("updates without valid signatures were not trained again")
            return False
        self._load_round(state)
        # All trainings begin before the first is awaited, so that workers run them side by side.
        begun = [self._begin_updates(each, state) for each in body.entries]
        retrained = [
            self._check_update(entry, trainings, step, state, signers)
            for entry, trainings in zip(body.entries, begun, strict=True)
        ]
        differs = any(not each.is_equal and not each.is_skipped for each in retrained)
        if isinstance(body, ModelCandidate) and all(each.is_equal for each in retrained):
            differs = self._check_mean(body, retrained, step, state, signers)
        if differs:
            place = step.after.height, step.core_hash
            self._work.comparisons.distances.setdefault(place, None)
            if isinstance(body, ModelCandidate):
                self._measure_model(body, place, retrained, state)
            else:
                self._collected[step.core_hash] = place, retrained
        return all(signers.is_on_chain(each.author) for each in body.entries)

    def follow(self, replica: str, step: ChainStep) -> None:
        """Carry the states of a user's loop over a block; replicas may be on different chains."""
        if step.before is not None:
            reader = f"replica {replica}"
            self._batch.states.follow(reader, step.before, step.block.core, step.after)

    def _load_round(self, state: ChainState) -> None:
        """Give every hospital the records that a chain allows it; they train in one batch."""
        self._batch.round_numbers.opened(state.height + 1, state.round_count + 1)
        for local in (each.data for each in self._trainers):
            self._batch.states.place(local.instance, state.head)
            if self._coalition.data is not None:
                local.load_round(self._coalition.data, state)
            elif (count := state.consented.get(local.node)) not in (None, local.train_count):
                local.restrict(count or 0)

    def _begin_updates(self, entry: UpdateEntry, state: ChainState) -> list[Pending[_Retrained]]:
        """Begin to train an update again, at each instance of its author: it may have a twin."""
        own = (each for each in self._trainers if each.data.node == entry.author)
        return [self._begin_update(each, entry, state) for each in own]

    def _check_update(
        self,
        entry: UpdateEntry,
        trainings: Sequence[Pending[_Retrained]],
        step: ChainStep,
        state: ChainState,
        signers: Signers,
    ) -> _Retrained:
        """Compare an update with honest training."""
        work, author, data = self._work, entry.author, self._coalition.data
        answers = signers.is_on_chain(author)
        if data is not None:
            self._check_records(data, entry, step, state, answers=answers)
        trained = [each.result() for each in trainings]
        if not trained:
            raise Violation("BAD_AUTHOR", "a hospital of the scenario", author)
        retrained = next((each for each in trained if each.is_equal), trained[0])
        if not retrained.is_equal and data is None and self._is_declared_attack(author, state):
            work.tally.counters.trainings_skipped += 1
            return replace(retrained, is_skipped=True)
        work.tally.counters.trainings += 1
        if not retrained.is_equal:
            expected = "updates that follow from the committed records"
            actual = f"{author}: update does not follow from the committed records {_NO_PROOF}"
            violation = Violation("UPDATE_DIFFERS", expected, actual)
            finding = finding_at("L5", violation, work.run, step, None)
            work.add_difference(Kind.UPDATES, author, finding, answers=answers)
        else:
            work.comparisons.add_equal(Kind.UPDATES, author)
        return retrained

    def _is_declared_attack(self, node: NodeId, state: ChainState) -> bool:
        poisonings = self._coalition.poisonings.get(node, ())
        number = state.round_count + 1
        # The state of a user's loop carries an attack into later rounds.
        has_state = node in map(hospital_of, self._batch.states.at(state.head).current)
        rounds = range(1 if has_state else number, number + 1)
        return node in self._lying or any(each.active(n) for each in poisonings for n in rounds)

    def _begin_update(
        self, trainer: Trainer, entry: UpdateEntry, state: ChainState
    ) -> Pending[_Retrained]:
        """Begin to train an instance's update in the round after a chain; it is then compared."""
        plan, slot, base = trainer.data.plan, state.height + 1, self._blobs.get(state.model.file)
        rules = plan.round_rules(base, state.search.stage, state.bound_step)
        norm = rules.norm
        hidden = state.genesis.masks or (norm is not None and norm.encrypted)
        drawn = hidden and (not state.is_new or bool(state.search.groups))

        def compare(update: TrainedUpdate) -> _Retrained:
            if norm is None or update.integers is None or entry.proof is None:
                return _Retrained(update, update_digest(update) == entry.update)
            secret = proof_randomness(plan.secret, (trainer.data.instance, slot))[0]
            recorded = decode_proof_file(self._blobs.get(entry.proof)).commitment
            ours = commit(derive_proof_params(norm.rule), update.integers, secret).commitment
            return _Retrained(update, ours == recorded)

        return trainer.begin(slot, base, rules, FIRST_THRESHOLD, drawn=drawn).then(compare)

    def _check_records(
        self,
        data: CommittedData,
        entry: UpdateEntry,
        step: ChainStep,
        state: ChainState,
        *,
        answers: bool,
    ) -> None:
        """Compare the commitment of an update with the records that had arrived and had consent.

        Random salts are destroyed, so a root is compared with the hospital's own files. Anybody
        who has its folder can change them, and a difference is therefore about the file.
        """
        work, author = self._work, entry.author
        ours, theirs = data.statement(author, state), entry.data
        opened = self._opened.get((author, state.round_count + 1))
        file = None
        if data.secrets and theirs is not None and replace(ours, root=theirs.root) == theirs:
            if ours.root != theirs.root:
                file = SALTS_FILE
            elif opened is not None and opened != data.records(author, state):
                file = RECORDS_FILE
        if ours == theirs and file is None:
            work.comparisons.add_equal(Kind.RECORDS, author)
            return
        expected = "commitments to the records that had arrived and had consent"
        actual = f"{author}: commitment is to other records {_NO_PROOF}"
        finding = finding_at(
            "L5", Violation("RECORDS_DIFFER", expected, actual), work.run, step, None
        )
        if file is not None:
            path = private_file(work.run, author, file)
            finding = replace(finding, file=path, offset=None, found="others in this file")
        work.add_difference(Kind.RECORDS, author, finding, answers=answers)

    def _check_mean(
        self,
        candidate: ModelCandidate,
        retrained: Sequence[_Retrained],
        step: ChainStep,
        state: ChainState,
        signers: Signers,
    ) -> bool:
        """Whether a model differs from the mean of its updates, which no validator has checked.

        Level L4 checks a proven sum, and the rules for single updates.
        """
        work, plan, leader = self._work, self._coalition.plan, step.block.core.proposer
        if plan.norm is not None or plan.combination is not None or leader is None:
            return False
        if tensor_digest(self._build(candidate, retrained, state)) == candidate.model.tensors:
            work.comparisons.add_equal(Kind.MEANS, leader)
            return False
        if leader in self._lying:
            return False
        actual = f"another, proposed by {leader} {_NO_PROOF}"
        violation = Violation("MEAN_DIFFERS", "the model that its updates yield", actual)
        finding = finding_at("L5", violation, work.run, step, None)
        answers = signers.answers(leader, Proposal)
        work.add_difference(Kind.MEANS, leader, finding, answers=answers)
        return True

    def _build(
        self, candidate: ModelCandidate, retrained: Sequence[_Retrained], state: ChainState
    ) -> bytes:
        """The model that retrained updates yield; empty if none of them is admitted."""
        pairs = zip(retrained, candidate.entries, strict=True)
        weighted = [replace(each.update, sample_count=entry.sample_count) for each, entry in pairs]
        base = self._blobs.get(state.model.file)
        return build_model(self._coalition.plan, state, base, weighted, candidate.costs).file

    def _measure_model(
        self,
        candidate: ModelCandidate,
        place: Place,
        retrained: Sequence[_Retrained],
        state: ChainState,
    ) -> None:
        """Compare a stored model with that of the retrained updates of the block at a place."""
        distance = math.inf
        if ours := self._build(candidate, retrained, state):
            base = self._blobs.get(state.model.file)
            stored = self._blobs.get(candidate.model.file)
            distance = measure_distance(self._coalition.plan.model, base, ours, stored)
        self._work.comparisons.distances[place] = distance


def _are_signed(
    body: ModelCandidate | CollectionCandidate, step: ChainStep, state: ChainState
) -> bool:
    """Whether each author has signed its update; level L2 reports it if not."""
    verifier = Verifier(state.launch_id, lambda _: step.block.seal.nonce)
    try:
        for entry, seal in zip(body.entries, step.block.seal.attestations, strict=True):
            verifier.check_update(state, body.base, entry, seal.signature)
    except (SignatureError, ValueError):
        return False
    return True
