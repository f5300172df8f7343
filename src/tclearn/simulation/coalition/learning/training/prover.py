"""Turns one hospital's trained update into a ledger entry, with its proof and its masks."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial

from tclearn.config.errors import SimulationError
from tclearn.config.rng import Secret
from tclearn.crypto.digest import Digest, sha256
from tclearn.crypto.encoding import Value
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.norm_proof import Opening, Params, commit
from tclearn.crypto.norm_proof.commitment import commit_payload
from tclearn.crypto.norm_proof.residues import Ints
from tclearn.fl.kept_work import Form, remember
from tclearn.ledger.format.candidate import UpdateEntry
from tclearn.ledger.format.norm import NormRule
from tclearn.ledger.secure_aggregation.keys import EpochKeys
from tclearn.ledger.secure_aggregation.masking import MaskedContribution, UpdateContext, mask_update

from ...wire.joint_key import SumKeys, encrypt_opening
from ..norms import ProvenUpdate, proof_randomness, prove_update
from ..plan import RoundRules
from .local_data import LocalData
from .trainer import TrainedUpdate

_WIDENING = 12
"""The factor by which the `long-randomness` fault scales randomness; it spoils a sum of five."""


class OwnRandomness:
    """The randomness of one instance's proofs.

    It derives from the run's secret, so that a replay gives the same files. The operator of a
    simulation can therefore recompute it.
    """

    def __init__(self, secret: Secret, instance: str) -> None:
        self._secret = secret
        self._instance = instance

    def for_proof(self, slot: int) -> Sequence[bytes]:
        """The randomness of the commitment and of the proof in a slot."""
        return proof_randomness(self._secret, (self._instance, slot))


class Prover:
    """Commits to the updates of one instance under the rules of one round."""

    def __init__(
        self, data: LocalData, rules: RoundRules, randomness: OwnRandomness, *, widens: bool = False
    ) -> None:
        """Set up the prover; `widens` turns on an attacker's `long-randomness` fault."""
        self._data = data
        self._rules = rules
        self._randomness = randomness
        self._commit = commit_widely if widens else commit

    def can_prove(self, update: TrainedUpdate) -> bool:
        """Whether an update passes the direction rule; a forger claims that it does."""
        norm = self._rules.norm
        if norm is None or update.integers is None or update.origin.forged:
            return True
        return norm.follows(update.integers, self._rules.direction)

    def prepare_proof(
        self, update: TrainedUpdate, place: UpdateContext, keys: SumKeys | None
    ) -> Callable[[], ProvenUpdate]:
        """Return the computation that proves the norm of an update; any thread may run it.

        With `keys`, the opening is encrypted; otherwise the leader sees it.
        """
        rule, integers, secrets = self._inputs(update, place)
        encode = None if keys is None else partial(encrypt_opening, rule, keys, place.slot)
        author = self._data.node
        commitment = self._data.commit_to_records()

        def prove() -> ProvenUpdate:
            proven = remember(
                Form(_write_proven, partial(_read_proven, author, update.sample_count)),
                lambda: ["proof", *self._describe(update, place)],
                lambda: prove_update(
                    rule,
                    integers,
                    author,
                    update.sample_count,
                    place,
                    secrets,
                    encode,
                    self._commit,
                ),
            )
            return replace(proven, entry=replace(proven.entry, data=commitment))

        return prove

    def prepare_masking(
        self, update: TrainedUpdate, place: UpdateContext, keys: EpochKeys, threshold: int
    ) -> Callable[[], MaskedContribution]:
        """Return the computation that masks an update and proves its norm; any thread may run it.

        `threshold` hospitals together can rebuild the seeds of an author that falls silent.
        """
        rule, integers, secrets = self._inputs(update, place)
        place = replace(place, direction=self._rules.direction)
        commitment = self._data.commit_to_records()

        def mask() -> MaskedContribution:
            masked = remember(
                Form(
                    _write_masked, partial(_read_masked, keys.node, update.sample_count, place.slot)
                ),
                lambda: ["masking", keys.since, threshold, *self._describe(update, place)],
                lambda: mask_update(
                    rule,
                    threshold,
                    integers,
                    update.sample_count,
                    place,
                    keys,
                    secrets,
                    self._commit,
                ),
            )
            return replace(masked, entry=replace(masked.entry, data=commitment))

        return mask

    def _describe(self, update: TrainedUpdate, place: UpdateContext) -> list[Value]:
        """Return a proof's cache key: all inputs that can differ within a run.

        The randomness identifies the instance.
        """
        _, integers, secrets = self._inputs(update, place)
        position = [place.parent, place.base, place.direction or b""]
        is_honest = self._commit is commit
        return [*secrets, *position, sha256(integers.tobytes()), update.sample_count, is_honest]

    def _inputs(
        self, update: TrainedUpdate, place: UpdateContext
    ) -> tuple[NormRule, Ints, Sequence[bytes]]:
        """The rule, the integers and the randomness of a proof."""
        norm = self._rules.norm
        if norm is None or update.integers is None:
            raise SimulationError("expected a coalition that proves norms")
        return norm.rule, update.integers, self._randomness.for_proof(place.slot)


def _write_proven(proven: ProvenUpdate) -> list[bytes]:
    return [proven.entry.update, proven.proof, proven.payload]


def _read_proven(author: NodeId, sample_count: int, parts: Sequence[bytes]) -> ProvenUpdate:
    update, proof, payload = parts
    entry = UpdateEntry(author, Digest(update), sample_count, sha256(proof))
    return ProvenUpdate(entry, proof, payload)


def _write_masked(masked: MaskedContribution) -> list[bytes]:
    return [masked.entry.update, masked.proof, masked.payload, masked.pledge, masked.response]


def _read_masked(
    author: NodeId, sample_count: int, slot: int, parts: Sequence[bytes]
) -> MaskedContribution:
    proven, (pledge, response) = _read_proven(author, sample_count, parts[:3]), parts[3:]
    return MaskedContribution(slot, proven.entry, proven.proof, pledge, proven.payload, response)


def commit_widely(params: Params, values: Ints, randomness: bytes) -> Opening:
    """Commit as `commit` does, with the randomness of the `long-randomness` fault."""
    payload = commit(params, values, randomness).payload
    payload[:, params.width :] *= _WIDENING
    return commit_payload(params, payload)
