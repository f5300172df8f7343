"""Carries out the two cheats that a joint key cannot stop, with the keys and data of a run.

Both take one extra round that is not recorded. The last hospital leads it and cheats. It commits to
an honest update, so signatures and norm proofs would be valid and are skipped. The key holders
read, add and decrypt the ciphertexts with the code of every other round.
"""

from collections.abc import Sequence

import numpy as np

from tclearn.config.rng import stream
from tclearn.crypto.digest import sha256
from tclearn.crypto.homomorphic import bfv, threshold
from tclearn.crypto.homomorphic.key_recovery import malform_ciphertext, recover_key
from tclearn.crypto.homomorphic.negacyclic import Ints
from tclearn.crypto.norm_proof import Opening, commit, encode_payload
from tclearn.fl.models.model import flatten, from_bytes
from tclearn.fl.training.learning import learn
from tclearn.fl.update import subtract_base
from tclearn.ledger.errors import Violation
from tclearn.ledger.format.norm import check_total, derive_proof_params

from ...coalition.aggregation.decryption import add_ciphertexts, compute_decryption_share
from ...coalition.bootstrap import Coalition
from ...coalition.learning.norms import Norm
from ...coalition.wire.joint_key import encrypt_opening, packing_of, read_encrypted
from ...coalition.wire.sum_messages import SumRequest, SumTerm
from ..summary_parts.cheats import Cheats


def try_cheats(coalition: Coalition, norm: Norm) -> Cheats:
    """Let one member cheat in both ways, and report what it achieves."""
    extra = _Round(coalition, norm)
    return Cheats(
        honest_updates=len(coalition.nodes) - 1,
        decrypted_updates=extra.decrypted_updates(
            malform_ciphertext(extra.own, len(coalition.nodes))
        ),
        round_lost=not extra.has_valid_sum(extra.negated),
    )


class _Round:
    """One round from the first model, up to the point where the last hospital submits."""

    def __init__(self, coalition: Coalition, norm: Norm) -> None:
        self._coalition, self._rule = coalition, norm.rule
        self._openings = _commit_updates(coalition, norm)
        *self._honest, own = (self._encrypt(each.payload) for each in self._openings)
        self.own = own
        """The encryption of the update that the cheater committed to."""
        self.negated = self._encrypt(-self._openings[-1].payload)
        """The encryption of another one."""

    def decrypted_updates(self, submitted: Ints) -> int:
        """How many honest updates the cheater decrypts exactly after submitting ciphertexts."""
        key = recover_key(*self._collect_shares(submitted), len(self._coalition.nodes))
        name, count = self._coalition.chain_id, 0
        for single, opening in zip(self._honest, self._openings[:-1], strict=True):
            part = threshold.partial_decryption(single, key, [key.number], 0, name, bytes(32))
            count += np.array_equal(self._decrypt(single, [part]), opening.payload)
        return count

    def has_valid_sum(self, submitted: Ints) -> bool:
        """Whether the decrypted sum matches the commitments; without that there is no model."""
        total = encode_payload(self._decrypt(*self._collect_shares(submitted)))
        try:
            check_total(self._rule, [each.commitment for each in self._openings], total)
        except Violation:
            return False
        return True

    def _collect_shares(self, submitted: Ints) -> tuple[Ints, list[Ints]]:
        """The encrypted sum, and the decryption shares that the key holders send to the leader."""
        nodes, keys = self._coalition.nodes, self._coalition.sum_keys
        terms = tuple(
            SumTerm(node, sha256(opening.commitment), bfv.write(each), b"")
            for node, opening, each in zip(
                nodes, self._openings, [*self._honest, submitted], strict=True
            )
        )
        holders = nodes[-keys[nodes[-1]].needed :]
        request = SumRequest(
            slot=0, author=nodes[-1], attempt=0, responders=holders, terms=terms, signature=b""
        )
        summed = add_ciphertexts(self._rule, terms)
        shares = (
            compute_decryption_share(self._rule, request, summed, keys[each]) for each in holders
        )
        return summed.total, [bfv.read_residues(each, summed.total[:, 0].shape) for each in shares]

    def _encrypt(self, payload: Ints) -> Ints:
        node = self._coalition.nodes[-1]  # all hospitals encrypt under the same key
        sent = encrypt_opening(self._rule, self._coalition.sum_keys[node], payload)
        return read_encrypted(self._rule, node, sent)

    def _decrypt(self, ciphertexts: Ints, shares: Sequence[Ints]) -> Ints:
        like = self._openings[0].payload
        values = threshold.open_sum(ciphertexts, shares, packing_of(self._rule), like.size)
        return values.reshape(like.shape)


def _commit_updates(coalition: Coalition, norm: Norm) -> list[Opening]:
    """Train at every hospital, and commit to the updates."""
    plan, sets = coalition.plan, [each.train for each in coalition.cohort.shares]
    base = flatten(from_bytes(plan.model, coalition.first_model.file)).expand(len(sets), -1)
    keys, rng = np.arange(len(sets), dtype=np.uint64), stream(plan.seed, "cheats")
    trained = learn(plan.model, base, sets, keys, plan.training)
    deltas = subtract_base(plan.model, trained, base[0])
    return [
        commit(derive_proof_params(norm.rule), norm.integers(each, rng, clip=True), rng.bytes(32))
        for each in deltas
    ]
