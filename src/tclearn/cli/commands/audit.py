"""``tclearn audit``, ``share``, ``pack``, ``anchor`` and ``evidence``."""

from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Annotated

import typer

from tclearn.cli_toolkit.archives import MAY_BE_PACKED
from tclearn.cli_toolkit.bar import progress_bar
from tclearn.cli_toolkit.command import command
from tclearn.cli_toolkit.newest import newer_run_note, newest_run
from tclearn.cli_toolkit.options import (
    DataOption,
    EngineOption,
    GenesisOption,
    RunArgument,
    SchedulerOption,
    VerboseOption,
    WorkersOption,
)
from tclearn.formatting.parts import Output

commands = typer.Typer()


@command(commands, "audit runs/quickstart --level L5 --anchor kept/anchor.json", runs_code=True)
def audit(
    directory: Annotated[
        Path,
        typer.Argument(
            metavar="RUN",
            help="A run, its archive, or one replica; by default the newest run in ./runs.",
            default_factory=newest_run,
            show_default=False,
        ),
        MAY_BE_PACKED,
    ],
    level: Annotated[
        str,
        typer.Option(
            metavar="LEVEL",
            help="L0 structure, L1 chain, L2 signatures, L3 models, L4 recomputes validation, L5 "
            "recomputes training.",
        ),
    ] = "L3",
    anchor: Annotated[Path | None, typer.Option(help="An anchor kept outside the run.")] = None,
    replica: Annotated[
        list[Path] | None,
        typer.Option(metavar="DIR", help="A replica kept elsewhere, to compare with; repeatable."),
        MAY_BE_PACKED,
    ] = None,
    policy: Annotated[
        Path | None, typer.Option(help="A witness policy (C2SP tlog-policy) to satisfy.")
    ] = None,
    resume_from: Annotated[
        Path | None,
        typer.Option(
            help="The --json report of an earlier audit. The ledger must still hold its blocks,"
            " whose signatures are not checked again."
        ),
    ] = None,
    evidence: Annotated[
        Path | None,
        typer.Option(help="Write the evidence for each conviction to this folder."),
    ] = None,
    report: Annotated[
        Path | None,
        typer.Option(help="Write a report (.html or .md), with the evidence next to it."),
    ] = None,
    threads: Annotated[
        int, typer.Option(min=1, max=256, help="Threads that verify signatures.")
    ] = 1,
    data: DataOption = None,
    tolerance: Annotated[
        str | None,
        typer.Option(
            metavar="SHARE",
            help="At L4 and L5, accept another machine's rounding: how far a model may be from the "
            "recomputed one, relative to the round's update, such as 0.1%.",
        ),
    ] = None,
    workers: WorkersOption = None,
    engine: EngineOption = "local",
    scheduler: SchedulerOption = None,
    verbose: VerboseOption = False,
) -> Output:
    """Check a run's ledgers: chains, signatures, certificates, models.

    Exit status: 0 valid, 1 invalid, 2 usage or I/O, 3 incomplete.
    """
    from tclearn.analysis.replay.auditing import plan_audit
    from tclearn.osutil.engines.choice import EngineChoice
    from tclearn.reports.audit.report import ReportPaths
    from tclearn.reports.audit.writing import check_report_file, write_report
    from tclearn.reports.console.audit import audit_output
    from tclearn.simulation.runs.reading.audit_files import write_evidence

    audit_plan = plan_audit(
        directory,
        level=level,
        anchor=anchor,
        copies=replica or (),
        policy=policy,
        data=data,
        tolerance=tolerance,
        engine=EngineChoice(engine, workers, scheduler),
        resume_from=resume_from,
        thread_count=threads,
    )
    if report is not None:
        check_report_file(report)
    with progress_bar() as bar:
        result = audit_plan.run(bar.step)
    if evidence is None and report is not None and result.evidence:
        evidence = report.with_suffix(".evidence")
    files = {} if evidence is None else write_evidence(result, evidence)
    report_paths = ReportPaths(audit_plan.subject, directory, files, audit_plan.words)
    if report is not None:
        write_report(report, result, report_paths)
    output = audit_output(result, report_paths, report, verbose=verbose)
    return replace(output, notes=newer_run_note(directory))


@command(commands, "share runs/quickstart --out for-the-auditor")
def share(
    directory: RunArgument,
    out: Annotated[Path, typer.Option(metavar="DIR", help="The new directory.")],
    consent: Annotated[
        bool,
        typer.Option("--consent", help="Add the lists of patients' ids, to count withdrawals."),
    ] = False,
    files_key: Annotated[
        bool, typer.Option("--files-key", help="Add the key of encrypted models and proofs.")
    ] = False,
    force: Annotated[
        bool,
        typer.Option("--force", help="Copy even if the seed or a rule's state may reveal updates."),
    ] = False,
) -> Output:
    """Copy the public files of a run for an outsider, and audit the copy.

    The whole folder of a run is as sensitive as its data.

    Exit status: 0 valid, 1 invalid, 2 not written, 3 incomplete.
    """
    from tclearn.reports.console.share import share_output
    from tclearn.simulation.runs.reading.sharing import share_run

    with progress_bar() as bar:
        bar.step("copying and auditing")
        copy = share_run(directory, out, consent=consent, files_key=files_key, force=force)
    return share_output(copy)


@command(commands, "pack runs/quickstart", "pack for-the-auditor --out for-the-auditor.tar.zst")
def pack(
    directory: Annotated[
        Path, typer.Argument(metavar="RUN", help="The directory of a run or of a shared copy.")
    ],
    out: Annotated[
        Path | None, typer.Option(metavar="FILE", help="The new file; by default RUN.tar.zst.")
    ] = None,
) -> Output:
    """Compress a run into one archive, which the other commands read like its directory.

    The archive is as sensitive as the run. The directory stays as it is.

    Exit status: 0 written, 2 usage or I/O.
    """
    from tclearn.reports.console.pack import pack_output
    from tclearn.simulation.runs.reading.packing import pack_run

    with progress_bar() as bar:
        packed = pack_run(directory, out, partial(bar.step, "packing"))
    return pack_output(packed)


@command(commands, "anchor runs/quickstart --out kept/quickstart.anchor.json")
def anchor(
    directory: RunArgument,
    out: Annotated[Path | None, typer.Option(help="The file; by default next to the run.")] = None,
) -> Output:
    """Write the signed checkpoints of a run to a file, to be kept outside the run.

    Later, `tclearn audit RUN --anchor FILE` detects any change to the blocks they cover.
    """
    from tclearn.osutil.files import sibling_path
    from tclearn.reports.console.audit import anchor_output
    from tclearn.simulation.runs.reading.anchoring import ANCHOR_SUFFIX
    from tclearn.simulation.runs.reading.audit_files import write_anchor

    path = out or sibling_path(directory, ANCHOR_SUFFIX)
    return anchor_output(write_anchor(directory, path, renew=out is None), path, directory)


@command(commands, "evidence FILE --genesis runs/x/ledger/hospital-1/00000000.seg")
def evidence(
    file: Annotated[Path, typer.Argument(metavar="FILE", help="An evidence file."), MAY_BE_PACKED],
    genesis: GenesisOption,
) -> Output:
    """Verify an evidence file, and name the hospitals that it convicts.

    Exit status: 0 proven, 1 not proven, 2 usage or I/O.
    """
    from tclearn.ledger.errors import Violation
    from tclearn.ledger.evidence.files import slot_of
    from tclearn.ledger.evidence.reading import (
        describe_assumed_voters,
        describe_assumption,
        read_evidence_file,
        read_genesis_file,
        read_trusted_chain,
    )
    from tclearn.ledger.evidence.verify import check_evidence
    from tclearn.reports.console.audit import evidence_output

    genesis_block = read_genesis_file(genesis)
    trusted = read_trusted_chain(genesis)
    caveat = ""
    try:
        claimed = read_evidence_file(file)
        caveat = describe_assumed_voters(slot_of(claimed), trusted)
        conviction = check_evidence(claimed, genesis_block, trusted.memberships)
        return evidence_output(conviction, describe_assumption(claimed, trusted))
    except Violation as violation:
        return evidence_output(violation, caveat)
