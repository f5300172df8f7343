"""Copy a run, and alter a vote, a model or a block in the copy, to see what an audit says.

The forger has no key. It repairs the checksum of the record, but cannot repair a signature.
"""

import argparse
import shutil
import struct
import zlib
from pathlib import Path

from tclearn.crypto.encoding import decode, encode

HEADER = struct.Struct("<4sII")  # a record begins with a marker, its length and its checksum


def read_blocks(segment):
    """Yield the blocks of a ledger file, each with an agreed `core` and a `seal` of signatures."""
    with segment.open("rb") as file:
        while header := file.read(HEADER.size):
            block = decode(file.read(HEADER.unpack(header)[1]))
            yield block | {"core": decode(block["core"])}


def write_blocks(segment, blocks):
    """Write a ledger file with correct checksums."""
    with segment.open("wb") as file:
        for block in blocks:
            payload = encode(block | {"core": encode(block["core"])})
            checksum = zlib.crc32(struct.pack("<I", len(payload)) + payload)
            file.write(HEADER.pack(b"TCL1", len(payload), checksum) + payload)


def proposes_model(block):
    """Whether a block puts a model to the vote."""
    return "global_score" in (block["core"]["body"].get("candidate") or {})


def find_file(run, model):
    """The file of a model, which is named by its SHA-256."""
    name = model["file"].hex()
    return run / "blobs" / "sha256" / name[:2] / name


def tamper(run, what):
    """Alter the first block with a model in the first hospital's ledger, or that model's file."""
    segment = min(run.glob("ledger/*/00000000.seg"))
    blocks = list(read_blocks(segment))
    block = next(filter(proposes_model, blocks), None)
    if block is None:
        raise SystemExit(f"{segment} has no block with a model, so nothing was altered")
    candidate = block["core"]["body"]["candidate"]

    if what == "vote":  # turn one hospital's verdict into its opposite
        verdicts = block["seal"]["verdicts"]
        verdict = verdicts[len(verdicts) // 2]
        verdict["accept"] = not verdict["accept"]
        verdict["reason"] = "ok" if verdict["accept"] else "global-score"
    elif what == "block":  # claim another score, in millionths
        candidate["global_score"] = 999_999
    else:  # put the initial model in the place of the trained one
        file = find_file(run, candidate["model"])
        file.chmod(0o644)
        file.write_bytes(find_file(run, blocks[0]["core"]["body"]["model"]).read_bytes())
    write_blocks(segment, blocks)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("what", choices=["vote", "model", "block"])
    parser.add_argument("run", type=Path, help="the folder of a run; it stays unchanged")
    parser.add_argument("copy", type=Path, help="the new folder")
    arguments = parser.parse_args()
    if not any(arguments.run.glob("ledger/*/00000000.seg")):
        parser.error(f"{arguments.run} is not the folder of a run")
    if arguments.copy.exists() or arguments.run.resolve() in arguments.copy.resolve().parents:
        parser.error(f"{arguments.copy} must be a new folder outside the run")
    shutil.copytree(arguments.run, arguments.copy)
    tamper(arguments.copy, arguments.what)
