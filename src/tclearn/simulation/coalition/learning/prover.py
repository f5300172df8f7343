"""Turns one hospital's trained update into a ledger entry, with its proof and its masks."""

from dataclasses import replace
from functools import partial

from tclearn.config.errors import SimulationError
from tclearn.crypto.norm_proof import Opening, Params, commit, encode_payload
from tclearn.crypto.norm_proof.commitment import commit_payload
from tclearn.crypto.norm_proof.residues import Ints
from tclearn.fl.update import Update, update_digest
from tclearn.ledger.format.candidate import UpdateEntry
from tclearn.ledger.secure_aggregation.keys import EpochKeys
from tclearn.ledger.secure_aggregation.masking import MaskedContribution, UpdateContext, mask_update

from ..wire.joint_key import SumKeys, encrypt_opening
from .local_data import LocalData
from .norms import ProvenUpdate, proof_randomness, prove_update
from .plan import RoundRules
from .trainer import TrainedUpdate

_WIDENING = 12
"""The factor on the randomness of the fault `long-randomness`: enough to spoil a sum of five."""


class Prover:
    """Commits to the updates of one instance under the rules of one round.

    The randomness of a proof derives from the run's secret, so that a replay gives the same file.
    The operator of a simulation can therefore recompute it.
    """

    def __init__(self, data: LocalData, rules: RoundRules, *, widens: bool = False) -> None:
        """A cheat that `widens` draws the randomness of its commitments too wide."""
        self._data = data
        self._rules = rules
        self._commit = commit_widely if widens else commit

    def make_entry(self, update: Update) -> UpdateEntry:
        """Return the ledger's entry for an update without a norm proof."""
        entry = UpdateEntry(self._data.node, update_digest(update), update.sample_count)
        return self._data.add_commitment(entry)

    def can_prove(self, update: TrainedUpdate) -> bool:
        """Whether an update passes the direction rule; a forger claims that it does."""
        norm = self._rules.norm
        if norm is None or update.integers is None or update.origin.forged:
            return True
        return norm.follows(update.integers, self._rules.direction)

    def prove(
        self, update: TrainedUpdate, place: UpdateContext, keys: SumKeys | None
    ) -> ProvenUpdate | None:
        """Prove the norm of an update; None without proofs.

        With `keys`, the opening is encrypted; otherwise the leader sees it.
        """
        data, norm, integers = self._data, self._rules.norm, update.integers
        if norm is None or integers is None:
            return None
        secrets = proof_randomness(data.plan.secret, (data.instance, place.slot))
        encode = encode_payload if keys is None else partial(encrypt_opening, norm.rule, keys)
        proof = prove_update(
            norm.rule,
            integers,
            data.node,
            update.sample_count,
            place,
            secrets,
            encode,
            self._commit,
        )
        return replace(proof, entry=data.add_commitment(proof.entry))

    def mask(
        self, update: TrainedUpdate, place: UpdateContext, keys: EpochKeys, threshold: int
    ) -> MaskedContribution:
        """Mask an update, and prove its norm.

        `threshold` hospitals together can rebuild the seeds of an author that falls silent.
        """
        data, norm, integers = self._data, self._rules.norm, update.integers
        if norm is None or integers is None:
            raise SimulationError("expected hidden updates to be proven")
        secrets = proof_randomness(data.plan.secret, (data.instance, place.slot))
        place = replace(place, direction=self._rules.direction)
        masked = mask_update(
            norm.rule, threshold, integers, update.sample_count, place, keys, secrets, self._commit
        )
        return replace(masked, entry=data.add_commitment(masked.entry))


def commit_widely(params: Params, values: Ints, randomness: bytes) -> Opening:
    """Commit as `commit` does, with the randomness of the fault `long-randomness`."""
    payload = commit(params, values, randomness).payload
    payload[:, params.width :] *= _WIDENING
    return commit_payload(params, payload)
