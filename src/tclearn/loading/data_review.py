"""Reviews the user's files before new training starts, as in a run, a study or a threshold.

They stop for all that `data check` would declare or stop for. Opening and auditing stored results
never come here, nor does resuming a run. A study or threshold resumes only under the version that
has reviewed it. So a new refusal breaks no stored result.
"""

import json
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any

import numpy as np

from tclearn.config.errors import DataMismatchError
from tclearn.config.scenario import Scenario
from tclearn.config.schema.data_section import EACH_ROW, DataSection
from tclearn.datasets.checks.column_warnings import examine_data
from tclearn.datasets.checks.presenting import SITE_DIFFERENCES, join_findings
from tclearn.datasets.checks.questions import ask_for_patients
from tclearn.datasets.checks.spellings import warn_of_site_names
from tclearn.datasets.files.walking import walk_folder
from tclearn.errors import Error
from tclearn.fl.data import Dataset
from tclearn.fl.data.findings import REMARK, Finding, Question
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


def review_data(scenarios: Iterable[Scenario], warn: Callable[[str], None]) -> None:
    """Refuse data that are not settled, and pass each remark on them to `warn` once.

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


def _describe_timeline(scenario: Scenario) -> str:
    """A text that is equal for scenarios whose rows arrive and are withdrawn in the same rounds."""
    keys = scenario.model_dump_json(include={"rounds", "withdraw"})
    return keys + scenario.data.model_dump_json(include={"arrivals"})


def _review(scenario: Scenario) -> Iterator[str]:
    """Yield the remarks on a scenario's files, unless they are refused."""
    data = scenario.data
    # The reader would refuse an undeclared column of ids, and advise dropping it.
    for question in list_patient_questions(data):
        raise DataMismatchError(
            ("data", "patient"),
            f"missing; {question.text}. The line to add under data is `patient: "
            f"{'PATTERN' if data.folders else 'COLUMN'}` or `patient: {EACH_ROW}`; with a data "
            "frame, give the argument patient",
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


def list_patient_questions(data: DataSection) -> list[Finding]:
    """Return the question who the patients are, if a table or a folder lacks the answer."""
    is_open = data.patient is None and (data.has_tables or data.folders)
    return [ask_for_patients(of_folder=bool(data.folders))] if is_open else []


def examine_section(data: DataSection, dataset: Dataset) -> list[Finding]:
    """Return the findings on the data that a section has read, which have their task."""
    spec = build_table_spec(data) if data.has_tables else None
    for site in data.folders:
        deque(walk_folder(data.files[site], is_new=True), maxlen=0)  # a site may be a broken link
    questions = list_patient_questions(data)
    if spec is not None and dataset.task.name == "survival":  # this concerns dropped rows too
        from tclearn.datasets.checks.target_inference import ask_about_survival  # Arrow loads here

        questions += filter(None, [ask_about_survival(*read_site_tables(data.files, spec))])
    return [*questions, *examine_data(dataset, spec, data.confirmed)]


def advise_on_scenario(data: DataSection, unsettled: Sequence[Finding]) -> str:
    """Introduce the findings that stop a run, with the settings that settle or confirm them."""
    from tclearn.datasets.checks.declaring import apply_declarations, list_declarations  # Arrow

    spec = build_table_spec(data)
    declared = apply_declarations(spec, list_declarations(unsettled))
    settings = [*list_answers(unsettled)]
    settings += _list_changes("data", as_scenario_keys(spec), as_scenario_keys(declared))
    advice = "Nothing can run, because a wrong guess would spoil the model. Settle each point below"
    if settings:
        advice += f", such as with {format_settings(settings)}"
    if confirmation := format_confirmation(data, unsettled):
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


def format_confirmation(data: DataSection, findings: Iterable[Finding]) -> str:
    """Return the setting that confirms some findings too; empty if it would change nothing."""
    names = [
        SITE_DIFFERENCES if finding.compares_sites else finding.name
        for finding in findings
        if not isinstance(finding.effect, Question)
    ]
    entries = json.dumps([*dict.fromkeys((*data.confirmed, *names))], ensure_ascii=False)
    return format_settings([f"data.confirmed={entries}"]) if {*names} - {*data.confirmed} else ""
