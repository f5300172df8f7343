"""Replaces the values in a run's summary and tables by those in its ledger, for the report.

The report's audit covers the ledger, whereas anybody can edit the summary and the tables.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

import pandas as pd

from tclearn.ledger.audit.owners import identify_replica
from tclearn.ledger.audit.target import BLOBS_FOLDER
from tclearn.ledger.format.block import Block, RecordType
from tclearn.ledger.format.candidate import ModelCandidate
from tclearn.ledger.format.collection import CollectionCandidate
from tclearn.ledger.rule_notes import WeightsOf, find_update_weights
from tclearn.ledger.state import ChainState
from tclearn.ledger.storage.blobs import BlobStore
from tclearn.ledger.storage.folder_names import owner_of
from tclearn.simulation.adversaries.fault_model import faulty_hospitals
from tclearn.simulation.runs.reading.results import RunResult
from tclearn.simulation.runs.summary import Summary
from tclearn.simulation.runs.summary_parts.norm_proofs import read_norm_bound

from ..chain.blocks import read_steps

_Row = Mapping[str, Any]


class LedgerBackedRun(RunResult):
    """The results of a run with a single chain, taken from its ledger where that holds them."""

    def __init__(self, run: RunResult) -> None:
        facts = run.facts
        reference = run.reference
        self._blocks = [step.block for step in read_steps(reference)]
        if reference.state is not None:
            facts = _correct_summary(facts, self._blocks, reference.state)
        super().__init__(run.path, run.summary, facts, run.scenario)
        self._reference = reference

    def _read_table(self, name: str) -> pd.DataFrame:
        table = super()._read_table(name)
        blocks = self._blocks[1:]
        # The seals of a faulty hospital may hold verdicts of its own that it never sent. Those
        # verdicts, and the counts that include them, stay as the run states them.
        owner = owner_of(identify_replica(self.reference.directory))
        is_owner_faulty = owner in faulty_hospitals(self.scenario.faults)

        if name == "rounds":
            rows = [
                _core_cells(block) | ({} if is_owner_faulty else _seal_cells(block))
                for block in blocks
            ]
            return _overwrite(table, ["height"], rows)
        if name == "verdicts":
            sent = (
                row
                for row in _verdict_rows(blocks)
                if not is_owner_faulty or row["hospital"] != owner
            )
            return _overwrite(table, ["slot", "hospital"], [*sent])
        if name == "updates":
            weights_of = partial(find_update_weights, BlobStore(self.path / BLOBS_FOLDER).get)
            table = _overwrite(table, ["slot", "hospital"], [*_update_rows(blocks)])
            return _apply_weights(table, blocks, weights_of)
        return table


def _correct_summary(facts: Summary, blocks: Sequence[Block], end: ChainState) -> Summary:
    facts = replace(
        facts, chain_id=end.chain_id.hex(), chain_head=end.head.hex(), environment=end.environment
    )

    final = blocks[end.models[-1].height].core.body
    if facts.global_score is not None and isinstance(final, ModelCandidate):
        facts = replace(facts, global_score=replace(facts.global_score, final=final.global_score))

    bound = None if end.genesis.norm is None else read_norm_bound(end.genesis.norm)
    if facts.proofs is not None and bound is not None:
        facts = replace(facts, proofs=replace(facts.proofs, norm_bound=bound))

    if facts.selection is not None:
        rows = [row for row in _update_rows(blocks) if row["fate"] != "left-out"]
        ranked = Counter(row["hospital"] for row in rows)
        outranked = Counter(row["hospital"] for row in rows if row["fate"] == "outranked")
        selection = replace(
            facts.selection,
            ranked=dict(ranked),
            outranked={hospital: outranked[hospital] for hospital in ranked},
        )
        facts = replace(facts, selection=selection)
    return facts


def _overwrite(table: pd.DataFrame, key: Sequence[str], rows: Sequence[_Row]) -> pd.DataFrame:
    """Replace cells of a table by those of the rows with the same key."""
    by_key = {tuple(row[name] for name in key): row for row in rows}
    matches = [
        by_key.get(row_key, {}) for row_key in table[list(key)].itertuples(index=False, name=None)
    ]
    columns = {}
    for name in rows[0] if rows else ():
        cells = [row.get(name, stated) for row, stated in zip(matches, table[name], strict=True)]
        may_have_gaps = name.endswith("_score")
        columns[name] = pd.Series(cells, dtype="Int64" if may_have_gaps else table[name].dtype)
    return table.assign(**columns)


def _core_cells(block: Block) -> dict[str, Any]:
    core = block.core
    return {
        "height": core.height,
        "type": core.type.value,
        "proposer": core.proposer or "",
        "global_score": core.body.global_score if isinstance(core.body, ModelCandidate) else None,
    }


def _seal_cells(block: Block) -> dict[str, Any]:
    verdicts = block.seal.verdicts
    reasons = Counter(verdict.reason for verdict in verdicts if not verdict.accept)
    return {
        "accept_count": len(verdicts) - reasons.total(),
        "reject_count": reasons.total(),
        "reject_reasons": " ".join(f"{reason}:{reasons[reason]}" for reason in sorted(reasons)),
        "voter_count": len(block.seal.votes),
    }


def _verdict_rows(blocks: Sequence[Block]) -> Iterator[_Row]:
    """Yield a row for each verdict in the blocks' seals, which lack those that arrived late."""
    for block in blocks:
        for verdict in block.seal.verdicts if block.core.body is not None else ():
            scores = dict(verdict.scores)
            yield {
                "slot": block.core.slot,
                "hospital": verdict.node,
                "accept": verdict.accept,
                "reason": verdict.reason,
                "global_score": scores.get("global"),
                "local_score": scores.get("local"),
            }


def _apply_weights(
    updates: pd.DataFrame, blocks: Sequence[Block], weights_of: WeightsOf
) -> pd.DataFrame:
    """Take the weights of the updates from the model files, and mark those that were dropped."""
    if "weight" not in updates:
        return updates  # the stored run did not record weights
    rows = [
        {"slot": block.core.slot, "hospital": author, "weight": weight}
        for block in blocks
        if isinstance(block.core.body, ModelCandidate)
        for author, weight in weights_of(block.core.body).items()
    ]
    dropped = [{**row, "fate": "outranked"} for row in rows if not row["weight"]]
    key = ["slot", "hospital"]
    return _overwrite(_overwrite(updates, key, rows), key, dropped)


def _update_rows(blocks: Sequence[Block]) -> Iterator[_Row]:
    collected_at = 0  # masked updates are submitted in the slot of their collection
    for core in (block.core for block in blocks):
        if isinstance(core.body, CollectionCandidate):
            collected_at = core.slot
        if isinstance(core.body, ModelCandidate):
            slot = core.slot if core.body.collection is None else collected_at
            decision = "accepted" if core.type is RecordType.ACCEPTED else "rejected"
            fates = {entry.author: decision for entry in core.body.entries}
            fates |= dict.fromkeys(core.body.refused, "left-out")
            fates |= dict.fromkeys(core.body.outranked, "outranked")
            yield from ({"slot": slot, "hospital": name, "fate": fates[name]} for name in fates)
