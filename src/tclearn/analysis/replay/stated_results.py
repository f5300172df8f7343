"""Checks the results that a run states beside its ledger: its summary, tables and trace.

A repeated simulation writes all results by the code of a run, so a new result is compared without
being listed here, and a user's own files are never read. `stated_scores` needs no simulation.

A signed manifest would prove nothing, because whoever has the folder has the keys. Digests in the
anchor would show that files are unchanged, but not that they are right. The price is that every
result must follow from the run's inputs alone.

Source: docs/spec/recomputation.md, results beside the ledger.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import fields, replace
from itertools import groupby
from pathlib import Path
from typing import Any, Final

from tclearn.crypto.digest import sha256
from tclearn.fl.readers.text import csv_text
from tclearn.formatting.humanize import abbreviate_names
from tclearn.ledger.audit.evidence_files import EVIDENCE_FOLDER
from tclearn.ledger.audit.finding import Finding
from tclearn.ledger.audit.summary import SUMMARY_FILE
from tclearn.ledger.audit.target import BLOBS_FOLDER, LEDGER_FOLDER
from tclearn.ledger.codes import Code
from tclearn.ledger.storage.barrier import BARRIER_FILE
from tclearn.ledger.storage.blobs import BLOB_SIZE_MAX, KEY_FILE
from tclearn.ledger.storage.durability import read_regular
from tclearn.simulation.coalition.evaluation import BASELINE_FAILED
from tclearn.simulation.coalition.outcome import Outcome
from tclearn.simulation.coalition.workers import Workers
from tclearn.simulation.engine.directory import TRACE_FILE
from tclearn.simulation.engine.findings import Ending, Status
from tclearn.simulation.engine.resume_point import BARRIER_FOLDER
from tclearn.simulation.runs.errors import ReportError
from tclearn.simulation.runs.measurements.performance_files import tabulate_scores
from tclearn.simulation.runs.reading.inputs import RunInputs
from tclearn.simulation.runs.stored.preprocessing_file import PREPROCESSING_FILE, parse_content
from tclearn.simulation.runs.summary import (
    FAILED,
    RUNNING,
    Summary,
    read_summary_json,
    read_summary_or_unknown,
)
from tclearn.simulation.runs.summary_parts.performance import PREDICTIONS_FILE, SCORES_FILE
from tclearn.simulation.runs.writing.baseline_kernels import find_other_kernels
from tclearn.simulation.runs.writing.measuring import begin_summary, write_results
from tclearn.simulation.screening.result import Screening
from tclearn.simulation.screening.trial import predict_screening

from .differences import simulation_causes
from .repetition import Repetition
from .report import ReplayReportBuilder
from .stated_values import Mismatch, compare_csv, compare_json, format_value

_OF_THE_PROCESS: Final = (
    "started",
    "repeat",
    "notes",
    "environment",
    "resumed_in",
    "sources",
    "signatures.provider",
)
"""The keys of a summary that describe the process which made the run."""
_ALWAYS_STATED: Final = (
    "the start time, command, environment, sources, signature library, description and expectations"
)
_SKIPPED: Final = frozenset(
    {
        LEDGER_FOLDER,
        BLOBS_FOLDER,
        EVIDENCE_FOLDER,
        KEY_FILE,
        BARRIER_FOLDER,
        BARRIER_FILE,
        TRACE_FILE,
    }
)
"""The entries of a run that have checks of their own, or only serve to resume it."""
_OF_BASELINES: Final = {
    SUMMARY_FILE: re.compile(
        r"(warnings|gain|trigger_control|trigger_at_cut_off\.1)\b"
        r"|test_score\.(?!coalition)|performance\.scores\.\d+\.baselines\."
    ),
    SCORES_FILE: re.compile(r"row \d+, (baseline|own)_"),
}
"""By file, the beginnings of the places whose values depend on the baselines."""
_KEYS_MAX: Final = 10
"""The most keys that a sentence names."""


def is_cut_short(stated: Summary) -> bool:
    """Whether a run stopped at a moment that no simulation can repeat.

    Such a run has no scores by site. One that states them is compared, whatever its status says.
    """
    return stated.status in (RUNNING, FAILED, Ending.INTERRUPTED) and stated.performance is None


def compare_results(
    run: Path,
    repetition: Repetition,
    inputs: RunInputs,
    tally: ReplayReportBuilder,
    workers: Workers,
) -> None:
    """Write the results of a simulation that gave the recorded blocks, and compare the run's."""
    scenario, coalition, scratch = inputs.scenario, inputs.coalition, repetition.directory
    beginning = replace(begin_summary(scenario, coalition), resumed_at=repetition.resumed_at)
    stated = read_summary_or_unknown(run)
    outcome = _with_expectations(repetition.outcome, stated)
    summary = write_results(
        scratch, scenario, coalition, beginning, outcome, workers, repetition.meter
    )
    # Every key is present, so that a difference is reported under its plain name.
    ours = dict.fromkeys(field.name for field in fields(summary)) | summary.as_json()
    unrepeatable: tuple[str, ...] = _OF_THE_PROCESS
    # Notes follow from what the author wrote, which the stored scenario does not tell.
    tally.stated = f"the notes on settings, {_ALWAYS_STATED}" if stated.notes else _ALWAYS_STATED
    if predicted := _predict_screening(inputs, outcome, stated):
        others = [field.name for field in fields(Screening) if field.name not in predicted]
        ours["screening"] = predicted | dict.fromkeys(others)
        places = tuple(f"screening.{name}" for name in others)
        unrepeatable += places
        tally.stated = ", ".join((*places, tally.stated))
    causes = find_other_kernels(stated, scenario, coalition, workers)
    has_other_kernels = bool(causes)
    has_other_baselines = _list_failed_baselines(stated) != _list_failed_baselines(summary)
    if has_other_baselines:
        causes.append("a baseline that failed on one machine only, as for lack of memory")

    def is_excused(file: str, mismatch: Mismatch) -> bool:
        if not _OF_BASELINES[file].match(mismatch.place):
            return False
        return has_other_kernels or (file == SUMMARY_FILE and _may_follow_from_failure(mismatch))

    def report(file: str, mismatches: Iterable[Mismatch]) -> None:
        if causes and file in _OF_BASELINES:
            listed = list(mismatches)
            excusable = [mismatch for mismatch in listed if is_excused(file, mismatch)]
            report_mismatches(file, excusable, inputs, tally, causes)
            mismatches = [mismatch for mismatch in listed if not is_excused(file, mismatch)]
        report_mismatches(file, mismatches, inputs, tally)

    try:
        mismatches = compare_json("", ours, read_summary_json(run))
    except ReportError as error:
        tally.leave(f"{SUMMARY_FILE} was not compared: {error}")
    else:
        results = [mismatch for mismatch in mismatches if mismatch.place not in unrepeatable]
        kept = _pass_over_absent(SUMMARY_FILE, results, inputs, tally)
        for _, of_one_key in groupby(kept, lambda mismatch: mismatch.place.partition(".")[0]):
            report(SUMMARY_FILE, of_one_key)
    for name in _list_results(scratch.path):
        if name == PREPROCESSING_FILE and not (run / name).exists():
            continue  # it states nothing, because the preprocessing is then fitted again
        if name == SCORES_FILE and has_other_baselines and stated.performance is not None:
            # It may have other columns than ours, but must repeat the summary, which was compared.
            table = csv_text(tabulate_scores(stated.performance.scores))
            (scratch.path / name).write_bytes(table.encode())
        try:
            mismatches = _compare_file(scratch.path / name, run / name)
            report(name, _pass_over_absent(name, mismatches, inputs, tally))
        except OSError as error:
            tally.leave(describe_unread(name, error))


def _list_failed_baselines(summary: Summary) -> list[str]:
    return [warning for warning in summary.warnings or () if BASELINE_FAILED in warning]


def _may_follow_from_failure(mismatch: Mismatch) -> bool:
    """A baseline that fails loses its scores, and changes no score of another one."""
    is_score = mismatch.place.startswith(("test_score.", "performance."))
    return not is_score or mismatch.ours is None or mismatch.theirs is None


def _pass_over_absent(
    file: str, mismatches: Iterable[Mismatch], inputs: RunInputs, tally: ReplayReportBuilder
) -> Iterator[Mismatch]:
    """Leave out the keys and columns that a file by another version lacks: it states nothing."""
    absent = []
    for mismatch in mismatches:
        if mismatch.is_absent and inputs.other_sources:
            absent.append(mismatch.place)
        else:
            yield mismatch
    if absent:
        tally.limit(f"Another version wrote {file}, without {abbreviate_names(absent, _KEYS_MAX)}.")


def describe_unread(file: str, error: OSError) -> str:
    """The reason why a file leaves an audit incomplete."""
    return f"{file} is missing or unreadable, and was not compared: {error.strerror}"


def report_mismatches(
    file: str,
    mismatches: Iterable[Mismatch],
    inputs: RunInputs,
    tally: ReplayReportBuilder,
    own_causes: Sequence[str] = (),
) -> None:
    """Report the first of some differences that exceeds rounding, or else the rounding.

    Args:
        own_causes: Innocent reasons for a difference that hold only for these values.
    """
    rounded = None
    for mismatch in mismatches:
        if mismatch.is_rounding:
            rounded = rounded or mismatch
            continue
        if causes := [*simulation_causes(inputs), *own_causes]:
            tally.not_reproduced(f"{mismatch.place} of {file}", causes)
            if not inputs.coalition.plan.model.is_portable:
                tally.may_be_rounding |= bool(inputs.other_environment)
        else:
            tally.add(make_finding(file, mismatch))
        return
    if rounded is not None:
        tally.limit(f"{file} is equal only up to the seventh digit, as in {rounded.place}.")


def _predict_screening(inputs: RunInputs, outcome: Outcome, stated: Summary) -> dict[str, Any]:
    """The results of a screening that need no encryption, which has fresh randomness."""
    scenario, cohort = inputs.scenario, inputs.coalition.cohort
    if scenario.screening is None:
        return {}
    worst_error = 0.0 if stated.screening is None else stated.screening.worst_error
    count = scenario.screening.patients
    return predict_screening(cohort, outcome.model, count, scenario.seed, worst_error)


def _with_expectations(outcome: Outcome, stated: Summary) -> Outcome:
    """Take the expectations from the summary: those in the scenario's file may be edited."""
    expected = dict(outcome.expected)
    for invariant in expected:
        result = stated.verdicts.get(invariant.value)
        if result is not None and result.expected in tuple(Status):
            expected[invariant] = Status(result.expected)
    return replace(outcome, expected=expected)


def _list_results(scratch: Path) -> Iterator[str]:
    for entry in sorted(scratch.iterdir()):
        if entry.name not in _SKIPPED:
            files = filter(Path.is_file, sorted(entry.rglob("*"))) if entry.is_dir() else [entry]
            yield from (file.relative_to(scratch).as_posix() for file in files)


def _compare_file(ours: Path, theirs: Path) -> Iterator[Mismatch]:
    """Yield the differences of two files, or raise `OSError`."""
    expected, actual = ours.read_bytes(), read_regular(theirs, BLOB_SIZE_MAX)
    if expected == actual:
        return
    if ours.suffix == ".csv":
        yield from compare_csv(expected, actual)
    elif ours.name == PREPROCESSING_FILE and (mismatches := _compare_content(expected, actual)):
        yield from mismatches
    else:
        yield Mismatch("the SHA-256", sha256(expected).hex(), sha256(actual).hex())


def _compare_content(ours: bytes, theirs: bytes) -> list[Mismatch]:
    """The differences of two stored preprocessings, but for the digest, which rounding changes."""
    try:
        return list(compare_json("", parse_content(ours), parse_content(theirs)))
    except (ValueError, LookupError, TypeError, RecursionError):
        return []  # the files then differ as wholes


def make_finding(file: str, mismatch: Mismatch) -> Finding:
    """The finding for a value of a file beside the ledger."""
    expected, found = format_value(mismatch.ours), format_value(mismatch.theirs)
    # A report is passed on, and these values may be a patient's.
    if file in (PREDICTIONS_FILE, PREPROCESSING_FILE):
        expected, found = "as it is computed here", "another"
    return Finding(
        code=Code.SUMMARY_DIFFERS if file == SUMMARY_FILE else Code.RESULT_DIFFERS,
        level="LA",
        node=None,
        height=None,
        file=file,
        offset=None,
        expected=f"{mismatch.place} {expected}",
        found=found,
    )
