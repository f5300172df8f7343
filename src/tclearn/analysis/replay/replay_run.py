"""``tclearn replay``: repeats a run from its inputs, and compares all that it recorded.

It compares the blocks, the files that they name, the trace, the summary and tables. An unfinished
run, or a run up to a given slot, is compared with the beginning of the replay. Equal results
are the same under any version. Other sources or libraries may simulate otherwise, so under them a
difference is only not reproduced.
"""

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING

from tclearn.config.user_code.permission import code_is_allowed
from tclearn.exit_status import choose_status
from tclearn.formatting.shell import command_line
from tclearn.ledger.audit import audit_run
from tclearn.ledger.audit.finding import ACCEPT_ROUNDING, Finding
from tclearn.ledger.audit.permissions import describe_denied
from tclearn.ledger.audit.target import BLOBS_FOLDER, LEDGER_FOLDER
from tclearn.ledger.audit.twins import find_replicas
from tclearn.ledger.codes import Code
from tclearn.ledger.state import ChainState
from tclearn.ledger.storage.blobs import KEY_FILE, BlobStore
from tclearn.ledger.storage.folder_names import find_folder
from tclearn.ledger.storage.segments import CHECKPOINT_FILE
from tclearn.ledger.storage.tail import signed_size
from tclearn.simulation.engine.directory import TRACE_FILE, RunDirectory
from tclearn.simulation.engine.findings import Ending
from tclearn.simulation.runs.stored.walk import ChainStep, walk
from tclearn.simulation.runs.summary import read_summary_or_unknown

from .audit import main_group, rebuild_group_inputs
from .report import Progress, ReplayReportBuilder
from .traces import TraceComparison, check_trace

if TYPE_CHECKING:
    from tclearn.simulation.runs.reading.inputs import RunInputs

    from .timeline import Timeline

_End = tuple[int | None, str | None]
"""The height and the core hash of a replica's last valid block."""
_NOTHING: _End = (None, None)
_NO_LINE = "no line"
_STOP_SIGNAL = 15
"""The signal number that stops a replay that has gone far enough."""


@dataclass(frozen=True, slots=True)
class ReplicaPair:
    """One replica, as recorded and as replayed."""

    recorded_height: int | None
    """The height of the last valid recorded block; None if there is none."""
    recorded_head: str | None
    """The core hash of the last valid recorded block, in hexadecimal."""
    replayed_height: int | None
    replayed_head: str | None


@dataclass(frozen=True, slots=True)
class Replay:
    """The result of a replay."""

    status: str
    """The status that the run reports: ``finished``, ``interrupted`` …"""
    replayed: bool
    """Whether the run could be replayed at all."""
    whole: bool
    """Whether the replay went on to the end of the run."""
    trace: TraceComparison | None
    """The traces compared; None where there was nothing to compare."""
    stated_digest: str | None
    """The trace digest in the run's summary."""
    replayed_digest: str | None
    """The trace digest of the replay."""
    replicas: Mapping[str, ReplicaPair]
    """The recorded and replayed end of each replica, by the name of its folder."""
    findings: tuple[Finding, ...]
    """Where inputs, blocks, files or results differ."""
    unchecked: tuple[str, ...]
    """The parts that could not be compared, with reasons."""
    comparable: bool = True
    """Whether the replay had to match: it had the run's build of tclearn, libraries and inputs."""
    limits: tuple[str, ...] = ()
    """Caveats about results that were not verified; they do not change the exit status."""
    rounding_command: str | None = None
    """An audit command that tolerates rounding, if rounding may explain the differences."""

    @property
    def differences(self) -> tuple[str, ...]:
        """The differences, the earliest first."""
        findings = tuple(str(finding) for finding in self.findings)
        trace = self.trace
        if trace is None:
            return findings
        if trace.parting is not None and self.comparable:
            expected, recorded = trace.parting.replayed, trace.parting.recorded
            line = f"line {trace.parting.line} of {TRACE_FILE}"
            return (
                f"{line}: expected {expected or _NO_LINE}, found {recorded or _NO_LINE}",
                *findings,
            )
        if self.stated_digest not in (None, trace.recorded):
            stated = f"the digest {self.stated_digest} that run.json reports"
            return (f"{TRACE_FILE}: expected {stated}, found {trace.recorded}", *findings)
        return findings

    @property
    def exit_status(self) -> int:
        """0 if all is equal, 1 if something differs, 3 if not all could be compared."""
        is_compared = self.replayed and not self.unchecked
        return choose_status(has_failed=bool(self.differences), is_decided=is_compared).value


def replay(
    run: Path, progress: Progress, timeline: "Timeline | None" = None, data: Path | None = None
) -> Replay:
    """Do a run again and compare it with what it recorded. Nothing is written into the run.

    Args:
        run: The run directory.
        progress: Receives the current task, the work done, and the total.
        timeline: Keeps what happened to some hospitals; where it has a last slot, the replay ends
            there.
        data: The data set of the run, if it has moved.

    Raises:
        ScenarioError: `data` is not the data set of the run.
        StoreError: When ``run`` is not a run directory, a file cannot be read, or there is no room
            for the replay.
    """
    from .repetition import can_simulate

    tally = ReplayReportBuilder()
    folders = find_replicas(run).folders
    group = main_group(run, tally)
    inputs = (
        None
        if group is None
        else rebuild_group_inputs(run, group, tally, data, is_only_genesis=True)
    )
    if group is None or inputs is None or not can_simulate(inputs, tally):
        return _not_replayed(run, folders, tally)
    result = _replay(run, folders, group.replicas, inputs, tally, progress, timeline)
    if not tally.may_be_rounding or result.differences:
        return result
    words = ["tclearn", "audit", str(run), "--level", "L5", *ACCEPT_ROUNDING]
    words += [] if data is None else ["--data", str(data)]
    words += ["--allow-code"] if code_is_allowed() else []
    return replace(result, rounding_command=command_line(words))


def _replay(
    run: Path,
    folders: Mapping[str, Path],
    replicas: Sequence[Path],
    inputs: "RunInputs",
    tally: ReplayReportBuilder,
    progress: Progress,
    timeline: "Timeline | None",
) -> Replay:
    from tclearn.simulation.coalition.workers import NO_WORKERS

    from .differences import simulation_causes
    from .repetition import replay_in_scratch
    from .rerun import compare_replicas
    from .stated_results import compare_results, is_cut_short
    from .stated_scores import check_test_scores

    stated = read_summary_or_unknown(run)
    status = stated.status
    states = {name: _read_last_state(folder) for name, folder in folders.items()}
    recorded = {name: _describe_end(state) for name, state in states.items()}
    last = max((height for height, _ in recorded.values() if height is not None), default=0)
    until = None if timeline is None else timeline.until
    reached = 0

    def show(what: str, done: int, total: int) -> None:
        nonlocal reached
        reached = max(reached, done)
        progress(what, done, total)

    def stopped() -> int | None:
        if timeline is not None and until is not None:
            enough = timeline.complete
        else:
            enough = is_cut_short(stated) and reached > last
        return _STOP_SIGNAL if enough else None

    with replay_in_scratch(inputs, show, stopped, timeline, stated=stated) as repetition:
        scratch, outcome = repetition.directory, repetition.outcome
        whole = outcome.stopped_by is None and not is_cut_short(stated)
        has_same_blocks = compare_replicas(run, replicas, scratch, inputs, tally, whole=whole)
        trace = check_trace(run, scratch.trace, tally, whole=whole)
        if has_same_blocks:
            _check_files(run, tally, with_summary=is_cut_short(stated))
        if has_same_blocks and whole:
            instances = [row.instance for row in outcome.instances]
            _check_checkpoints(run, folders, instances, scratch, tally)
            compare_results(run, repetition, inputs, tally, NO_WORKERS, trace)
        elif has_same_blocks and is_cut_short(stated):
            check_test_scores(run, [state for state in states.values() if state], inputs, tally)
        ends = {row.instance: (row.height, row.chain_head.hex()) for row in outcome.instances}
    causes = simulation_causes(inputs) if has_same_blocks else tally.causes
    if causes and trace is not None and trace.parting is not None:
        needed_ppm = math.inf if has_same_blocks else 0  # set by the block comparison
        tally.not_reproduced(f"{TRACE_FILE} from line {trace.parting.line} on", causes, needed_ppm)
    if status not in frozenset(Ending):
        tally.note_unchecked(
            f"the run reports that it is {status}: a truncated ledger would look the same"
        )
    names = {find_folder(run / LEDGER_FOLDER, instance).name: end for instance, end in ends.items()}
    pairs = {
        name: ReplicaPair(*recorded.get(name, _NOTHING), *names.get(name, _NOTHING))
        for name in sorted(recorded.keys() | names.keys())
    }
    digest, report = outcome.trace_digest.hex(), tally.report()
    compared = (trace, stated.trace_digest, digest, pairs, report.findings, report.unchecked)
    return Replay(status, True, whole, *compared, comparable=not causes, limits=report.limits)


def _not_replayed(run: Path, folders: Mapping[str, Path], tally: ReplayReportBuilder) -> Replay:
    ends = {name: _describe_end(_read_last_state(folder)) for name, folder in folders.items()}
    pairs = {name: ReplicaPair(*end, *_NOTHING) for name, end in ends.items()}
    report, stated = tally.report(), read_summary_or_unknown(run)
    compared = (stated.trace_digest, None, pairs, report.findings, report.unchecked)
    return Replay(stated.status, False, False, None, *compared)


def _check_files(run: Path, tally: ReplayReportBuilder, *, with_summary: bool) -> None:
    """Audit what equal block hashes do not cover: the signatures, and the files that blocks name.

    With `with_summary`, the chain heads and counts in run.json are checked too. That is needed for
    an interrupted run, whose summary no simulation reproduces.
    """
    if BlobStore(run / BLOBS_FOLDER).locked:
        tally.note_unchecked(f"the models are encrypted, and the run has no {KEY_FILE}")
    report = audit_run(run)
    for gap in describe_denied(report.denied):
        tally.note_unchecked(gap)
    damaged = {damage.replica for damage in report.damaged}
    for finding in report.findings:
        # A hospital's own lie is a finding too, but no difference: the replay repeats it.
        is_altered = finding.node in damaged and finding.level != "LA" and not finding.culprits
        is_misstated = with_summary and finding.code == Code.SUMMARY_DIFFERS
        if is_altered or is_misstated or finding.code.startswith("BLOB_"):
            tally.add(finding)


def _check_checkpoints(
    run: Path,
    folders: Mapping[str, Path],
    instances: Sequence[str],
    scratch: RunDirectory,
    tally: ReplayReportBuilder,
) -> None:
    """Name the replicas whose newest checkpoint covers fewer blocks than that of the replay."""
    names = []
    for instance in instances:
        usual = find_folder(run / LEDGER_FOLDER, instance)
        replica = folders.get(usual.name, usual)
        replayed_size = signed_size([scratch.ledger(instance) / CHECKPOINT_FILE])
        if signed_size([replica / CHECKPOINT_FILE]) < replayed_size:
            names.append(replica.name)
    if names:
        tally.note_unchecked(f"the last checkpoint of {', '.join(names)} is missing or unreadable")


def _read_last_state(directory: Path) -> ChainState | None:
    """Return the chain state after a replica's last valid block; None if it has none."""
    state = None
    for step in walk(directory):
        if isinstance(step, ChainStep):
            state = step.after
    return state


def _describe_end(state: ChainState | None) -> _End:
    return _NOTHING if state is None else (state.height, state.head.hex())
