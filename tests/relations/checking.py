"""Checks all relations on one case, and describes what fails."""

from functools import partial

import yaml

from tclearn.config.errors import ScenarioError
from tclearn.config.user_code.permission import code_allowed
from tclearn.fl.errors import DataError
from tclearn.osutil.library_call import library_call

from .cases import draw_case, shrink
from .playing import Played
from .relations import RELATIONS, find_differences


def check_case(case, folder, relations=RELATIONS):
    """The differences of each relation that applies; the files of the case must be written."""
    with library_call(allow_code=True):
        try:
            played = Played(case, folder)
            played.stored  # noqa: B018 (some settings are refused only when they meet the data)
        except ScenarioError, DataError:
            return {}
        found = {name: find_differences(name, played) for name in relations}
    return {name: differences for name, differences in found.items() if differences is not None}


def check_seed(seed, folder, *, shrinks):
    """The relations that apply to the case of a seed, and each failure as YAML."""
    with code_allowed(True):
        case = draw_case(seed, folder)
    found = check_case(case, folder)
    failures = []
    for relation in filter(found.get, found):
        least = shrink(case, partial(_fails, folder, relation)) if shrinks else case
        failure = {"relation": relation, "seed": seed, "pieces": [*least.pieces]}
        failures.append(f"# {found[relation]}\n{yaml.safe_dump([failure], width=1000)}")
    return [*found], failures


def _fails(folder, relation, case):
    return bool(check_case(case, folder, [relation]).get(relation))
