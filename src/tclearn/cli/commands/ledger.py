"""``tclearn ledger``: inspect a replica, export it, prove that a block is in it."""

from dataclasses import asdict
from functools import partial
from pathlib import Path
from typing import Annotated

import typer

from tclearn.cli_toolkit.archives import MAY_BE_PACKED
from tclearn.cli_toolkit.bar import progress_bar
from tclearn.cli_toolkit.command import command, group
from tclearn.exit_status import ExitStatus, choose_status
from tclearn.formatting.parts import Facts, Output, Verbatim, bad
from tclearn.formatting.shell import quote_word

commands = group(
    "Inspect or export a replica of the ledger, and prove that a block is in it.",
    "ledger log runs/first",
    "ledger show runs/first 5",
)

LedgerArgument = Annotated[
    Path,
    typer.Argument(metavar="RUN", help="A run, its archive, or the folder of one replica."),
    MAY_BE_PACKED,
]
WhenArgument = Annotated[
    str,
    typer.Argument(
        metavar="WHEN", help="A height, '2.5 s', 'round 30', or 'year 3' (the end of that year)."
    ),
]
ReplicaOption = Annotated[
    str | None, typer.Option(help="The replica; by default the longest one that verifies.")
]


def _open_replica(run: Path, replica: str | None) -> Path:
    """Return the folder of the named replica, by default the longest one that verifies."""
    from tclearn.simulation.runs.reading.chain import open_chain
    from tclearn.simulation.runs.reading.history import find_replica

    if replica is not None:
        return find_replica(run, replica)
    with progress_bar() as bar:
        bar.step("verifying the ledger")
        return open_chain(run).directory


@command(commands, "ledger log runs/quickstart")
def log(directory: LedgerArgument, replica: ReplicaOption = None) -> Output:
    """List the history of a replica, one block per line."""
    from tclearn.reports.console.ledger import log_output

    return log_output(_open_replica(directory, replica))


@command(commands, "ledger show runs/quickstart 5")
def show(
    directory: LedgerArgument,
    height: Annotated[int, typer.Argument(min=0, help="The height of the block.")],
    replica: ReplicaOption = None,
) -> Output:
    """Show one block: who accepted or rejected it, and why. Block 0 has the rules.

    --json adds the raw statements and their signatures.
    """
    from tclearn.ledger.audit.target import identify_target
    from tclearn.reports.console.ledger import block_output

    return block_output(_open_replica(directory, replica), height, identify_target(directory).root)


@command(commands, "ledger model-at runs/contained 7", "ledger model-at runs/contained '2.5 s'")
def model_at(
    directory: LedgerArgument,
    when: WhenArgument,
    replica: ReplicaOption = None,
) -> Output:
    """Show the model and the members at a height or time, and any later rollback."""
    from tclearn.ledger.audit.target import identify_target
    from tclearn.reports.console.chain_state import explain_time
    from tclearn.reports.console.ledger import model_output
    from tclearn.simulation.runs.reading import history
    from tclearn.simulation.runs.reading.chain_position import bound_decisions

    folder = _open_replica(directory, replica)
    model = history.model_at(folder, when)
    output = model_output(model, identify_target(directory).root)
    return explain_time(output, model.state, bound_decisions(folder, when))


@command(commands, "ledger members-at runs/members-change 'round 5'")
def members_at(
    directory: LedgerArgument, when: WhenArgument, replica: ReplicaOption = None
) -> Output:
    """Show the members at a height or time, with their status and keys."""
    from tclearn.reports.console.chain_state import explain_time, members_output
    from tclearn.simulation.runs.reading.chain_position import bound_decisions, state_at

    folder = _open_replica(directory, replica)
    state = state_at(folder, when)
    return explain_time(members_output(state), state, bound_decisions(folder, when))


@command(commands, "ledger data-at runs/arrivals 'year 3'")
def data_at(directory: LedgerArgument, when: WhenArgument, replica: ReplicaOption = None) -> Output:
    """Show the data batches of the members and the shared set at a height or time."""
    from tclearn.reports.console.chain_state import data_output, explain_time
    from tclearn.simulation.runs.reading.chain_position import bound_decisions, state_at

    folder = _open_replica(directory, replica)
    state = state_at(folder, when)
    return explain_time(data_output(state), state, bound_decisions(folder, when))


@command(commands, "ledger recalls runs/backdoor")
def recalls(directory: LedgerArgument, replica: ReplicaOption = None) -> Output:
    """List the rollbacks of the model: evidence, votes, withdrawn models, members concerned."""
    from tclearn.reports.console.recalls import recalls_output
    from tclearn.simulation.runs.stored.recalls import rollbacks

    return recalls_output(rollbacks(_open_replica(directory, replica)))


@command(commands, "ledger opinions runs/opinions")
def opinions(directory: LedgerArgument, replica: ReplicaOption = None) -> Output:
    """List the models that experts rated, the best first: median, mean, and validation score."""
    from tclearn.reports.console.ledger import ratings_output
    from tclearn.simulation.runs.reading.history import rated_models

    return ratings_output(rated_models(_open_replica(directory, replica)))


@command(
    commands,
    "ledger export runs/quickstart --csv",
    "ledger export runs/quickstart --verdicts --out verdicts.csv",
    json=False,
)
def export(
    directory: LedgerArgument,
    replica: ReplicaOption = None,
    as_csv: Annotated[
        bool, typer.Option("--csv", help="Write CSV with one row for each block.")
    ] = False,
    verdicts: Annotated[
        bool, typer.Option("--verdicts", help="Write CSV with one row for each signed verdict.")
    ] = False,
    out: Annotated[Path | None, typer.Option(help="A new file; by default stdout.")] = None,
) -> Output:
    """Export a replica: every block as a line of JSON, or its blocks or verdicts as CSV."""
    from tclearn.osutil.files import new_text
    from tclearn.reports.console.ledger import csv_lines, json_lines, verdict_lines

    list_lines = csv_lines if as_csv else json_lines
    if verdicts:
        list_lines = verdict_lines
    folder = _open_replica(directory, replica)
    if verdicts and replica is not None:
        _open_replica(folder, None)  # warns of forgeries, which the table cannot show
    lines = list_lines(folder)
    if out is None:
        return Output(map(Verbatim, lines))
    with new_text(out) as stream:
        stream.writelines(lines)
    if list_lines is json_lines and out.suffix.lower() == ".csv":
        advice = "--verdicts writes a table of the verdicts, and --csv one of the blocks"
        return Output(notes=[f"{out} holds JSON lines, not CSV; {advice}"])
    return Output()


@command(commands, "ledger diff RUN/ledger/hospital-1 RUN/ledger/hospital-3")
def diff(
    first: Annotated[
        Path, typer.Argument(metavar="A", help="A run, or the folder of a replica."), MAY_BE_PACKED
    ],
    second: Annotated[
        Path, typer.Argument(metavar="B", help="The run or replica to compare with."), MAY_BE_PACKED
    ],
) -> Output:
    """Show where two replicas diverge, or a verdict that was changed in one of them.

    Of two runs, the replicas of the same owner are compared.

    Exit status: 0 equal up to the shorter one, 1 they differ, 2 usage or I/O, 3 incomplete.
    """
    from tclearn.analysis.replay.fork_point import common_replicas, diff_replicas, list_unpaired
    from tclearn.ledger.audit.target import identify_target
    from tclearn.ledger.audit.twins import match_twins
    from tclearn.ledger.errors import StoreError

    targets = match_twins(identify_target(first)), match_twins(identify_target(second))
    pairs = [diff_replicas(*pair) for pair in common_replicas(*targets)]
    if not pairs:
        raise StoreError(
            f"{first} and {second} have no replica name in common; give the folders of two replicas"
        )
    pairs += list_unpaired(*targets)
    diverge = any(pair.height is not None for pair in pairs)
    status = choose_status(has_failed=diverge, is_decided=all(pair.compared for pair in pairs))
    messages = list(dict.fromkeys(pair.sentence for pair in pairs))
    return Output(messages, {"replicas": list(map(asdict, pairs))}, status)


@command(commands, "ledger prove runs/quickstart 5")
def prove(
    directory: LedgerArgument,
    height: Annotated[int, typer.Argument(min=0, help="The height of the block.")],
    replica: ReplicaOption = None,
    out: Annotated[Path | None, typer.Option(help="The output file.")] = None,
    anchor: Annotated[
        Path | None,
        typer.Option(metavar="FILE", help="The reader's anchor, if the ledger has grown since."),
    ] = None,
) -> Output:
    """Write a block and the proof of its inclusion in a replica's log."""
    from tclearn.ledger.errors import StoreError
    from tclearn.ledger.storage.folder_names import unescape
    from tclearn.ledger.transparency.anchor import parse_anchor
    from tclearn.ledger.transparency.proofs import format_proof, proof_file, prove_inclusion
    from tclearn.osutil.files import parse_input, write_new
    from tclearn.simulation.runs.reading.history import covering_checkpoint, entry_at

    folder = _open_replica(directory, replica)
    if anchor is None:
        note = covering_checkpoint(folder, height)
    else:
        logs = {log.replica: log for log in parse_input(parse_anchor, anchor).replicas}
        log = logs.get(unescape(folder.name))
        if log is None or log.size <= height:
            raise StoreError(f"{anchor} does not cover height {height} of {folder.name}")
        note = log.note
    payload = entry_at(folder, height).record.payload
    included = prove_inclusion(folder, height, note.checkpoint.size)
    path = out or Path(f"{folder.name}-{height}.tlog-proof")
    record = path.with_suffix(".record")
    if path == record:
        raise StoreError(f"{path} is reserved for the proof's block file; give another --out")
    write_new({path: format_proof(proof_file(included, note)), record: payload})
    signers = len(note.cosignatures)
    data = {
        "proof": str(path),
        "record": str(record),
        "height": height,
        "size": note.checkpoint.size,
        "origin": note.checkpoint.origin,
        "cosignatures": signers,
    }
    proof_word, record_word = quote_word(str(path)), quote_word(str(record))
    facts = [
        ("proof", f"{proof_word}: {len(included.proof)} hashes, {signers} cosignatures"),
        ("record", f"{record_word}: {len(payload)} bytes"),
        ("check", f"tclearn ledger verify-proof {proof_word} {record_word} --anchor FILE"),
    ]
    return Output([Facts(facts)], data)


@command(commands, "ledger policy runs/quickstart > policy", json=False)
def policy(directory: LedgerArgument, replica: ReplicaOption = None) -> Output:
    """Print a witness policy that names the logs and keys of a run's hospitals, to be edited."""
    from tclearn.ledger.evidence.reading import read_trusted_chain
    from tclearn.ledger.storage.segments import segment_path
    from tclearn.ledger.transparency.policy import default_policy, format_policy

    trusted = read_trusted_chain(segment_path(_open_replica(directory, replica), 0))
    return Output([Verbatim(format_policy(default_policy(trusted)).decode())])


@command(commands, "ledger verify-proof P.tlog-proof P.record --anchor first.anchor.json")
def verify_proof(
    proof: Annotated[Path, typer.Argument(metavar="PROOF", help="The proof.")],
    record: Annotated[Path, typer.Argument(metavar="RECORD", help="The block's file.")],
    anchor: Annotated[
        Path | None, typer.Option(metavar="FILE", help="An anchor that you have kept.")
    ] = None,
    genesis: Annotated[
        Path | None,
        typer.Option(help="A trusted replica or its first .seg file, to verify signatures."),
        MAY_BE_PACKED,
    ] = None,
    policy: Annotated[
        Path | None,
        typer.Option(help="A witness policy; by default more than two thirds of the witnesses."),
    ] = None,
) -> Output:
    """Verify an inclusion proof against an anchor or a trusted replica."""
    from tclearn.ledger.audit.inclusion import check_anchored_record, check_record
    from tclearn.ledger.errors import Violation
    from tclearn.ledger.evidence.reading import describe_assumed_voters, read_trusted_chain
    from tclearn.ledger.format.note_fields import CheckpointError
    from tclearn.ledger.transparency.anchor import parse_anchor
    from tclearn.ledger.transparency.policy import default_policy, parse_policy
    from tclearn.ledger.transparency.proofs import parse_proof
    from tclearn.osutil.files import parse_input, read_input, read_text_input
    from tclearn.reports.console.ledger import inclusion_output

    trusted = None
    caveat = ""
    if anchor is not None and genesis is None and policy is None:
        check = partial(check_anchored_record, anchor=parse_input(parse_anchor, anchor))
    elif genesis is not None and anchor is None:
        trusted = read_trusted_chain(genesis)
        witnesses = default_policy(trusted) if policy is None else parse_input(parse_policy, policy)
        check = partial(check_record, trusted=trusted, policy=witnesses)
    else:
        raise typer.BadParameter("give either --anchor, or --genesis and perhaps --policy")
    payload, encoded = read_input(record), read_text_input(proof)
    try:
        parsed = parse_proof(encoded)
        if trusted is not None:
            caveat = describe_assumed_voters(parsed.index, trusted)
        return inclusion_output(check(payload, parsed), caveat)
    except (CheckpointError, Violation) as error:
        reason = ". ".join(filter(None, (str(error), caveat)))
        data = {"verdict": "not proven", "reason": reason}
        return Output([(bad("not proven"), f": {reason}")], data, ExitStatus.FAILED)
