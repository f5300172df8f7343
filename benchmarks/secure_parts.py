"""What the parts of a round with hidden updates take, each beside its limit.

    python -m benchmarks.secure_parts [--length 10000 108996 1000000] [--only masking]

Milliseconds of processor time in one thread, the least of some calls, and megabytes of a process
that plays all members one after the other. The limits are those of two virtual cores of an AMD
EPYC with nothing else to do.
"""

import argparse
import os
import resource
import subprocess
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from time import process_time
from typing import Any, Final

import numpy as np

from benchmarks.norm_proof import THREAD_VARIABLES
from tclearn.crypto import masking
from tclearn.crypto.channel import (
    Link,
    Sender,
    SessionKeys,
    Suite,
    hpke_decrypt,
    hpke_encrypt,
    kem_key,
)
from tclearn.crypto.digest import Digest, digest, sha256
from tclearn.crypto.homomorphic import bfv, threshold
from tclearn.crypto.keys.identity import NodeId
from tclearn.crypto.norm_proof import (
    Context,
    Opening,
    Params,
    check_sum,
    commit,
    parameters,
    prove,
    wire,
)
from tclearn.crypto.norm_proof.residues import Ints
from tclearn.ledger.secure_aggregation.key_exchange import KeyExchange

LENGTHS: Final = (10_000, 108_996, 1_000_000)
"""Parameters of a model."""
BOUND: Final = 2**14
SLOT: Final = 1
FEW, MANY = 5, 20
"""Members of a small coalition and of a large one."""

Row = tuple[str, float, float]
"""What was measured, what was found, and the limit."""


@dataclass(frozen=True, slots=True)
class Coalition:
    """Members who hide their updates, with all their secrets."""

    names: tuple[str, ...]
    """Sorted."""

    @property
    def threshold(self) -> int:
        """How many open what a silent member hides: a quorum against the most liars."""
        count = len(self.names)
        return (count + (count - 1) // 3) // 2 + 1

    def own(self, name: str) -> bytes:
        """A member's own seed."""
        return digest("tclearn/benchmark/v1", ["own", name])

    def pair(self, *pair: str) -> bytes:
        """The seed of two members."""
        return digest("tclearn/benchmark/v1", ["pair", *sorted(pair)])

    def pairs(self, name: str) -> Mapping[str, bytes]:
        """By partner, the seeds that a member shares."""
        return {each: self.pair(name, each) for each in self.names if each != name}

    def hide(self, params: Params, name: str, payload: Ints) -> "Hidden":
        """Hide what a member hands in."""
        return hidden(params, name, self.own(name), self.pairs(name), self.threshold, payload)


def coalition(count: int) -> Coalition:
    """Return a coalition of so many."""
    return Coalition(tuple(f"hospital-{number:02}" for number in range(count)))


@dataclass(frozen=True, slots=True)
class JointKey:
    """A key that no member has, with what all of them do with it."""

    packing: bfv.Packing
    """How updates are encrypted."""
    count: int
    """Integers of an update."""
    public: Any
    """What they are encrypted to, as SEAL has it."""
    whole: Sequence[threshold.KeyShare]
    """Shares of which all are needed to open a sum."""
    dealt: Sequence[threshold.KeyShare]
    """Shares of which some suffice."""

    def encrypt(self, payload: Ints) -> bytes:
        """Encrypt an update, as it is sent."""
        return bfv.write(bfv.encrypt(self.public, self.packing, payload.reshape(-1)))

    def read(self, ciphertext: bytes) -> Ints:
        """Read an encrypted update."""
        return bfv.read(ciphertext, self.packing, self.count)

    def part(
        self, total: Ints, share: threshold.KeyShare, numbers: Sequence[int], name: Digest
    ) -> Ints:
        """Return what the holder of a share adds to the opening of a sum."""
        exponent = threshold.flooding_exponent(self.packing, len(self.whole))
        seed = digest("tclearn/benchmark/v1", ["flood", name, share.number])
        return threshold.partial_decryption(total, share, numbers, exponent, name, seed)

    def opened(self, total: Ints, parts: Sequence[Ints]) -> Ints:
        """Return the sum behind an encrypted one, int64[count]."""
        return threshold.open_sum(total, parts, self.packing, self.count)


def joint_key(names: Sequence[str], needed: int, count: int) -> JointKey:
    """Make the joint key of some members for updates of so many integers, with all shares."""
    epoch = sha256(b"epoch")
    packing = threshold.packing_for(BOUND, count, len(names))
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
        public=threshold.joint_public_key(epoch, publics, commitments, packing),
        whole=threshold.pair_members(threshold.whole_shares(keys), epoch),
        dealt=threshold.pair_members(dealt, epoch),
    )


def committed(params: Params, seed: bytes) -> Opening:
    """Commit to a vector of almost the largest norm."""
    values = np.random.default_rng(list(seed)).normal(size=params.length)
    values *= 0.999 * BOUND / np.linalg.norm(values)
    return commit(params, np.trunc(values).astype(np.int64), seed)


@dataclass(frozen=True, slots=True)
class Hidden:
    """A payload under masks."""

    words: masking.Words
    """The masked payload."""
    digest: Digest
    """Its SHA-256."""
    mask: masking.Mask
    """What hides it, and the response of its proof."""


def hidden(
    params: Params, name: str, own: bytes, pairs: Mapping[str, bytes], needed: int, payload: Ints
) -> Hidden:
    """Mask and hash a payload, and deal out the seeds of its masks, ``needed`` to open each."""
    mask = masking.derive_mask(params, name, own, pairs)
    words = masking.apply_mask(payload, mask.payload)
    masked = Hidden(words, sha256(masking.word_bytes(words)), mask)
    dealing = masking.deal([own, *pairs.values()], 1 + len(pairs), needed, own)
    for partner, body in zip(pairs, dealing.bodies, strict=False):
        masking.encrypt_packet(pairs[partner], SLOT, name, body)
    return masked


def least(work: Callable[[], object], repeat: int) -> float:
    """Return the least processor time of some calls, in milliseconds."""
    durations = []
    for _ in range(repeat):
        start = process_time()
        work()
        durations.append(process_time() - start)
    return 1e3 * min(durations)


def hiding(length: int, repeat: int) -> Iterator[Row]:
    """What masks cost a member beside its proof."""
    params = parameters(length, BOUND)
    payload = committed(params, bytes(32)).payload
    for count, limits in ((FEW, (1.5, 4.5, 32.0)), (MANY, (4.0, 11.0, 75.0))):
        here = coalition(count)
        work = partial(here.hide, params, here.names[0], payload)
        yield (
            f"mask, hash, packets; n = {count}",
            least(work, repeat),
            limits[LENGTHS.index(length)],
        )


def opening(length: int, repeat: int) -> Iterator[Row]:
    """What it takes to open a sum that lacks one member, while one of its authors is silent."""
    limits = {108_996: 18.0, 1_000_000: 140.0}
    if length not in limits:
        return
    params, here = parameters(length, BOUND), coalition(MANY)
    silent, *others, gone = here.names
    commitments, total = [], np.zeros(masking.payload_count(params), np.uint32)
    for name in (silent, *others):
        own_opening = committed(params, here.own(name))
        commitments.append(own_opening.commitment)
        total = masking.add_words((total, here.hide(params, name, own_opening.payload).words))
    secrets = (here.own(silent), here.pair(silent, gone))
    bodies = masking.deal(secrets, MANY, here.threshold, bytes(32)).bodies
    shares = [masking.shares_in(body) for body in bodies[: here.threshold]]

    def opened() -> None:
        own, pair = (
            masking.reconstruct_secret(dict(enumerate(each))) for each in zip(*shares, strict=True)
        )
        absent = {(name, gone): here.pair(name, gone) for name in others} | {(silent, gone): pair}
        own_seeds = [own, *map(here.own, others)]
        check_sum(params, commitments, masking.remove_mask(params, total, own_seeds, absent))

    yield (
        f"open and check a sum; n = {MANY}, one gone, one silent",
        least(opened, repeat),
        limits[length],
    )


def disputing(length: int, repeat: int) -> Iterator[Row]:
    """What one hospital does where a sum does not open: its own claims, and its judgement."""
    if length != 108_996:
        return
    params, here = parameters(length, BOUND), coalition(FEW)
    proofs, vectors = {}, {}
    for name in here.names:
        proofs[name], vectors[name] = proven(here, params, name)
    total = masking.add_words(each.payload for each in vectors.values())
    shown: dict[str, masking.RevealedValues] = {}

    def dispute() -> masking.Blame:
        functions = {
            name: masking.functional(params, sha256(proof), proof) for name, proof in proofs.items()
        }
        for name in here.names if not shown else here.names[:1]:
            shown[name] = masking.RevealedValues(
                functions[name],
                wire.decode_proof(params, proofs[name]).z[: params.payload],
                vectors[name],
                here.own(name),
                masking.compute_claims(name, here.pairs(name), functions),
            )
        return masking.blame(shown, total, {})

    assert dispute() == masking.Blame((), (), (), adder=False)
    yield f"a dispute; n = {FEW}", least(dispute, repeat), 200.0


def proven(here: Coalition, params: Params, name: str) -> tuple[bytes, masking.Mask]:
    """Return a member's proof, and its masked vectors."""
    own_opening = committed(params, here.own(name))
    masked = here.hide(params, name, own_opening.payload)
    responses: list[masking.Words] = []

    def hide_response(response: Ints) -> bytes:
        responses.append(masking.apply_mask(response, masked.mask.response))
        return sha256(masking.word_bytes(responses[-1]))

    context = Context(name, SLOT, bytes(32), bytes(32), masked.digest, FEW, "truncate")
    proof = prove(own_opening, context, here.own(name), encrypt_mask=hide_response)
    return proof, masking.Mask(masked.words, responses[-1])


def encrypting(length: int, repeat: int) -> Iterator[Row]:
    """What members do where a joint key hides their updates."""
    params, here, place = parameters(length, BOUND), coalition(FEW), LENGTHS.index(length)
    key = joint_key(here.names, here.threshold, masking.payload_count(params))
    payload, name = committed(params, bytes(32)).payload, sha256(b"sum")
    encrypt = least(partial(key.encrypt, payload), repeat)
    yield f"encrypt, write; n = {FEW}", encrypt, (7.0, 45.0, 360.0)[place]
    total = key.read(key.encrypt(payload))
    for _ in here.names[1:]:
        total = bfv.add_ciphertexts([total, key.read(key.encrypt(payload))])
    everybody = range(1, FEW + 1)
    some = everybody[: here.threshold]
    limits = (3.0, 21.0, 190.0)
    for share, numbers, times in ((key.whole[0], everybody, 1), (key.dealt[0], some, 2)):
        part = least(partial(key.part, total, share, numbers, name), repeat)
        yield f"part of an opening; {len(numbers)} of {FEW}", part, times * limits[place]
    parts = [key.part(total, share, everybody, name) for share in key.whole]
    assert np.array_equal(key.opened(total, parts), FEW * payload.reshape(-1))
    combine = least(partial(key.opened, total, parts), repeat)
    yield f"put the parts together; n = {FEW}", combine, (1.0, 7.0, 55.0)[place]


def speaking(repeat: int) -> Iterator[Row]:
    """What sessions cost beside their signatures."""

    def handshake() -> bytes:
        key = kem_key(Suite.HYBRID, bytes(32))
        return hpke_decrypt(key, [], hpke_encrypt(key.public_key, [], bytes(32)))

    link = Link(sha256(b"chain"), 1, NodeId("hospital-1"), NodeId("hospital-2"))
    keys = SessionKeys(link, bytes(32), bytes(32))
    sender = Sender(keys, link.low)
    yield "a handshake without signatures", least(handshake, 20 * repeat), 0.5
    record = partial(sender.encrypt, "block", bytes(4096))
    yield "a record of 4 kB", least(record, 20 * repeat), 0.02
    yield f"keys of an epoch, all members; n = {MANY}", least(making_keys, repeat), 100.0


def making_keys() -> None:
    """Let members make the keys of an epoch, all of them one after the other."""
    nodes = tuple(map(NodeId, coalition(MANY).names))
    place = (sha256(b"chain"), SLOT, 2 * 10 + MANY, nodes)
    sides = {node: KeyExchange(node, *place, sha256(node.encode())) for node in nodes}
    for _ in range(3):
        cards = [side.card() for side in sides.values()]
        for node, side in sides.items():
            for card in cards:
                if card.node != node:
                    side.take(card)
    sides[nodes[0]].candidate(1, nodes)


PARTS: Final[Mapping[str, Sequence[Callable[[int, int], Iterator[Row]]]]] = {
    "masking": (hiding, opening, disputing),
    "he-threshold": (encrypting,),
}
"""What is measured of each way to hide updates, in a process for each length."""

MEGABYTES_MAX: Final = {"masking": 500.0, "he-threshold": 650.0}
"""Peak memory with a million parameters."""


def measured(aggregation: str, length: int, repeat: int) -> Iterator[Row]:
    """Yield the rows of one way to hide updates; of the first also those that need none."""
    if (aggregation, length) == ("masking", LENGTHS[0]):
        yield from speaking(repeat)
    for part in PARTS[aggregation]:
        yield from part(length, repeat)
    if length == LENGTHS[-1]:
        peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1000
        yield "peak memory, MB", peak, MEGABYTES_MAX[aggregation]


def main() -> None:
    """Print a table."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--length", type=int, nargs="+", choices=LENGTHS, default=LENGTHS)
    parser.add_argument("--only", choices=PARTS, help="one way to hide updates")
    parser.add_argument("--repeat", type=int, default=15)
    parser.add_argument("--child", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.child:
        (length,) = options.length
        for what, value, limit in measured(options.only, length, options.repeat):
            print(f"{options.only} | {length:,} | {what} | {value:.3g} | {limit:g}", flush=True)
        return
    print("aggregation | parameters | what | found | at most", flush=True)
    for aggregation in [options.only] if options.only else PARTS:
        for length in options.length:
            words = [f"--only={aggregation}", f"--length={length}", f"--repeat={options.repeat}"]
            variables = os.environ | dict.fromkeys(THREAD_VARIABLES, "1")
            command = [sys.executable, "-m", "benchmarks.secure_parts", "--child", *words]
            subprocess.run(command, env=variables, check=True)


if __name__ == "__main__":
    main()
