"""Builds evidence of every kind from what hospitals have truly signed, and recombines its fields.

The accuser knows every seed and share of the recorded runs, and no signing key.
"""

from collections import defaultdict
from dataclasses import fields, is_dataclass, replace
from itertools import combinations, product

import numpy as np

from tclearn.crypto.masking import add_words, deal, shares_in, word_bytes
from tclearn.ledger.evidence import files
from tclearn.ledger.format.body import candidate_digest
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.format.epoch import EpochCandidate
from tclearn.simulation.coalition.learning.training import prover
from tclearn.simulation.coalition.wire.signer import Signer
from tclearn.simulation.runs.stored.walk import walk


class Corpus:
    """All that was signed in some runs of one scenario."""

    def __init__(self):
        self._statements = defaultdict(dict)
        """By node and slot, each signed statement with its restart nonce."""
        self._updates = defaultdict(dict)
        """By node and slot, the fields of each signed update with its restart nonce."""
        self._answers = set()
        self._masked = {}
        """By the digest of its pledge: a masked update, its threshold and its keys."""
        self._proofs = {}
        self._blocks = {}
        self.views = {}
        """By launch and number of changes of members: the genesis, and the last such chain."""

    def listen(self, patch):
        """Record what is signed and masked from now on."""

        def after(owner, name, note):
            function = getattr(owner, name)

            def noted(*arguments):
                result = function(*arguments)
                note(result, *arguments)
                return result

            patch.setattr(owner, name, noted)

        after(Signer, "sign", self._note_statement)
        after(Signer, "sign_update", self._note_update)
        after(Signer, "sign_answer", lambda signed, *given: self._answers.add((given[-1], signed)))
        after(prover, "mask_update", self._note_masked)

    def _note_statement(self, signed, signer, statement):
        self._statements[signed.node, statement.slot][signed] = signer._nonce_of(statement.slot)

    def _note_update(self, signature, signer, slot, parent, base, entry):
        signed = slot, parent, base, entry, signature
        self._updates[entry.author, slot][signed] = signer._nonce_of(slot)

    def _note_masked(self, masked, rule, threshold, integers, sample_count, place, keys, *_):
        self._masked[masked.entry.update] = masked, threshold, keys
        self._proofs[masked.entry.proof] = masked.proof

    def read(self, run):
        """Add the blocks of every replica of a run."""
        for replica in sorted((run / "ledger").iterdir()):
            genesis, *steps = walk(replica)
            self._chain_id = genesis.core_hash
            for step in steps:
                state = step.after
                self._blocks[step.core_hash, state.launch_id, step.block.seal.nonce] = step.block
            for state in (step.after for step in (genesis, *steps)):
                self.views[state.launch_id, len(state.memberships)] = genesis.block, state

    def list_evidence(self):
        """By kind, every instance whose fields are all true."""
        by_kind = defaultdict(list)
        for evidence in (*self._of_statements(), *self._of_updates(), *self._of_blocks()):
            by_kind[files.misconduct_of(evidence)].append(evidence)
        return by_kind

    def _of_statements(self):
        for nonces in self._statements.values():
            for first, second in combinations(nonces, 2):
                yield files.Equivocation(self._chain_id, first, second, nonces[first])

    def _of_updates(self):
        chain_id = self._chain_id
        for nonces in self._updates.values():
            updates = []
            for signed, nonce in nonces.items():
                updates.append(files.SignedUpdate(chain_id, *signed, restart_nonce=nonce))
                yield files.FalseRowCount(chain_id, *signed, restart_nonce=nonce)
                if (proof := self._proofs.get(updates[-1].entry.proof)) is not None:
                    yield files.FalseProof(chain_id, *signed, proof, restart_nonce=nonce)
            yield from (files.TwoUpdates(*pair) for pair in product(updates, repeat=2))

    def _of_blocks(self):
        blocks = self._blocks.values()
        bodies = [block.core.body for block in blocks]
        epochs = {candidate_digest(b): b for b in bodies if isinstance(b, EpochCandidate)}
        for (value, *_), block in self._blocks.items():
            rivals = (other for other in blocks if other.core.slot == block.core.slot)
            yield from (files.ForkEvidence(block, rival) for rival in rivals)
            yield from (files.FalseVerdict(block, seal.node) for seal in block.seal.verdicts)
            if isinstance(block.core.body, CollectionCandidate):
                yield from self._of_collection(value, block, epochs[block.core.body.epoch])

    def _of_collection(self, value, block, epoch):
        secrets = {entry.author: self._masked[entry.update] for entry in block.core.body.updates}
        parts = {author: masked for author, (masked, *_) in secrets.items()}
        pledges = tuple((author, part.pledge) for author, part in parts.items())
        payloads = tuple((author, part.payload) for author, part in parts.items())
        total = add_words(np.frombuffer(payload, "<u4") for _, payload in payloads)
        yield files.FalseSum(block, epoch, pledges, payloads, word_bytes(total))
        for author, (part, threshold, keys) in secrets.items():
            yield from _list_shares(block, epoch, author, part, threshold, keys)
            for answer, signature in sorted(self._answers, key=lambda pair: pair[1]):
                if (answer.collection, answer.node) == (value, author):
                    yield from _list_claims((block, epoch, answer, signature), parts, keys)


def _list_shares(block, epoch, author, part, threshold, keys):
    """An author's true shares: enough to rebuild a seed, and one fewer."""
    slot = block.core.slot
    seeds = [keys.own_seed(slot), *(seed for _, seed in sorted(keys.pair_seeds(slot).items()))]
    dealt = deal(seeds, len(epoch.members), threshold, keys.dealing_seed(slot))
    for number, count in product((0, 1), (threshold - 1, threshold)):
        held = zip(epoch.members, dealt.bodies, strict=True)
        shares = tuple((holder, shares_in(body)[number]) for holder, body in held)
        yield files.FalseShares(block, epoch, author, part.pledge, number, shares[:count])


def _list_claims(answered, parts, keys):
    """An author's true opening, and the true seed of each of its pairs."""
    slot, author = answered[0].core.slot, keys.node
    part = parts[author]
    vectors = part.pledge, part.proof, part.payload, part.response
    yield files.FalseOpening(*answered, *vectors, keys.own_seed(slot))
    for partner in keys.pair_seeds(slot):
        opening = keys.opening(partner, slot)
        seed = opening.seed, b"".join(opening.path)
        for one, other in ((author, partner), (partner, author)):
            if one in parts:
                yield files.FalseClaim(*answered, one, other, parts[one].proof, *seed)


def cross(rng, one, other, name=None):
    """A value with one field, at any depth, from another."""
    name = name or rng.choice([field.name for field in fields(one) if field.init])
    ours, theirs = getattr(one, name), getattr(other, name)
    if is_dataclass(ours) and type(ours) is type(theirs) and rng.random() < 0.7:
        theirs = cross(rng, ours, theirs)
    return replace(one, **{name: theirs})


def recombine(rng, pool, count):
    """Yield some instances of one kind, and `count` crossings in each of its fields."""
    yield from rng.sample(pool, min(len(pool), 10 * count))
    for field in count * fields(pool[0]):
        evidence = cross(rng, rng.choice(pool), rng.choice(pool), field.name)
        if rng.random() < 0.3:
            evidence = cross(rng, evidence, rng.choice(pool))
        if isinstance(evidence, files.UnmaskingEvidence) and rng.random() < 0.5:
            # An accuser can make the collection name the keys that it presents.
            block = evidence.collection
            body = replace(block.core.body, epoch=candidate_digest(evidence.epoch))
            block = replace(block, core=replace(block.core, body=body))
            evidence = replace(evidence, collection=block)
        yield evidence


def without_strangers(evidence, state):
    """Evidence without the votes of hospitals that a verifier has not heard of."""
    if not isinstance(evidence, files.UnmaskingEvidence):
        return evidence
    block = evidence.collection
    votes = tuple(vote for vote in block.seal.votes if vote.node in state.members.nodes)
    return replace(evidence, collection=replace(block, seal=replace(block.seal, votes=votes)))
