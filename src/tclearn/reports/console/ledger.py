"""Blocks and histories of a replica as text, JSON and CSV."""

import json
from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path
from typing import Any

from tclearn.analysis.ending.tables import list_poisoners, read_tables
from tclearn.consensus.statements import NO_CANDIDATE
from tclearn.crypto.keys.identity import NodeId, natural_sort_key
from tclearn.formatting.humanize import percent, plural, seconds, short_digest
from tclearn.formatting.parts import Facts, Output, Part, Table, good
from tclearn.formatting.shell import quote_word
from tclearn.formatting.spreadsheet import csv_text
from tclearn.ledger.audit.inclusion import ProvenRecord
from tclearn.ledger.audit.owners import identify_replica
from tclearn.ledger.audit.target import BLOBS_FOLDER
from tclearn.ledger.errors import BlobError
from tclearn.ledger.format.block import Block, RecordType, core_value
from tclearn.ledger.format.body import Candidate, candidate_digest
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.format.genesis import Genesis
from tclearn.ledger.format.labels import label_block
from tclearn.ledger.format.launch import LAUNCH
from tclearn.ledger.format.notice import (
    EvidenceNotice,
    MembershipNotice,
    OpinionNotice,
    QualityNotice,
    RollBackNotice,
    summary,
)
from tclearn.ledger.format.verdict_scores import GLOBAL_MIN, LOCAL_MIN
from tclearn.ledger.storage.blobs import BlobStore
from tclearn.ledger.storage.folder_names import unescape
from tclearn.simulation.runs.reading.history import (
    Entry,
    ModelAt,
    RatedModel,
    block_row,
    entries,
    entry_at,
    find_absent,
    find_deciders,
)
from tclearn.simulation.runs.summary_parts.norm_proofs import rule_words

from ..chain.blocks import name_rounds
from ..chain.submitted import describe_submitted, find_dropped
from .chain_state import describe_time
from .genesis import describe_genesis, list_hospitals
from .recalls import describe_evidence
from .verdicts import count_verdicts, tabulate_verdicts

_SCORE_LEGEND = "G is the candidate's score on the shared validation set"
_SCORE_COLUMNS = {
    "global_score": "global",
    "global_min": GLOBAL_MIN,
    "local_score": "local",
    "local_min": LOCAL_MIN,
}
"""Maps each score column of the verdicts' CSV to the score's name in a signed verdict."""
_NOT_CHECKED = "the blocks before it, and therefore whether it was its proposer's turn"


def log_output(replica: Path) -> Output:
    """Show the history of a replica, one block per line."""
    blocks: list[dict[str, Any]] = []
    rows = []
    rounds = name_rounds((entry.block, entry.core_hash) for entry in entries(replica))
    for entry in entries(replica):
        row = block_row(entry)
        blocks.append(row | {"proof": _describe_proofs(entry)})
        rows.append(
            (
                str(row["height"]),
                label_block(entry.block.core),
                row["proposer"] or "-",
                _describe_content(row, rounds.get(row["height"])),
                str(row["accepting"]),
                seconds(row["time_us"]),
                short_digest(row["core_hash"]),
            )
        )

    columns = ("block", "outcome", "proposer", "content", "accept", "proposed", "block hash")
    legend = "'accept' counts the hospitals whose verdict in the block accepts its candidate"
    parts: list[Part] = [Table(columns, rows), "", legend, _SCORE_LEGEND]
    if proven := [row["proof"] for row in blocks if row["proof"]]:
        parts.append(f"{proven[0]} for every update in {plural(len(proven), 'block')}")
        parts.append(
            "verified by each hospital with a verdict on the candidate: see tclearn ledger show"
        )
    return Output(parts, {"replica": unescape(identify_replica(replica)), "blocks": blocks})


def _describe_content(row: dict[str, Any], round_name: str | None) -> str:
    score = row["global_score"]
    content = row["about"] if score is None else f"G {percent(score)}"
    return ", ".join(filter(None, (round_name, content))) or "-"


def block_output(replica: Path, height: int, run: Path) -> Output:
    """Show one block with its verdicts; only the JSON has the raw statements."""
    entry = entry_at(replica, height)
    members = find_deciders(replica, height)
    absent = find_absent(entry.block, members)
    voters = sorted(members.committee if members else (), key=natural_sort_key)
    data = _block_as_json(entry) | {
        "replica": unescape(identify_replica(replica)),
        "absent": absent,
    }
    data |= {"voters": voters} if voters else {}
    body = entry.block.core.body
    if isinstance(body, ModelCandidate) and (dropped := find_dropped(body, run)) is not None:
        data["dropped"] = dropped
    return Output(_block(entry, voters, absent, run), data)


def json_lines(replica: Path) -> Iterator[str]:
    """Yield each block as a line of JSON."""
    return (json.dumps(_block_as_json(entry)) + "\n" for entry in entries(replica))


def csv_lines(replica: Path) -> Iterator[str]:
    """Yield the history as lines of CSV, the header with the first."""
    for height, row in enumerate(map(block_row, entries(replica))):
        yield csv_text([row.keys(), row.values()] if height == 0 else [row.values()])


def verdict_lines(replica: Path) -> Iterator[str]:
    """Yield the signed verdicts as lines of CSV. Scores are in millionths, as they were signed."""
    columns = ("height", "type", "proposer", "on_model", "hospital", "accept", "reason")
    yield csv_text([(*columns, *_SCORE_COLUMNS)])
    for entry in entries(replica):
        core = entry.block.core
        for verdict in entry.block.seal.verdicts:
            # A hospital that waited for the model in vain signs a verdict too.
            on_model = isinstance(core.body, ModelCandidate) and verdict.candidate != NO_CANDIDATE
            subject = core.height, core.type.value, core.proposer, on_model
            scores = map(dict(verdict.scores).get, _SCORE_COLUMNS.values())
            yield csv_text([(*subject, verdict.node, verdict.accept, verdict.reason, *scores)])


def _block_as_json(entry: Entry) -> dict[str, Any]:
    """All fields of a block, with digests and signatures in hexadecimal."""
    seal = entry.block.seal
    core = _plain(core_value(entry.block.core))
    body = entry.block.core.body
    for row, sheet in enumerate(body.sheets if isinstance(body, ModelCandidate) else ()):
        if not sheet.is_in_millionths:  # the stored bits of a float32 mean nothing to a reader
            core["body"]["candidate"]["sheets"][row] = [sheet.scorer, list(sheet.scores)]
    if seal.launch is not None:  # where programs written for earlier formats look for them
        core["body"] |= {"environment": dict(seal.launch.environment), "unreleased": None}
    return {
        "core_hash": entry.core_hash.hex(),
        "file": entry.record.file.name,
        "offset": entry.record.offset,
        "size_bytes": len(entry.record.payload),
        "core": core,
        "launch": None if seal.launch is None else _plain(LAUNCH.write(seal.launch)),
        "verdicts": [
            {
                "node": verdict.node,
                "accept": verdict.accept,
                "reason": verdict.reason,
                "scores": dict(verdict.scores),
                "signature": verdict.signature.hex(),
            }
            for verdict in seal.verdicts
        ],
        "votes": [
            {
                "node": vote.node,
                "said": [vote.said.kind, *vote.said.numbers],
                "signature": vote.signature.hex(),
            }
            for vote in seal.votes
        ],
        "exhibit": None if seal.exhibit is None else seal.exhibit.hex(),
        "attestations": [
            {"node": a.node, "signature": a.signature.hex()} for a in seal.attestations
        ],
    }


def _plain(value: Any) -> Any:
    if isinstance(value, bytes):
        return value.hex()
    if isinstance(value, dict):
        return {key: _plain(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_plain(item) for item in value]
    return value


def _block(
    entry: Entry, voters: Sequence[NodeId], absent: Sequence[NodeId] | None, run: Path
) -> Iterator[Part]:
    core = entry.block.core
    seal = entry.block.seal
    is_decided = not isinstance(core.body, Genesis)
    facts = [
        ("replica", identify_replica(entry.record.file.parent)),
        ("block", str(core.height)),
        ("outcome", label_block(core)),
    ]
    poisoned = read_tables(run).find_poisoned_blocks(RecordType.ACCEPTED)
    if poisoners := list_poisoners(core, poisoned):
        source = "self-reported by the run, not in the ledger"
        facts.append(("poisoned inputs", f"{', '.join(poisoners)} ({source})"))
    if voters:
        facts.append(("voters", ", ".join(voters)))
    if is_decided:
        facts += [
            ("verdicts", count_verdicts(seal.verdicts, absent)),
            ("proposer", core.proposer or "-"),
        ]
    facts += [("time", seconds(core.time_us)), *_body_facts(entry.block, run), *_proof_facts(entry)]
    if is_decided:
        signers = list_hospitals(vote.node for vote in seal.votes) or "nobody"
        facts.append(("certificate", f"{signers} signed the outcome, even if they were outvoted"))

    where = f"{quote_word(str(entry.record.file))} at byte {entry.record.offset}"
    facts += [
        ("block hash", entry.core_hash.hex()),
        ("previous", core.prev.hex()),
        ("stored in", f"{where}, {len(entry.record.payload)} bytes"),
    ]
    yield Facts(facts)

    if is_decided:
        yield ""
        yield from tabulate_verdicts(entry.block, absent)


def _describe_proofs(entry: Entry) -> str:
    """Say what the norm proofs of a block's updates prove; empty unless all updates have one."""
    body = entry.block.core.body
    updates = body.updates if isinstance(body, ModelCandidate | CollectionCandidate) else ()
    has_proofs = bool(updates) and all(update.proof is not None for update in updates)
    return rule_words(entry.norm) if has_proofs and entry.norm is not None else ""


def _proof_facts(entry: Entry) -> Iterator[tuple[str, str]]:
    if proven := _describe_proofs(entry):
        # A hospital that waited for the candidate in vain signs a verdict too.
        verdicts = entry.block.seal.verdicts
        judges = list_hospitals(seal.node for seal in verdicts if seal.candidate != NO_CANDIDATE)
        yield "proofs", f"{proven} for each update"
        yield "verified by", f"{judges} (by their verdicts)" if judges else "-"


def _body_facts(block: Block, run: Path) -> Iterator[tuple[str, str]]:
    body = block.core.body
    if isinstance(body, Genesis):
        yield from describe_genesis(body)
    elif isinstance(body, CollectionCandidate):
        yield "candidate", candidate_digest(body).hex()
        yield "base", body.base.hex()
        yield "hidden", ", ".join(update.author for update in body.updates)
    elif isinstance(body, ModelCandidate):
        yield "candidate", candidate_digest(body).hex()
        yield "model", f"{body.model.tensors.hex()} (digest of its tensors)"
        yield "model file", f"SHA-256 {body.model.file.hex()}, {body.model.size_bytes} bytes"
        yield "base", body.base.hex()
        yield "G claimed", percent(body.global_score)
        updates = (f"{update.author} ({update.sample_count} patients)" for update in body.updates)
        yield "updates", ", ".join(updates)
        yield from describe_submitted(body, find_dropped(body, run))
        yield from _data_facts(body)
    elif body is not None:
        yield "candidate", candidate_digest(body).hex()
        yield from _notice_facts(body)
    if block.seal.exhibit is not None:
        path = BlobStore(run / BLOBS_FOLDER).path(block.seal.exhibit)
        yield "exhibit", quote_word(str(path))


def _data_facts(body: ModelCandidate) -> Iterator[tuple[str, str]]:
    for entry in body.updates:
        if (data := entry.data) is not None:
            details = [f"{entry.author}: root {short_digest(data.root.hex())}"]
            details += [f"new block {block.number} ({block.rows} rows)" for block in data.new]
            details += [f"votes block {block.number} into G" for block in data.global_votes]
            yield "records", ", ".join(details)


def _notice_facts(body: Candidate) -> Iterator[tuple[str, str]]:
    match body:
        case MembershipNotice():
            yield "about", f"{summary(body)}: {body.reason}"
        case RollBackNotice():
            yield "about", f"{summary(body)}: {body.reason}"
            yield "evidence", describe_evidence(body.recall)
        case EvidenceNotice() | OpinionNotice() | QualityNotice():
            yield "about", summary(body)
        case _:
            pass


def model_output(model_at: ModelAt, run: Path) -> Output:
    """Show the model that was current at some time, and the members then."""
    store = BlobStore(run / BLOBS_FOLDER)
    path = store.path(model_at.model.model.file)
    members = sorted(model_at.state.members.nodes, key=natural_sort_key)
    withdrawn = model_at.withdrawn_at
    facts = [
        ("height", f"{model_at.state.height}, {describe_time(model_at.state)}"),
        ("model", model_at.model.model.tensors.hex()),
        ("file", quote_word(str(path)) + (" (encrypted)" if store.encrypted else "")),
        (
            "accepted",
            f"at height {model_at.model.height}" if model_at.model.height else "in the genesis",
        ),
        ("withdrawn", "never" if withdrawn is None else f"at height {withdrawn}"),
    ]
    if not path.is_file():
        facts.append(("note", "the file is not here; a replica or a shared copy may lack models"))
    elif not store.locked:
        try:
            store.get(model_at.model.model.file)
        except BlobError as error:
            facts.append(("warning", f"the file does not give this model: {error}"))
    if withdrawn is not None:
        facts.append(("with updates of", ", ".join(model_at.affected)))
    facts.append(("next decided by", list_hospitals(model_at.state.members.voters)))

    data = {
        "height": model_at.state.height,
        "time_us": model_at.state.time_us,
        "model": model_at.model.model.tensors.hex(),
        "file": str(path),
        "accepted_at": model_at.model.height,
        "withdrawn_at": model_at.withdrawn_at,
        "affected": list(model_at.affected),
        "members": members,
    }
    return Output([Facts(facts)], data)


def ratings_output(models: Iterable[RatedModel]) -> Output:
    """Show the rated models, best first."""
    ranked = sorted(models, key=lambda model: (-model.median, model.height))
    rows = [
        (
            str(model.height),
            str(len(model.ratings)),
            *map(percent, (model.median, model.mean, model.global_score)),
        )
        for model in ranked
    ]
    data = [
        {
            "height": rated.height,
            "global_score": rated.global_score,
            "median": rated.median,
            "mean": rated.mean,
            "ratings": dict(rated.ratings),
        }
        for rated in ranked
    ]
    table = Table(("model of height", "opinions", "median", "mean", "validation score"), rows)
    return Output([table if rows else "this ledger contains no opinions"], data)


def inclusion_output(proven: ProvenRecord, assumption: str = "") -> Output:
    """Show what a valid inclusion proof establishes, and on which assumption."""
    core = proven.block.core
    claim = (
        f": the {core.type} block at height {core.height}, hash {proven.core_hash.hex()}, is "
        f"in the log of {proven.owner}"
    )
    size = proven.checkpoint.size
    if proven.signature_count is None:
        checked = f"that this log held exactly this block when it was anchored, at {size} blocks"
        not_checked = (
            "any signature, because an anchor has no keys, and therefore whether a quorum decided "
            "the block; the other blocks and the other hospitals' logs"
        )
    else:
        checked = (
            f"the cosignatures of that log at {size} blocks, and the {proven.signature_count} "
            "signatures of the block against the keys and quorum sets of that chain"
        )
        not_checked = ". ".join(filter(None, (_NOT_CHECKED, assumption)))

    data = {
        "verdict": "proven",
        "height": proven.block.core.height,
        "core_hash": proven.core_hash.hex(),
        "origin": proven.checkpoint.origin,
        "size": proven.checkpoint.size,
        "signatures": proven.signature_count or 0,
        "not_checked": not_checked,
    }
    return Output(
        [(good("proven"), claim), f"checked: {checked}", f"not checked: {not_checked}"], data
    )
