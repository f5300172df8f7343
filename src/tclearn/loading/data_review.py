"""Reviews the user's files before new training starts, as in a run, a study or a threshold.

They stop for all that `data check` would declare or stop for. Opening and auditing stored results
never come here, nor does resuming a run. A study or threshold resumes only under the version that
has reviewed it. So a new refusal breaks no stored result.
"""

import json
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final

import numpy as np

from tclearn.config.errors import DataMismatchError
from tclearn.config.scenario import BY_SITE, Scenario
from tclearn.config.schema.data_section import EACH_ROW, DataSection
from tclearn.datasets.checks.column_warnings import examine_data
from tclearn.datasets.checks.presenting import is_confirmable, join_findings, list_codes, name_entry
from tclearn.datasets.checks.questions import ask_for_patients
from tclearn.datasets.checks.spellings import warn_of_site_names
from tclearn.datasets.files.walking import walk_folder
from tclearn.errors import Error
from tclearn.fl.data import Dataset
from tclearn.fl.data.dataset import FOR_G, FOR_T
from tclearn.fl.data.findings import REMARK, STOP, Declaration, Finding, Question
from tclearn.fl.tasks import CLASSIFICATION, TASKS
from tclearn.formatting.settings import format_settings

from .data import (
    account_for_rows,
    apply_task,
    read_data,
    remark_on_lost_categories,
    remark_on_rare_classes,
)
from .data_digest import describe_reading
from .site_files import read_site_tables
from .table_spec import as_scenario_keys, build_table_spec
from .token_ids import holds_ids

_ROWS_PER_VALUE_MIN: Final = 5
"""Values that select fewer rows each, on average, can identify patients."""


def review_data(scenarios: Iterable[Scenario], warn: Callable[[str], None]) -> None:
    """Check users' data before training: refuse open problems, and pass each remark to `warn` once.

    Of the scenarios that read the same data in the same way, the first is reviewed in full. The
    others add their remarks on arrivals and withdrawals; a study's plan notes lost categories.

    Raises:
        DataError: The data cannot be read.
        DataMismatchError: A finding is neither settled nor confirmed, or the data do not fit.
    """
    by_reading: dict[tuple[str, str], dict[str, Scenario]] = {}
    for scenario in scenarios:
        if scenario.data.files:
            timelines = by_reading.setdefault((describe_reading(scenario.data), scenario.task), {})
            timelines.setdefault(_describe_timeline(scenario), scenario)
    remarks: list[str] = []
    for timelines in by_reading.values():
        first, *others = timelines.values()
        remarks += _review(first)
        for scenario in others:
            with suppress(Error):  # the check of the study's cells reports it, and names the cell
                remarks += account_for_rows(scenario, read_data(scenario.data))[1]
    for remark in dict.fromkeys(remarks):
        warn(f"data: {remark}")


def list_id_columns(sections: Iterable[DataSection]) -> Iterator[str | None]:
    """Yield the columns whose values may identify patients.

    These are `data.patient`, and any column that selects the test set or the shared validation set
    by values that have only a few rows each.

    Raises:
        DataError: The data cannot be read.
    """
    for data in {(describe_reading(data), data.patient): data for data in sections}.values():
        yield data.patient
        for choice, destination in (data.test, FOR_T), (data.global_rows, FOR_G):
            for column, values in choice.items():
                if len(values) > 1:
                    row_count = np.count_nonzero(read_data(data).reserved == destination)
                    if row_count < _ROWS_PER_VALUE_MIN * len(values):
                        yield column


def _describe_timeline(scenario: Scenario) -> str:
    """A text that is equal for scenarios whose rows arrive and are withdrawn in the same rounds."""
    keys = scenario.model_dump_json(include={"rounds", "withdraw"})
    return keys + scenario.data.model_dump_json(include={"arrivals"})


def _review(scenario: Scenario) -> Iterator[str]:
    """Check a scenario's data files: raise on an open problem, and otherwise yield the remarks."""
    data = scenario.data
    # The reader would refuse a table's undeclared column of ids, and advise dropping it.
    for question in list_patient_questions(data, read_data(data) if data.has_arrays else None):
        lines = dict.fromkeys((next(list_answers([question])).partition("=")[2], EACH_ROW))
        raise DataMismatchError(
            ("data", "patient"),
            f"missing; {question.text}. The line to add under data is "
            + " or ".join(f"`patient: {value}`" for value in lines)
            + "; with a data frame, give the argument patient" * data.has_tables,
        )
    dataset = read_data(data)
    if scenario.task in TASKS:  # a review runs no code
        dataset = apply_task(dataset, scenario.task)
    findings = examine_section(data, dataset)
    if unsettled := [finding for finding in findings if finding.effect != REMARK]:
        points = (f"\n- {message}" for message in join_findings(unsettled))
        raise DataMismatchError(
            ("data",), f"{advise_on_scenario(data, unsettled)}{''.join(points)}"
        )

    if dataset.patients is not None and data.patient is not None:
        yield f"{len(dataset)} rows of {len(np.unique(dataset.patients))} patients"
    yield from dataset.remarks
    yield from warn_of_site_names(dataset.site_names)
    yield from join_findings(finding for finding in findings if not finding.is_minor)
    yield from account_for_rows(scenario, dataset)[1]
    yield from remark_on_lost_categories(scenario, dataset)
    if scenario.task == CLASSIFICATION.name:
        yield from remark_on_rare_classes(scenario, dataset)


def list_patient_questions(data: DataSection, arrays: Dataset | None = None) -> list[Finding]:
    """Return a finding that asks which rows belong to one patient, unless that is known.

    The `data` section or the `arrays` may answer it, in which case the list is empty.
    """
    if data.patient is not None:
        return []
    if data.has_arrays and arrays is not None:
        has_test_set = arrays.reserved is not None and FOR_T in arrays.reserved
        return [ask_for_patients("arrays")] if arrays.patients is None and not has_test_set else []
    is_open = data.has_tables or data.folders
    return [ask_for_patients("folder" if data.folders else "table")] if is_open else []


def examine_section(data: DataSection, dataset: Dataset) -> list[Finding]:
    """Run the data checks on `dataset`, which was read from `data` and already has its task."""
    is_array = data.has_arrays and not dataset.image_shape
    is_array = is_array and (data.prepare.scale or not holds_ids(dataset))
    spec = build_table_spec(data) if data.has_tables or is_array else None
    for site in data.folders:
        deque(walk_folder(data.files[site], is_new=True), maxlen=0)  # a site may be a broken link
    questions = list_patient_questions(data, dataset)
    if (
        spec is not None and not is_array and dataset.task.name == "survival"
    ):  # this concerns dropped rows too
        from tclearn.datasets.checks.target_inference import ask_about_survival  # Arrow loads here

        questions += filter(None, [ask_about_survival(*read_site_tables(data.files, spec))])
    by_site = data.partition == BY_SITE
    findings = examine_data(
        dataset, spec, data.confirmed, is_array=is_array, are_hospitals=lambda _: by_site
    )
    return [*questions, *findings]


def advise_on_scenario(data: DataSection, unsettled: Sequence[Finding]) -> str:
    """Begin the error message for data with open problems, and name the settings that fix them."""
    advice = advise_on_stops(data, unsettled, list_answers(unsettled))
    return f"Nothing can run, because a wrong guess would spoil the model. {advice}"


def advise_on_stops(
    data: DataSection, stops: Sequence[Finding], answers: Iterable[str] = ()
) -> str:
    """Advise which settings resolve the blocking findings, or confirm the data as they are."""
    settings, advice = [*answers], "Settle each point below"
    if data.has_tables:
        from tclearn.datasets.checks.declaring import apply_declarations, list_declarations  # Arrow

        spec, drop = build_table_spec(data), Declaration("columns.drop", "")
        doubtful = (stop for stop in stops if stop.code in ("leak", "non-feature"))
        drops = [(stop.name, drop) for stop in doubtful if stop.effect == STOP]
        declared = apply_declarations(spec, [*list_declarations(stops), *drops])
        settings += _list_changes("data", as_scenario_keys(spec), as_scenario_keys(declared))
    elif not all(isinstance(stop.effect, Question) for stop in stops):
        advice = "Correct the files for each point below"
    if settings:
        advice += f", such as with {format_settings(settings)}"
    if confirmation := format_confirmation(data, stops):
        advice += f", or confirm the data as they are with {confirmation}"
    return advice


def _list_changes(path: str, old: Mapping[str, Any], new: Mapping[str, Any]) -> Iterator[str]:
    """Yield a setting for each key of `data`, or of `columns` and `missing`, with a new value."""
    for key in {**new, **old}:
        if path == "data" and key in ("columns", "missing"):
            yield from _list_changes(f"data.{key}", old.get(key, {}), new.get(key, {}))
        elif old.get(key) != new.get(key):
            value = new[key] if key in new else type(old[key])()
            yield f"{path}.{key}={json.dumps(value, ensure_ascii=False)}"


def list_answers(findings: Iterable[Finding]) -> Iterator[str]:
    """Yield the setting, with its placeholder, that answers each question among some findings."""
    return (entry.effect.setting for entry in findings if isinstance(entry.effect, Question))


def format_confirmation(data: DataSection, findings: Sequence[Finding]) -> str:
    """Format the settings that confirm `findings` as harmless; empty if they change nothing."""
    entries, real = [*data.confirmed], dict(data.missing.real)
    for finding in findings:
        if codes := list_codes(finding):
            real[finding.name] = (*real.get(finding.name, ()), *codes)
        elif is_confirmable(finding):
            # A name answers a column's gravest findings, whichever they are.
            is_plain = (
                finding.code not in ("no-id", "site-differences")
                and finding.name not in data.confirmed
            )
            entries.append(finding.name if is_plain else name_entry(finding))
    old = {"confirmed": [*data.confirmed], "missing": {"real": data.missing.real}}
    new = {"confirmed": [*dict.fromkeys(entries)], "missing": {"real": real}}
    settings = [*_list_changes("data", old, new)]
    return format_settings(settings) if settings else ""
