"""Membership inference on what observers have recovered, scored against the real patients.

The observer has a patient's record, and asks whether a hospital trained on it. It also has the
shared validation set G, which stands for any records of similar patients. T is the test set, and L
a hospital's local validation set.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Final, TypeAlias

import numpy as np
import torch

from tclearn.config.rng import stream
from tclearn.crypto.digest import sha256
from tclearn.crypto.keys.identity import NodeId
from tclearn.fl.data import Samples
from tclearn.fl.models.model_files import from_bytes
from tclearn.fl.privacy.membership_auc import Membership, ScoredRecords, estimate_membership
from tclearn.fl.privacy.membership_scores import find_input_layer, score_by_gradients, score_by_span
from tclearn.fl.update import delta_to_bytes
from tclearn.simulation.runs.measurements.wiretap import Wiretap, read_frames
from tclearn.simulation.runs.reading.inputs import RunInputs

from ..replay.report import Progress
from .knowledge import Change, Knowledge
from .patients import stratify

RECORDS_MAX: Final = 2000
"""The most training records that are scored, and the most untrained and public ones. Of larger
sets a random sample is taken, because each record costs a gradient in each round."""

_Evidence: TypeAlias = tuple[NodeId, tuple[Change, ...]]
"""A hospital, and the recovered model changes in which an observer looks for its patients."""
_Scores: TypeAlias = Sequence[torch.Tensor]
"""An attack's scores for a hospital's training records and for its untrained ones, float64[n]."""


class MembershipAttack:
    """Runs membership inference for all observers at once, since they need the same gradients."""

    def __init__(self, inputs: RunInputs) -> None:
        """Choose the records to score, and start without any observer."""
        self._spec, self._cohort = inputs.coalition.plan.model, inputs.coalition.cohort
        cohort, hospitals = self._cohort, inputs.scenario.hospitals
        (self._public,) = _sample([cohort.global_set])
        (test_set,) = _sample([cohort.test_set])
        trained = _sample([share.train for share in cohort.shares])
        local = _sample([share.local for share in cohort.shares])

        # A T that the data fix may differ from the hospitals' patients, which would mimic a leak.
        prefers_local = "T" in cohort.given_sets or not len(test_set)
        untrained = (own if prefers_local and len(own) else test_set for own in local)
        self._sets = {
            node: (members, others)
            for node, members, others in zip(hospitals, trained, untrained, strict=True)
            if len(members) and len(others)
        }
        self._changes: dict[tuple[frozenset[NodeId], bytes | None, bytes], Change] = {}
        """The distinct recovered model changes; many observers may share one."""
        self._observers: list[list[_Evidence]] = []

    def add_observer(self, knowledge: Knowledge) -> None:
        """Note what an observer has recovered of the other hospitals."""
        changes = [
            self._changes.setdefault(
                (change.authors, change.base, sha256(delta_to_bytes(change.values))), change
            )
            for change in knowledge.changes(self._spec)
        ]
        evidence = []
        for node in sorted(self._sets.keys() - knowledge.own):
            # Sums would blur the hospital's own updates.
            alone = tuple(change for change in changes if change.authors == {node})
            if own := alone or tuple(change for change in changes if node in change.authors):
                evidence.append((node, own))
        self._observers.append(evidence)

    def run(self, progress: Progress) -> list[Membership | None]:
        """Run the attacks, and return each observer's result.

        A result is None if the observer recovered no change of the model, or nothing can be
        compared.
        """
        distinct = list(dict.fromkeys(item for evidence in self._observers for item in evidence))
        attacks = [self._score_by_gradients(distinct, progress)]
        if layer := find_input_layer(self._spec):
            attacks.insert(0, self._score_by_span(distinct, layer, progress))
        return [
            estimate_membership(list(self._label(evidence, attacks)))
            for evidence in self._observers
        ]

    def _score_by_span(
        self, evidence: Sequence[_Evidence], layer: str, progress: Progress
    ) -> Mapping[_Evidence, _Scores]:
        scores = {}
        for done, (node, changes) in enumerate(evidence):
            progress("looking for patients in the first layer", done, len(evidence))
            values, sets = [change.values for change in changes], self._sets[node]
            scores[node, changes] = score_by_span(self._spec, layer, values, self._public, sets)
        return scores

    def _score_by_gradients(
        self, evidence: Sequence[_Evidence], progress: Progress
    ) -> Mapping[_Evidence, _Scores]:
        """Score each record by summing its gradient's cosine similarity with the model changes.

        The changes are processed one base model at a time.
        """
        scores = {
            (node, changes): [torch.zeros(len(samples)).double() for samples in self._sets[node]]
            for node, changes in evidence
        }
        by_base: dict[bytes, list[tuple[_Evidence, Change]]] = defaultdict(list)
        for node, changes in evidence:
            for change in changes:
                if change.base is not None:
                    by_base[change.base].append(((node, changes), change))

        for done, (base, uses) in enumerate(by_base.items()):
            progress("looking for patients by their gradients", done, len(by_base))
            columns = list(dict.fromkeys(change for _, change in uses))
            sets = list(dict.fromkeys(part for (node, _), _ in uses for part in self._sets[node]))
            weights, values = from_bytes(self._spec, base), [change.values for change in columns]
            cosines = score_by_gradients(self._spec, weights, values, self._public, sets)
            by_set = dict(zip(sets, cosines, strict=True))
            for (node, changes), change in uses:
                for total, samples in zip(scores[node, changes], self._sets[node], strict=True):
                    total.add_(by_set[samples][:, columns.index(change)])
        return scores

    def _label(
        self, evidence: Sequence[_Evidence], attacks: Sequence[Mapping[_Evidence, _Scores]]
    ) -> Iterator[tuple[ScoredRecords, ScoredRecords]]:
        """Yield each hospital's training and non-training records, with their attack scores.

        Attacks that scored no training record are left out.
        """
        # An attack that scores nobody would report 0.5, as if it had tried and failed.
        working = [scores for scores in attacks if any(scores[item][0].any() for item in evidence)]
        for node, changes in evidence if working else ():
            members, others = (
                self._describe(samples, [scores[node, changes][side] for scores in working])
                for side, samples in enumerate(self._sets[node])
            )
            yield members, others

    def _describe(self, samples: Samples, scores: list[torch.Tensor]) -> ScoredRecords:
        # Equal records must tie, in whatever order their sums were rounded.
        rounded = torch.stack(scores).float().double().numpy()
        patients = samples.source_rows if samples.patients is None else samples.patients
        return ScoredRecords(rounded, stratify(self._cohort, samples).numpy(), np.asarray(patients))


def _sample(sets: Sequence[Samples]) -> list[Samples]:
    """Take the same share of each set at random, so that about `RECORDS_MAX` records remain."""
    share = RECORDS_MAX / max(1, sum(map(len, sets)))
    rng = stream(0, "membership")
    return [samples.take(np.flatnonzero(rng.random(len(samples)) < share)) for samples in sets]


def attack_traffic(tap: Wiretap, inputs: RunInputs) -> Membership | None:
    """Attack as an outsider who reads all messages: single updates, or sums where these hide them.

    The messages must have been recorded without transport encryption.
    """
    knowledge = Knowledge(inputs.coalition, frozenset())
    knowledge.read(content for _, content in read_frames(tap.frames, lambda *_: None))
    attack = MembershipAttack(inputs)
    attack.add_observer(knowledge)
    (membership,) = attack.run(lambda *_: None)
    return membership
