"""The identity of a study: the settings, files and versions that determine its cells.

Studies with the same identity have the same cells. Expectations and descriptions do not affect it.
"""

from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, Final

from tclearn.config.data_digest import FILE_SIZE_MAX, folder_digest
from tclearn.config.document import canonical, is_file, is_folder
from tclearn.config.load import FILES
from tclearn.config.plugin_refs import file_part
from tclearn.config.plugins import read_content
from tclearn.crypto.digest import digest, sha256
from tclearn.fl.readers.suffixes import FOLDER_SUFFIX

from .cell import versions
from .plan import StudyPlan
from .source import CALIBRATION_SUFFIXES, resolved

_LABEL: Final = "tclearn/study/v1"

_APART: Final = ("description", "expect")
"""The keys that change no cell."""

_SUFFIXES: Final = tuple(
    {suffix for each in FILES.values() for suffix in each} | {*CALIBRATION_SUFFIXES}
)


def compute_identity(plan: StudyPlan) -> str:
    """Return the identity of a study, in hexadecimal digits.

    Raises:
        ScenarioError: A file of the study cannot be read.
    """
    tree = {key: value for key, value in resolved(plan.file).items() if key not in _APART}
    fields = canonical(_by_content(tree))
    return digest(_LABEL, [fields, versions(plan.study.fidelity)]).hex()


def differences(
    before: Mapping[str, Any], now: Mapping[str, Any], path: str = ""
) -> Iterator[tuple[str, Any, Any]]:
    """Yield where two trees differ: path, before, now; None where there is nothing."""
    for key in dict.fromkeys([*before, *now]):
        here = f"{path}.{key}" if path else str(key)
        if not path and key in _APART:
            continue
        one, other = before.get(key), now.get(key)
        if isinstance(one, Mapping) and isinstance(other, Mapping):
            yield from differences(one, other, here)
        elif one != other:
            yield here, one, other


def _by_content(value: Any) -> Any:
    """Replace the paths of files by what is in them."""
    if isinstance(value, Mapping):
        return {str(key): _by_content(each) for key, each in value.items()}
    if isinstance(value, (list, tuple)):
        return [_by_content(each) for each in value]
    path, name = file_part(value) if isinstance(value, str) else ("", "")
    if path.lower().endswith(_SUFFIXES):
        file = Path(path)
        if file.is_absolute() and path.endswith(FOLDER_SUFFIX) and is_folder(file):
            return ["sha256", folder_digest(file)]
        if file.is_absolute() and is_file(file):
            file_digest = sha256(read_content(file, FILE_SIZE_MAX))
            return ["sha256", file_digest, name[1:]] if name else ["sha256", file_digest]
    return value
