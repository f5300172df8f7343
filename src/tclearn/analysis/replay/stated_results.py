"""Checks the results that a run states beside its ledger: its summary, tables and trace.

Any version scores the final model on T again. A repeated simulation writes all results by the code
of a run, so a new result is compared without being listed here, and a user's own files are never
read. Source: docs/auditing.md, results beside the ledger.
"""

from collections.abc import Collection, Iterable, Iterator
from dataclasses import fields, replace
from functools import partial
from itertools import groupby
from pathlib import Path
from typing import Any, Final

from tclearn.crypto.digest import sha256
from tclearn.fl.errors import WeightsError
from tclearn.fl.model import from_bytes
from tclearn.ledger.audit.evidence_files import EVIDENCE_FOLDER
from tclearn.ledger.audit.finding import Finding
from tclearn.ledger.audit.summary import OTHER_RESULTS, SUMMARY_FILE
from tclearn.ledger.audit.target import BLOBS_FOLDER, LEDGER_FOLDER
from tclearn.ledger.errors import BlobError
from tclearn.ledger.state import ChainState
from tclearn.ledger.storage.barrier import BARRIER_FILE
from tclearn.ledger.storage.blobs import BLOB_SIZE_MAX, KEY_FILE, BlobStore
from tclearn.ledger.storage.durability import read_regular
from tclearn.simulation.coalition.held_out import score_held_out
from tclearn.simulation.coalition.learning.scorable import reported_score
from tclearn.simulation.coalition.outcome import Outcome
from tclearn.simulation.coalition.workers import Workers
from tclearn.simulation.engine.directory import TRACE_FILE
from tclearn.simulation.engine.findings import Ending, Status
from tclearn.simulation.engine.resume_point import BARRIER_FOLDER
from tclearn.simulation.runs.errors import ReportError
from tclearn.simulation.runs.reading.inputs import RunInputs
from tclearn.simulation.runs.summary import (
    FAILED,
    RUNNING,
    Summary,
    read_summary_json,
    read_summary_or_unknown,
)
from tclearn.simulation.runs.summary_parts.performance import PREDICTIONS_FILE
from tclearn.simulation.runs.writing.measuring import begin_summary, write_results
from tclearn.simulation.screening.result import Screening
from tclearn.simulation.screening.trial import predict_screening

from .differences import innocent_causes, simulation_causes
from .repetition import Repetition
from .report import ReplayReportBuilder
from .rounding import Gap, SetRounding, measure_rounding
from .stated_values import Mismatch, compare_csv, compare_json, format_value

_OF_THE_PROCESS: Final = ("started", "repeat", "environment", "sources", "signatures.provider")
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


def check_test_score(
    run: Path, ends: Collection[ChainState], inputs: RunInputs, tally: ReplayReportBuilder
) -> None:
    """Score the model at the stated head of the chain on T, and compare the stated score."""
    stated = read_summary_or_unknown(run)
    theirs = (stated.test_score or {}).get("coalition")
    coalition = inputs.coalition
    spec, test_set = coalition.plan.model, coalition.cohort.test_set
    if theirs is None or not len(test_set):
        return
    end = next((each for each in ends if each.head.hex() == stated.chain_head), None)
    if end is None:
        # A false head among stated replicas is a finding of level L1.
        if stated.chain_head is None or stated.replicas is None:
            tally.leave(f"the score on T was not compared: {SUMMARY_FILE} names no replica's head")
        return
    if any(each.accepted_count > end.accepted_count for each in ends):
        tally.limit(
            f"The score on T refers to height {end.height}. Other replicas have later models."
        )
    try:
        weights = from_bytes(spec, BlobStore(run / BLOBS_FOLDER).get(end.model.file))
    except (BlobError, WeightsError):
        return  # a finding of level L3
    ours = score_held_out(coalition, weights).score_ppm
    if ours == theirs:
        tally.stated = f"the scores on T other than test_score.coalition, {OTHER_RESULTS}"
        return
    score = reported_score(spec.task, coalition.plan.thresholds.score)
    measure = partial(measure_rounding, spec, weights, test_set, score)
    both = f"{ours} millionths here, and {theirs} in {SUMMARY_FILE}"
    if SetRounding(score, len(test_set), measure).grade(ours - theirs) is Gap.ROUNDING:
        tally.limit(f"The score on T is equal only up to rounding: {both}.")
    elif causes := innocent_causes(inputs):
        tally.not_reproduced(f"the score on T, which is {both}", causes)
    else:
        tally.add(_make_finding(SUMMARY_FILE, Mismatch("test_score.coalition", ours, theirs)))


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
    ours = dict.fromkeys(each.name for each in fields(summary)) | summary.as_json()
    unrepeatable: tuple[str, ...] = _OF_THE_PROCESS
    tally.stated = _ALWAYS_STATED
    if predicted := _predict_screening(inputs, outcome, stated):
        others = [each.name for each in fields(Screening) if each.name not in predicted]
        ours["screening"] = predicted | dict.fromkeys(others)
        places = tuple(f"screening.{each}" for each in others)
        unrepeatable += places
        tally.stated = ", ".join((*places, _ALWAYS_STATED))
    try:
        mismatches = compare_json("", ours, read_summary_json(run))
    except ReportError as error:
        tally.leave(f"{SUMMARY_FILE} was not compared: {error}")
    else:
        results = (each for each in mismatches if each.place not in unrepeatable)
        for _, of_one_key in groupby(results, lambda each: each.place.partition(".")[0]):
            report_mismatches(SUMMARY_FILE, of_one_key, inputs, tally)
    for name in _list_results(scratch.path):
        try:
            report_mismatches(name, _compare_file(scratch.path / name, run / name), inputs, tally)
        except OSError as error:
            tally.leave(f"{name} is missing or unreadable, and was not compared: {error.strerror}")


def report_mismatches(
    file: str, mismatches: Iterable[Mismatch], inputs: RunInputs, tally: ReplayReportBuilder
) -> None:
    """Report the first of some differences that exceeds rounding, or else the rounding."""
    rounded = None
    for each in mismatches:
        if each.is_rounding:
            rounded = rounded or each
            continue
        if causes := simulation_causes(inputs):
            tally.not_reproduced(f"{each.place} of {file}", causes)
        else:
            tally.add(_make_finding(file, each))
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
            yield from (each.relative_to(scratch).as_posix() for each in files)


def _compare_file(ours: Path, theirs: Path) -> Iterator[Mismatch]:
    """Yield the differences of two files, or raise `OSError`."""
    expected, actual = ours.read_bytes(), read_regular(theirs, BLOB_SIZE_MAX)
    if expected == actual:
        return
    if ours.suffix == ".csv":
        yield from compare_csv(expected, actual)
    else:
        yield Mismatch("the SHA-256", sha256(expected).hex(), sha256(actual).hex())


def _make_finding(file: str, mismatch: Mismatch) -> Finding:
    expected, found = format_value(mismatch.ours), format_value(mismatch.theirs)
    if file == PREDICTIONS_FILE:  # a report is passed on, and these values are a patient's
        expected, found = "as it is computed here", "another"
    return Finding(
        code="SUMMARY_DIFFERS" if file == SUMMARY_FILE else "RESULT_DIFFERS",
        level="LA",
        node=None,
        height=None,
        file=file,
        offset=None,
        expected=f"{mismatch.place} {expected}",
        found=found,
    )
