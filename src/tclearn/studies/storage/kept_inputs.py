"""The copies that a study keeps of its input files, so that its folder reproduces it anywhere.

Code is kept with its siblings. Patients' data are never copied, and neither are checkpoints, which
may be such data. Both are identified by their paths and digests.
"""

from collections.abc import Collection, Iterator
from functools import cache
from pathlib import Path
from typing import Any

from tclearn.config.parsing.document import at, matches
from tclearn.config.scenario import Scenario
from tclearn.config.schema.models import ModuleModel
from tclearn.config.user_code.plugin_checkpoints import find_by_path, find_named
from tclearn.config.user_code.plugin_homes import RECORD_SUFFIX, find_home, record_checkpoints
from tclearn.config.user_code.plugin_refs import file_part, is_plugin
from tclearn.loading.data_digest import source_digest
from tclearn.loading.scenario import FILES, is_data, iter_files
from tclearn.simulation.runs.stored.recorded import add_copy

from ..definition.effective import resolve_plan
from ..definition.family import Family
from ..definition.plan import StudyPlan
from .store import INPUTS_FOLDER


def collect_inputs(plan: StudyPlan) -> tuple[dict[str, Any], dict[str, bytes]]:
    """Return the study with the paths of its copies, and the content of each copy by its path.

    The paths of data and checkpoints are still absolute; see `data_paths`.

    Raises:
        ScenarioError: A file cannot be read.
    """
    # The arguments of a model may name checkpoints.
    arguments: dict[str, dict[str, None]] = {}
    for file, scenario in _list_files(plan):
        model = scenario.model
        values = model.arguments.values() if isinstance(model, ModuleModel) else ()
        texts = (value for value in values if isinstance(value, str))
        arguments.setdefault(file, {}).update(dict.fromkeys(texts))
    files: dict[str, bytes | None] = {}

    @cache
    def keep(file: str) -> str:
        if file not in arguments:
            return file
        record = _record_checkpoints(Path(file), arguments[file])
        # Results name code by its file, so its copy must have that name.
        return f"{INPUTS_FOLDER}/{add_copy(Path(file), record, files, keeps_name=is_plugin(file))}"

    study = resolve_plan(plan, keep)
    if plan.study.fidelity != "protocol":
        _add_data_digests(study, plan)
    copies = {f"{INPUTS_FOLDER}/{name}": data for name, data in files.items() if data is not None}
    return study, copies


def _record_checkpoints(file: Path, arguments: Collection[str]) -> dict[str, bytes | None]:
    """Return {name: content} for the record of the checkpoints that a file of code may load.

    The content is None if there are no checkpoints. That reserves the name, so that no other file's
    record is stored under it. The result is empty unless the file is code.
    """
    home, beside = find_home(file), find_named(file, arguments)
    # The strings of `HERE / "body.pt"` may lead to some file from the working directory too.
    names = {Path(path).name for path in beside}
    elsewhere = [path for path in find_by_path(file, arguments) if path.name not in names]
    record = record_checkpoints(home, beside, elsewhere) if beside or elsewhere else None
    return {file.name + RECORD_SUFFIX: record} if is_plugin(file.name) else {}


def _list_files(plan: StudyPlan) -> Iterator[tuple[str, Scenario]]:
    """Yield the files that are not data, each with a scenario that uses it."""
    for family in plan.families:
        scenario = family.task.scenario
        named = (str(file) for field, file in iter_files(scenario) if not is_data(field))
        yield from ((file, scenario) for file in (*named, *family.task.code))

    first = plan.families[0].task.scenario
    if plan.study.calibration is not None:
        yield plan.study.calibration, first
    # An axis may replace a file in every cell, and yet the study names it.
    shared = dict(plan.file.scenario)
    for pattern in FILES:
        for field in () if is_data(pattern) or "withdraw" in pattern else matches(shared, pattern):
            file = Path(file_part(str(at(shared, field)))[0])
            if file.is_absolute() and file.is_file():
                yield str(file), first


def _add_data_digests(study: dict[str, Any], plan: StudyPlan) -> None:
    """Write `data.sha256` into the scenario, or else on the axis that chooses the data."""
    digests = [_digest_data(family) for family in plan.families]
    if all(digest == digests[0] for digest in digests):
        if digests[0]:
            study["scenario"]["data"]["sha256"] = digests[0]
        return
    for axis, points in study["sweep"].items():
        labels = [str(family.axes[axis]) for family in plan.families]
        by_label = dict(zip(labels, digests, strict=True))
        if isinstance(points, dict) and [by_label[label] for label in labels] == digests:
            for label, settings in zip(by_label, points.values(), strict=True):
                if by_label[label]:
                    settings["data.sha256"] = by_label[label]
            return


def _digest_data(family: Family) -> str | dict[str, str]:
    """The value of `data.sha256` for a family's files; empty for built-in data."""
    data = family.task.scenario.data
    digests = {site: source_digest(data, file).hex() for site, file in data.files.items()}
    return digests.get("", digests)
