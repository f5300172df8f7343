"""Reviews the user's files before new training starts: in a run, a study or a threshold.

Opening and auditing stored results never come here, nor does resuming a run. A study or threshold
resumes only under the version that has reviewed it. So a new refusal breaks no stored result.
"""

from collections.abc import Callable, Iterable
from contextlib import suppress

from tclearn.config.errors import DataMismatchError
from tclearn.config.scenario import Scenario
from tclearn.config.schema.data_section import DataSection
from tclearn.errors import Error
from tclearn.fl.data.advice.column_warnings import DataWarnings, collect_warnings
from tclearn.fl.errors import DataError
from tclearn.fl.readers.suffixes import TABLE_SUFFIXES, suffix_of
from tclearn.fl.tasks import CLASSIFICATION, TASKS

from .data import account_for_rows, read_data, remark_on_lost_categories
from .data_digest import describe_reading
from .site_files import read_site_tables
from .table_spec import build_table_spec


def review_data(scenarios: Iterable[Scenario], warn: Callable[[str], None]) -> tuple[str, ...]:
    """Pass each warning on the data to `warn` once, and return the notes that results store.

    Of the scenarios that read the same data in the same way, the first is reviewed in full. The
    others add their remarks on arrivals and withdrawals; a study's plan notes lost categories.

    Raises:
        DataError: The data cannot be read.
        DataMismatchError: The rows of a patient would be split, or do not fit the scenario.
    """
    by_reading: dict[tuple[str, str], dict[str, Scenario]] = {}
    for scenario in scenarios:
        if scenario.data.files:
            timelines = by_reading.setdefault((describe_reading(scenario.data), scenario.task), {})
            timelines.setdefault(_describe_timeline(scenario), scenario)
    found = []
    for timelines in by_reading.values():
        first, *others = timelines.values()
        refuse_undeclared_patients(first.data)
        found.append(scenario_warnings(first))
        for scenario in others:
            with suppress(Error):  # the check of the study's cells reports it, and names the cell
                _, remarks = account_for_rows(scenario, read_data(scenario.data))
                found.append(DataWarnings(_name_section(remarks)))
    for message in dict.fromkeys(message for warnings in found for message in warnings.messages):
        warn(message)
    return tuple(dict.fromkeys(note for warnings in found for note in warnings.notes))


def _describe_timeline(scenario: Scenario) -> str:
    """A text that is equal for scenarios whose rows arrive and are withdrawn in the same rounds."""
    keys = scenario.model_dump_json(include={"rounds", "withdraw"})
    return keys + scenario.data.model_dump_json(include={"arrivals"})


def refuse_undeclared_patients(data: DataSection, *, is_frame: bool = False) -> None:
    """Raise `DataMismatchError` if `data` omits the patients of a table with several rows each.

    Args:
        is_frame: Whether the table was a data frame. All of its text columns are declared as
            categories, so that tells nothing about them.
    """
    is_table = any(suffix_of(path) in TABLE_SUFFIXES for path in data.files.values())
    if not is_table or data.patient is not None:
        return
    from tclearn.fl.data.advice.declaring import list_kept_features  # Arrow loads here
    from tclearn.fl.data.advice.patient_search import find_undeclared_patients

    dataset, spec = read_data(data), build_table_spec(data)
    table, _ = read_site_tables(data.files, spec)
    kept = list_kept_features(spec).difference(spec.categories if is_frame else ())
    found = find_undeclared_patients(dataset, table, spec, confirmed=data.confirmed, kept=kept)
    if found is None:
        return
    name, reason = found
    remedy = f"give patient={name!r}" if is_frame else f"set data.patient to {name!r}"
    if name in spec.drop:
        remedy += " instead of dropping it"
    raise DataMismatchError(
        ("data", "patient"),
        f"{name!r} seems to identify patients, because {reason}. A model would be scored on "
        f"patients that it was trained on; {remedy}, or list it under data.confirmed if it is no "
        "patient's id",
    )


def data_warnings(data: DataSection, task: str = CLASSIFICATION.name) -> DataWarnings:
    """Return what was skipped in the files of a scenario, names that may be misread, and leaks."""
    if not data.files:
        return DataWarnings()
    dataset = read_data(data)
    if task in TASKS:  # a warning runs no code
        with suppress(DataError):  # the run reports it
            dataset = dataset.with_task(TASKS[task])
    messages, notes = collect_warnings(dataset, data.label_column, data.confirmed)
    return DataWarnings(_name_section(messages), _name_section(notes))


def scenario_warnings(scenario: Scenario) -> DataWarnings:
    """Return `data_warnings`, and the remarks on how a run uses the rows of the user's files."""
    if not scenario.data.files:
        return DataWarnings()
    messages, notes = data_warnings(scenario.data, scenario.task)
    dataset = read_data(scenario.data)
    _, remarks = account_for_rows(scenario, dataset)
    remarks += tuple(remark_on_lost_categories(scenario, dataset))
    return DataWarnings((*messages, *_name_section(remarks)), notes)


def _name_section(texts: Iterable[str]) -> tuple[str, ...]:
    return tuple(f"data: {text}" for text in texts)
