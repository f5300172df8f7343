"""The members and the data of a coalition at one point of its ledger.

G is the shared validation set.
"""

from collections.abc import Sequence
from dataclasses import asdict, replace
from typing import Any

from tclearn.crypto.digest import sha256
from tclearn.crypto.keys.identity import NodeId, natural_sort_key
from tclearn.formatting.humanize import seconds, short_digest
from tclearn.formatting.parts import Output, Table
from tclearn.ledger.data_commitments import RecordedBlock
from tclearn.ledger.state import ChainState
from tclearn.simulation.runs.reading.chain_position import DecisionBounds, year_of

_ROUNDED = (
    "Counts are those on arrival, rounded up to tens for each block. Height, quality and root are "
    "those of the newest block; --json lists all."
)

_STATUS_WORDS = {"convicted": "excluded by a quorum"}
"""The printed wording of a member's status, where it differs from the value in ``--json``.

The command verifies no evidence, so it does not call a hospital convicted.
"""


def explain_time(output: Output, state: ChainState, bounds: DecisionBounds | None) -> Output:
    """Add a caveat to a query by time if some of its blocks may not yet have been decided."""
    if bounds is None or not isinstance(output.data, dict):
        return output
    data = {**output.data, "decided_height": bounds.decided_height}
    # The end block changes no model, member or data.
    last_change = state.height - 1 if state.ended else state.height
    if bounds.decided_height >= last_change:
        return replace(output, data=data)
    sentence = (
        f"Height {state.height} may not yet have been decided at {seconds(bounds.time_us)}; only "
        f"height {bounds.decided_height} is certain. The ledger records the times of proposals, "
        "not of decisions"
    )
    if bounds.next_proposal_us is not None:
        sentence += f", and the next proposal came at {seconds(bounds.next_proposal_us)}"
    return replace(output, parts=[*output.parts, "", f"{sentence}."], data=data)


def describe_time(state: ChainState) -> str:
    """The time of a chain's last block, which is earlier than its decision."""
    return f"decided later than {seconds(state.time_us)}" if state.height else "the genesis"


def members_output(state: ChainState) -> Output:
    """Show the members that decide the next slot, and the former members."""
    members: list[dict[str, Any]] = [
        {
            "hospital": node,
            "status": _status(state, node),
            "since": _joined_at(state, node),
            "key_sha256": sha256(state.members.nodes[node].raw).hex(),
        }
        for node in sorted(state.members.nodes, key=natural_sort_key)
    ]
    all_members = {node for membership in state.memberships for node in membership.nodes}
    former = sorted(all_members - state.members.nodes.keys(), key=natural_sort_key)

    rows = [
        (
            member["hospital"],
            _STATUS_WORDS.get(member["status"], member["status"]),
            str(member["since"]),
            short_digest(member["key_sha256"]),
        )
        for member in members
    ]
    table = Table(("hospital", "status", "member since height", "voting key"), rows)
    former_lines = ["", f"former members: {', '.join(former)}"] if former else []
    data = _point(state) | {"members": members, "former": former}
    return Output([_heading(state), "", table, *former_lines], data)


def _status(state: ChainState, node: NodeId) -> str:
    if node not in state.excluded:
        return "active"
    if node in state.convicted:
        return "convicted"
    return "quarantined" if node in state.quarantined else "failed a review"


def _joined_at(state: ChainState, node: NodeId) -> int:
    since = 0
    for membership in reversed(state.memberships):
        if node not in membership.nodes:
            break
        since = membership.since - 1
    return since


def data_output(state: ChainState) -> Output:
    """Show the data that the members may train on in the next round, and G."""
    nodes = sorted(state.members.nodes, key=natural_sort_key)
    holdings = state.holdings
    counts = {node: state.consented.get(node, 0) for node in nodes}
    data = _point(state) | {"rows": counts, "blocks": None, "global_blocks": None}
    if holdings is None:
        table = Table(("hospital", "training rows"), [(node, str(counts[node])) for node in nodes])
        return Output([_heading(state), "", table, "", "This ledger has no blocks of data."], data)
    owned = {node: holdings.hospitals.get(node, ()) for node in nodes}
    rows = [
        _totals(name, blocks)
        for name, blocks in (*owned.items(), ("G", holdings.global_set))
        if blocks
    ]
    columns = ("set", "blocks", "rows", "patients", "height", "quality", "root")
    data["blocks"] = {node: _list_blocks(blocks) for node, blocks in owned.items()}
    data["global_blocks"] = _list_blocks(holdings.global_set)
    return Output([_heading(state), "", Table(columns, rows), "", _ROUNDED], data)


def _totals(name: str, blocks: Sequence[RecordedBlock]) -> tuple[str, ...]:
    newest = blocks[-1]
    quality = newest.block.quality if newest.block.rows else None
    return (
        name,
        str(len(blocks)),
        str(sum(recorded.block.rows for recorded in blocks)),
        str(sum(recorded.block.patients for recorded in blocks)),
        str(newest.height),
        "-" if quality is None else f"{quality} %",
        short_digest(newest.block.root.hex()),
    )


def _list_blocks(blocks: Sequence[RecordedBlock]) -> list[dict[str, Any]]:
    return [
        asdict(recorded.block) | {"root": recorded.block.root.hex(), "height": recorded.height}
        for recorded in blocks
    ]


def _point(state: ChainState) -> dict[str, Any]:
    return {
        "height": state.height,
        "round": state.round_count,
        "year": year_of(state),
        "time_us": state.time_us,
    }


def _heading(state: ChainState) -> str:
    year = f", year {year_of(state)}" if year_of(state) else ""
    return f"height {state.height}, round {state.round_count}{year}, {describe_time(state)}"
