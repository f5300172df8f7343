"""Gives a run on a data frame the same guesses and warnings that `data check` gives for a file."""

from collections.abc import Iterator
from dataclasses import replace

from tclearn.config.scenario import Scenario
from tclearn.config.schema.data_section import DataSection
from tclearn.fl.data.advice.column_inference import InferredTable, infer_columns
from tclearn.fl.data.findings import join_findings
from tclearn.fl.data.sources import read_table
from tclearn.fl.errors import DataError
from tclearn.fl.readers.text import format_names

from .data_check import inspect_scenario_data
from .data_review import refuse_undeclared_patients
from .table_spec import build_table_spec


def review_frame(scenario: Scenario) -> tuple[Scenario, list[str]]:
    """Return the scenario with the frame's own test fold applied, and warnings about its data.

    Other guesses only cause a warning or an error, so that the caller decides what the model's
    inputs are.

    Raises:
        DataError: The data cannot be read.
        DataMismatchError: The rows of a patient would be split.
    """
    data = scenario.data
    refuse_undeclared_patients(data, is_frame=True)
    remarks = []
    if inferred := _infer(data):
        chooses_test_set = bool({"test", "test_fraction_ppm"} & data.model_fields_set)
        for name, values in () if chooses_test_set else inferred.spec.test.items():
            data = data.model_copy(update={"test": {name: values}})
            remarks.append(f"the rows with {format_names(values)} in {name!r} are the test set T")
        remarks += _remark_on_guesses(data, inferred)
    scenario = scenario.model_copy(update={"data": data})
    dictionary = inspect_scenario_data(scenario).dictionary
    remarks += dictionary.remarks
    roles = {entry.name: entry.role for entry in dictionary.entries}
    remarks += join_findings(
        finding
        for finding in dictionary.findings
        if not finding.is_minor or roles.get(finding.name) == "feature"
    )
    return scenario, [f"data: {remark}" for remark in remarks]


def _infer(data: DataSection) -> InferredTable | None:
    """What `data check` would propose; None if it finds nothing to learn from."""
    if len(data.files) != 1 or data.image is not None:
        return None
    (file,) = data.files.values()
    # Every text column of a frame is declared as categories, which would hide ids and folds.
    declared = replace(build_table_spec(data), categories=())
    try:
        table = read_table(file, declared)
        return infer_columns(
            table, file.stem, declared, only_label=not data.targets, confirmed=data.confirmed
        )
    except DataError:
        return None


def _remark_on_guesses(data: DataSection, inferred: InferredTable) -> Iterator[str]:
    spec = inferred.spec
    if spec.patient != data.patient_column:
        yield (
            f"{spec.patient!r} is a feature, but seems to identify patients: give "
            f"patient={spec.patient!r}, so that the rows of each stay in one set"
        )
    if spec.site != data.site:
        yield f"{spec.site!r} is a feature: if it names the hospitals, give site={spec.site!r}"
    for name in spec.test.keys() - data.test.keys():
        yield f"{name!r} is a feature, but seems to mark the test rows: drop it, or set data.test"
    if dropped := [name for name in spec.drop if name not in build_table_spec(data).drop]:
        names = ", ".join(map(repr, dropped))
        yield f"these columns are features here, but tclearn.check leaves them out: {names}"
    yield from (f"tclearn.check would say: {remark}" for remark in inferred.remarks)
