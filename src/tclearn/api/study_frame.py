"""Plans a study on a caller's data frame instead of the study's own data."""

from collections.abc import Mapping, Sequence
from copy import deepcopy
from dataclasses import replace
from pathlib import Path
from typing import Any

from pandas import DataFrame

from tclearn.config.overrides.changes import split_setting
from tclearn.config.parsing.document import Document, find
from tclearn.loading.scenario import complete_document
from tclearn.simulation.runs.writing.dataframe_input import use_frame
from tclearn.studies.definition.axes import list_settings
from tclearn.studies.definition.plan import StudyPlan, plan
from tclearn.studies.definition.source import StudyFile, study_from
from tclearn.studies.errors import StudyError


def plan_on_frame(
    document: Document,
    settings: Sequence[str],
    frame: DataFrame,
    roles: Mapping[str, str | None],
    place: Path,
) -> StudyPlan:
    """Save a data frame next to the folder `place`, and plan a study whose cells all train on it.

    Raises:
        ScenarioError: The study is invalid, or does not fit the frame.
    """
    # As in a run, the caller's settings of data and hospitals overrule what the frame implies.
    settings_before_frame = [
        setting for setting in settings if not _follows_frame(setting, document)
    ]
    settings_after_frame = [
        setting.removeprefix("scenario.")
        for setting in settings
        if setting not in settings_before_frame
    ]
    file = study_from(document, settings_before_frame, replaces_data=True)
    _check_uses_frame(file)
    tree: dict[str, Any] = deepcopy(dict(file.scenario))
    scenario = Document(document.file, tree, folder=file.folder, notes=file.document.notes)
    complete_document(scenario, use_frame(scenario, frame, place, roles, settings_after_frame))
    return plan(replace(file, scenario=tree))


def _follows_frame(setting: str, document: Document) -> bool:
    """Whether a setting changes the data or the hospitals of all cells."""
    key = split_setting(setting)[0].strip()
    section = key.removeprefix("scenario.").partition(".")[0]
    return section in ("data", "hospitals") and find(document.tree, ("sweep", key)) is None


def _check_uses_frame(file: StudyFile) -> None:
    """Reject a study that would ignore the data frame, so that its results cannot mislead."""
    if file.study.fidelity == "protocol":
        raise StudyError(
            f"{file.document.file}: at 'protocol' fidelity no model is trained, so the DataFrame "
            "cannot be used; omit 'data', or choose a study at 'learning' or 'full' fidelity"
        )
    for setting in list_settings(file.axes):
        names_source = isinstance(setting.value, str) or find(setting.value, ("source",))
        if setting.path == "data.source" or (setting.path == "data" and names_source):
            raise StudyError(
                f"{file.document.where(setting.origin)}: this axis would replace the DataFrame; "
                "remove the axis, or omit 'data'"
            )
