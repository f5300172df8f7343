"""A run stores a copy of custom code only if `FILES` lists the key that names it."""

from collections.abc import Mapping
from typing import get_args, get_origin

import pytest
from pydantic import AfterValidator, BaseModel

from tclearn.config.scenario import Scenario
from tclearn.config.schema import plugin_fields
from tclearn.loading.scenario import FILES

pytestmark = pytest.mark.slow


def find_code_keys(hint, path=(), models=()):
    """Yield the paths of the fields that are validated as the name of a Python file."""
    origin, parts = get_origin(hint), get_args(hint)
    if isinstance(hint, AfterValidator):
        if getattr(hint.func, "__module__", "") == plugin_fields.__name__:
            yield path
    elif isinstance(hint, type) and issubclass(hint, BaseModel) and hint not in models:
        for name, field in hint.model_fields.items():
            for part in (field.annotation, *field.metadata):
                yield from find_code_keys(part, (*path, field.alias or name), (*models, hint))
    else:
        inner = (*path, "*") if origin in (tuple, list, dict, Mapping) else path
        for part in (*parts, *([hint.__value__] if hasattr(hint, "__value__") else [])):
            yield from find_code_keys(part, inner, models)


def test_every_key_that_can_name_a_file_of_code_is_listed():
    found = set(find_code_keys(Scenario))
    assert {("training", "loop"), ("combination", "rules", "*"), ("faults", "*", "file")} <= found
    assert found <= {path for path, suffixes in FILES.items() if ".py" in suffixes}
