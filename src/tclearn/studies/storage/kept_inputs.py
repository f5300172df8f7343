"""The copies that a study keeps of its input files, so that its folder can move.

Patients' data are never copied. Python files are copied for the record, but run where they are,
because they may read files beside them.
"""

from collections import Counter
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any

from tclearn.config.inputs.input_files import FILE_SIZE_MAX
from tclearn.config.user_code.plugin_refs import is_plugin
from tclearn.config.user_code.plugins import read_content
from tclearn.crypto.digest import sha256
from tclearn.loading.scenario import is_data, iter_files
from tclearn.osutil.portable_names import fold_name, make_portable

from ..definition.effective import resolve_plan
from ..definition.plan import StudyPlan
from .store import INPUTS_FOLDER


def collect_inputs(plan: StudyPlan) -> tuple[dict[str, Any], dict[str, bytes]]:
    """Return the study with the paths of its copies, and the content of each copy by its path.

    Raises:
        ScenarioError: A file cannot be read.
    """
    settings = {file: read_content(Path(file), FILE_SIZE_MAX) for file in set(_list_files(plan))}
    contents = dict(settings)
    for family in plan.families:
        contents.update(family.task.code)
    copies = _name_copies(contents)
    study = resolve_plan(plan, {file: copies[file] for file in settings})
    return study, {copies[file]: contents[file] for file in sorted(contents)}


def _list_files(plan: StudyPlan) -> Iterator[str]:
    """Yield the files that are neither data nor code, such as cost profiles and graphs."""
    if plan.study.calibration is not None:
        yield plan.study.calibration
    for family in plan.families:
        for field, file in iter_files(family.task.scenario):
            if not is_data(field) and not is_plugin(file.name):
                yield str(file)


def _name_copies(contents: Mapping[str, bytes]) -> dict[str, str]:
    """The path of each copy; files of the same name get their digest as a prefix."""
    names = {file: make_portable(Path(file).name) for file in contents}
    counts = Counter(map(fold_name, names.values()))
    copies = {}
    for file, name in names.items():
        prefix = f"{sha256(contents[file]).hex()[:8]}-" if counts[fold_name(name)] > 1 else ""
        copies[file] = f"{INPUTS_FOLDER}/{prefix}{name}"
    return copies
