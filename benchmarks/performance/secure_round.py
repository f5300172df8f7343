"""What it costs to hide updates: plain, masked and encrypted rounds in turn, in one process.

    python -m benchmarks.performance.secure_round [--repeat 5] [--only masking]

Five clients train the model of ZKFL-PQ (784-128-64-4, 108,996 parameters; 264, 202, 144, 117 and 73
samples, three epochs, batches of 32). In a secure round every parameter is proven and hidden.
Verification, sums and openings are counted once for the round. Factors are of the means of
processor time, against plain rounds trained by the same loop.
"""

import argparse
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from itertools import combinations
from statistics import mean
from time import process_time
from typing import Any, Final

import numpy as np
import torch
from numpy.typing import NDArray

from tclearn.crypto import masking
from tclearn.crypto.digest import Digest, digest, sha256
from tclearn.crypto.homomorphic import bfv, proofs, threshold
from tclearn.crypto.homomorphic.parameters import (
    Packing,
    flooding_bits,
    flooding_exponent,
    packing_for,
)
from tclearn.crypto.norm_proof import (
    Context,
    Opening,
    Params,
    check_sum,
    commit,
    parameters,
    prove,
    verify,
)
from tclearn.fl.aggregation.mean import fedavg
from tclearn.fl.data import Samples
from tclearn.fl.data.zkfl_pq import zkfl_pq
from tclearn.fl.models.model import (
    ModelSpec,
    Weights,
    initial_weights,
    logits,
    parameter_count,
)
from tclearn.fl.quantize import Quantizer, Rounding, quantize
from tclearn.fl.training.kernel import train
from tclearn.fl.training.numerics import pin
from tclearn.fl.training.spec import TrainingSpec
from tclearn.fl.update import Delta, Update, apply, difference

MODEL: Final = ModelSpec("mlp", 784, 4, (128, 64), "he")
SIZES: Final = (264, 202, 144, 117, 73)
EPOCHS, BATCH, RATE = 3, 32, 0.01
BOUND: Final = 2**14
MEMBERS: Final = tuple(f"hospital-{number}" for number in range(1, len(SIZES) + 1))
PAIRS: Final = tuple(combinations(MEMBERS, 2))
NEEDED: Final = 4
"""Members that open a sum where not all are needed: a quorum of five."""

Ints = NDArray[np.int64]


@dataclass(frozen=True, slots=True)
class JointKey:
    """A key that no member has, with what all of them do with it."""

    packing: Packing
    """How updates are encrypted."""
    count: int
    """Integers of an update."""
    public: bfv.PublicKey
    """What they are encrypted to."""
    whole: Sequence[threshold.KeyShare]
    """Shares of which all are needed to open a sum."""
    dealt: Sequence[threshold.KeyShare]
    """Shares of which some suffice."""

    def encrypt(self, opening: Opening) -> bfv.Encryption:
        """Encrypt an update."""
        return bfv.encrypt(self.public, self.packing, opening.payload.reshape(-1))

    def statement(self, encryption: bfv.Encryption) -> proofs.Statement:
        """Return what the proofs about an encrypted update refer to."""
        return proofs.Statement(self.public, self.packing, encryption.ciphertexts, b"benchmark")

    def prove(self, encryption: bfv.Encryption, opening: Opening) -> tuple[bytes, bytes]:
        """Return the proofs of knowledge and of content."""
        statement = self.statement(encryption)
        knowledge = proofs.prove_knowledge(statement, encryption.randomness)
        return knowledge, proofs.prove_content(statement, encryption.randomness, opening)

    def read(self, ciphertext: bytes) -> Ints:
        """Read an encrypted update."""
        return bfv.read(ciphertext, self.packing, self.count)

    def part(
        self, total: Ints, share: threshold.KeyShare, numbers: Sequence[int], name: Digest
    ) -> Ints:
        """Return what the holder of a share adds to the opening of a sum."""
        exponent = flooding_exponent(self.packing, len(self.whole))
        seed = digest("tclearn/benchmark/v1", ["flood", name, share.number])
        return threshold.partial_decryption(total, share, numbers, exponent, name, seed)

    def opened(self, total: Ints, parts: Sequence[Ints]) -> Ints:
        """Return the sum behind an encrypted one, int64[count]."""
        return threshold.open_sum(total, parts, self.packing, self.count)


def joint_key(names: Sequence[str], needed: int, params: Params) -> JointKey:
    """Make the joint key of some members for the openings of commitments, with all shares."""
    epoch = sha256(b"epoch")
    count = masking.payload_count(params)
    packing = packing_for(BOUND, count, len(names), params.blocks)
    keys = [threshold.member_key(epoch, sha256(name.encode())) for name in names]
    publics, commitments = [key.public for key in keys], [key.commitment for key in keys]
    deals = [threshold.deal(key, len(names), needed, sha256(key.commitment)) for key in keys]
    dealt = [
        threshold.dealt_share(holder, needed, [deal[holder - 1] for deal in deals])
        for holder in range(1, len(names) + 1)
    ]
    return JointKey(
        packing=packing,
        count=count,
        public=threshold.joint_public_key(epoch, publics, commitments),
        whole=threshold.pair_members(threshold.whole_shares(keys), epoch),
        dealt=threshold.pair_members(dealt, epoch),
    )


class Round:
    """One round, with its processor time by stage."""

    def __init__(self, number: int) -> None:
        self.number = number
        self.rng = np.random.default_rng(number)
        self.spent: dict[str, float] = {}

    @contextmanager
    def stage(self, name: str) -> Iterator[None]:
        """Add processor time to a stage, in milliseconds, without that of stages inside it."""
        start = process_time()
        counted = sum(self.spent.values())
        yield
        inner = sum(self.spent.values()) - counted
        self.spent[name] = self.spent.get(name, 0) + 1e3 * (process_time() - start) - inner

    def seed(self, *words: str | int) -> Digest:
        """A secret of this round."""
        return digest("tclearn/benchmark/v1", [self.number, *words])


class Lab:
    """What stands before the first round: data, keys, parameters."""

    def __init__(self) -> None:
        data, start = zkfl_pq(), 0
        self.shares = []
        for size in SIZES:
            rows = slice(start, start + size)
            features = data.measurements[rows].astype(np.float32)
            self.shares.append(Samples(features, data.labels[rows].astype(np.int64)))
            start += size
        self.start = initial_weights(MODEL, 42)
        self.params = parameters(parameter_count(MODEL), BOUND)
        self.quantizer = Quantizer(parameter_count(MODEL), 1.0, BOUND, Rounding.UNBIASED)
        self.joint = joint_key(MEMBERS, NEEDED, self.params)

    def train(self, client: int) -> Update:
        """Train as anybody would, by autograd."""
        own = self.shares[client]
        values = {name: value.clone().requires_grad_() for name, value in self.start.items()}
        optimiser = torch.optim.SGD(values.values(), lr=RATE)
        features, labels = torch.tensor(own.features), torch.tensor(own.labels)
        for _ in range(EPOCHS):
            for batch in torch.split(torch.randperm(len(labels)), BATCH):
                optimiser.zero_grad()
                loss = torch.nn.functional.cross_entropy(
                    logits(values, features[batch]), labels[batch]
                )
                loss.backward()  # type: ignore[no-untyped-call]  # torch
                optimiser.step()
        trained: Weights = {name: value.detach() for name, value in values.items()}
        return Update(MEMBERS[client], Delta(difference(trained, self.start)), len(own))

    def plain(self, here: Round) -> None:
        """Train, average, apply."""
        updates = []
        for client in range(len(MEMBERS)):
            with here.stage("train"):
                updates.append(self.train(client))
        with here.stage("mean"):
            apply(MODEL, self.start, fedavg(updates))

    def plain_fast(self, here: Round) -> None:
        """Train with tclearn's own kernel, average and apply, as a run without proofs does."""
        updates = []
        for client, name in enumerate(MEMBERS):
            with here.stage("train"):
                own = self.shares[client]
                trained = train(MODEL, self.start, own, TrainingSpec(EPOCHS, BATCH, RATE), client)
                updates.append(Update(name, Delta(difference(trained, self.start)), len(own)))
        with here.stage("mean"):
            apply(MODEL, self.start, fedavg(updates))

    def secure(self, here: Round, hide: "Hide", reveal: "Reveal") -> None:
        """Train, prove and hide; verify once, open the sum, check it, apply its mean."""
        commitments, hidden = [], []
        for client, name in enumerate(MEMBERS):
            with here.stage("train"):
                update = self.train(client)
            with here.stage("quantise, commit"):
                values = quantize(self.quantizer, update.delta.to_tensor(), here.rng).values
                opening = commit(self.params, values, here.seed("commit", name))
            with here.stage("hide"):
                protected, payload, encrypt_mask = hide(here, name, opening)
            hidden.append(protected)
            context = Context(name, here.number, sha256(b"p"), sha256(b"b"), payload, 5, "unbiased")
            with here.stage("prove"):
                proof = prove(opening, context, here.seed("prove", name), encrypt_mask=encrypt_mask)
            with here.stage("verify"):
                verify(self.params, opening.commitment, proof, context)
            commitments.append(opening.commitment)
        with here.stage("open"):
            total = reveal(here, hidden)
        with here.stage("check the sum"):
            values = check_sum(self.params, commitments, total)
        with here.stage("mean"):
            delta = values / (self.quantizer.scale * len(MEMBERS))
            apply(MODEL, self.start, torch.from_numpy(delta.astype(np.float32)))

    def mask(self, here: Round, name: str, opening: Opening) -> tuple[Any, Digest, Any]:
        """Mask the payload and what answers a dispute; share the seeds."""
        own = here.seed("own", name)
        pairs = {
            next(member for member in pair if member != name): here.seed(*pair)
            for pair in PAIRS
            if name in pair
        }
        mask = masking.derive_mask(self.params, name, own, pairs)
        words = masking.apply_mask(opening.payload, mask.payload)
        dealing = masking.deal([own, *pairs.values()], len(MEMBERS), NEEDED, own)
        for partner, body in zip(pairs, dealing.bodies, strict=False):
            masking.encrypt_packet(pairs[partner], here.number, name, body)

        def encrypt_mask(response: Ints) -> bytes:
            return sha256(masking.word_bytes(masking.apply_mask(response, mask.response)))

        return words, sha256(masking.word_bytes(words)), encrypt_mask

    def unmask(self, here: Round, hidden: Sequence[Any]) -> Ints:
        """Take off what the members' own seeds added."""
        seeds = [here.seed("own", name) for name in MEMBERS]
        return masking.remove_mask(self.params, masking.add_words(hidden), seeds, {})

    def encrypt(self, here: Round, name: str, opening: Opening) -> tuple[Any, Digest, None]:
        """Encrypt the payload under the joint key, prove the ciphertexts, and verify them once."""
        encryption = self.joint.encrypt(opening)
        with here.stage("prove ciphertexts"):
            knowledge, content = self.joint.prove(encryption, opening)
        with here.stage("verify ciphertexts"):
            statement = self.joint.statement(encryption)
            proofs.check_knowledge(statement, knowledge)
            proofs.check_content(statement, self.params, opening.commitment, content)
        protected = bfv.write(encryption.ciphertexts)
        return protected, sha256(protected), None

    def decrypt(
        self, shares: Sequence[threshold.KeyShare], here: Round, hidden: Sequence[Any]
    ) -> Ints:
        """Hash, read and add up the ciphertexts, and open the sum together."""
        name = sha256(b"".join(map(sha256, hidden)))
        total = bfv.add_ciphertexts([self.joint.read(each) for each in hidden])
        numbers = [share.number for share in shares]
        parts = [self.joint.part(total, share, numbers, name) for share in shares]
        opened = self.joint.opened(total, parts)
        return opened.reshape(self.params.blocks, self.params.payload, -1)


Hide = Callable[[Round, str, Opening], tuple[Any, Digest, Any]]
Reveal = Callable[[Round, Sequence[Any]], Ints]


def kinds(lab: Lab) -> Mapping[str, Callable[[Round], None]]:
    """The rounds to compare."""
    return {
        "plain": lab.plain,
        "plain, by tclearn's kernel": lab.plain_fast,
        "masking": lambda here: lab.secure(here, lab.mask, lab.unmask),
        "he-threshold, 5 of 5": lambda here: lab.secure(
            here, lab.encrypt, partial(lab.decrypt, lab.joint.whole)
        ),
        "he-threshold, 4 of 5": lambda here: lab.secure(
            here, lab.encrypt, partial(lab.decrypt, lab.joint.dealt[1:])
        ),
    }


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--repeat", type=int, default=5)
    parser.add_argument("--only", default="", help="rounds whose name begins so, beside plain ones")
    chosen = parser.parse_args()
    repeat = chosen.repeat
    pin()
    lab = Lab()
    played = {k: play for k, play in kinds(lab).items() if k.startswith(("plain", chosen.only))}
    rounds_by_kind: dict[str, list[Round]] = {}
    for number in range(repeat + 1):
        for name, play in played.items():
            here = Round(number)
            play(here)
            if number:  # the first of each loads libraries and tables
                rounds_by_kind.setdefault(name, []).append(here)
    means = {
        name: {stage: mean(each.spent[stage] for each in rounds) for stage in rounds[0].spent}
        for name, rounds in rounds_by_kind.items()
    }
    plain = sum(means["plain"].values())
    for name, stages in means.items():
        total = sum(stages.values())
        print(f"{name}: {total:.0f} ms, {total / plain:.1f} x plain")
        print("    " + ", ".join(f"{stage} {spent:.0f}" for stage, spent in stages.items()))
    bits = flooding_bits(lab.joint.packing, lab.joint.count, len(MEMBERS))
    print(f"flooding of one opening under a joint key of five: {bits:.1f} bits")


if __name__ == "__main__":
    main()
