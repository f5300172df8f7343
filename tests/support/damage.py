"""Ways to damage one replica of a run. Each takes the folder of the replica."""

import shutil
from dataclasses import replace

from tclearn.crypto.merkle import MerkleTree, leaf_hash
from tclearn.ledger.format.block import Block, decode_block, encode_block
from tclearn.ledger.format.checkpoint import Note, cosign, format_note, parse_note
from tclearn.ledger.storage.segments import read_records, segment_path
from tclearn.simulation.coalition.keys import witness_key
from tests.corpus.attacks import write_segment

HEIGHT = 3
"""The height of the block that most of these functions damage."""
VICTIM = "hospital-3"
"""The hospital whose verdict is forged."""
FORGED_PPM = 123_000
"""The forged local validation score."""


def _rewrite(replica, height, change):
    """Change one block, and repair its checksum."""
    payloads = [record.payload for record in read_records(replica)]
    payloads[height] = encode_block(change(decode_block(payloads[height])[0]))
    write_segment(replica, payloads)


def forge_verdict(replica):
    def forge(verdict):
        scores = dict(verdict.scores) | {"local": FORGED_PPM}
        return replace(verdict, scores=tuple(sorted(scores.items())))

    def change(block):
        verdicts = [forge(each) if each.node == VICTIM else each for each in block.seal.verdicts]
        return Block(block.core, replace(block.seal, verdicts=tuple(verdicts)))

    _rewrite(replica, HEIGHT, change)


def drop_verdict(replica):
    """Remove one verdict. All signatures still verify, so only a checkpoint shows the loss."""

    def change(block):
        verdicts = tuple(each for each in block.seal.verdicts if each.node != VICTIM)
        assert len(verdicts) == len(block.seal.verdicts) - 1
        return Block(block.core, replace(block.seal, verdicts=verdicts))

    _rewrite(replica, HEIGHT, change)


def sign_alone(replica, seed):
    """Replace all checkpoints by one of the present log, which only its owner has signed."""
    tree = MerkleTree()
    for record in read_records(replica):
        tree.append(leaf_hash(record.payload))
    old = parse_note((replica / "checkpoint").read_bytes()).checkpoint
    head = replace(old, size=tree.size, root=tree.root())
    line = cosign(witness_key(seed, replica.name), head.origin, head, 9)
    shutil.rmtree(replica / "checkpoints", ignore_errors=True)
    (replica / "checkpoint").write_bytes(format_note(Note(head, (line,))))


def remove_checkpoints(replica):
    (replica / "checkpoint").unlink()
    shutil.rmtree(replica / "checkpoints")


def alter_core(replica):
    def change(block):
        return Block(replace(block.core, time_us=block.core.time_us + 1), block.seal)

    _rewrite(replica, HEIGHT, change)


def alter_genesis(replica):
    def change(block):
        body = replace(block.core.body, round_count=block.core.body.round_count + 1)
        return Block(replace(block.core, body=body), block.seal)

    _rewrite(replica, 0, change)


def _flip(replica, distance):
    offset = [record.offset for record in read_records(replica)][HEIGHT] + distance
    content = bytearray(segment_path(replica, 0).read_bytes())
    content[offset] ^= 1
    segment_path(replica, 0).write_bytes(content)


def flip_bit(replica):
    _flip(replica, 100)


def flip_header(replica):
    _flip(replica, 0)


def cut_off(replica):
    write_segment(replica, [record.payload for record in read_records(replica)][:HEIGHT])


def cut_off_with_checkpoints(replica):
    cut_off(replica)
    remove_checkpoints(replica)


def alter_checkpoint(replica):
    origin, size, root, rest = (replica / "checkpoint").read_bytes().split(b"\n", 3)
    root = (b"B" if root.startswith(b"A") else b"A") + root[1:]
    (replica / "checkpoint").write_bytes(b"\n".join((origin, size, root, rest)))


def remove(replica):
    shutil.rmtree(replica)


DAMAGES = (
    forge_verdict,
    drop_verdict,
    alter_core,
    alter_genesis,
    flip_bit,
    flip_header,
    cut_off,
    cut_off_with_checkpoints,
    alter_checkpoint,
    remove,
)


def damaged_copy(run, folder, damage, replica="hospital-1"):
    """Copy a run to `folder/run`, and damage one of its replicas."""
    copy = shutil.copytree(run, folder / "run")
    damage(copy / "ledger" / replica)
    return copy
