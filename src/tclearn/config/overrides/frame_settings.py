"""Picks out the `data` settings on columns, which are needed before a data frame is stored."""

import json
import re
from typing import Final

from .changes import read_overrides, split_setting

COLUMN_SETTING: Final = re.compile(r"\s*data\.(columns|missing)\b")
"""Matches a setting of `data.columns` or `data.missing`, which a frame's column types extend."""
ROLE_SETTING: Final = re.compile(
    r"\s*data\.(label|targets|censoring_time|site|patient|test|global|arrivals|decimal|confirmed)\b"
)
"""Matches a setting that gives a column's role or meaning, such as `data.label`."""


def separate_column_keys(setting: str) -> list[str]:
    """Turn the keys of `data={...}` that concern columns into settings of their own.

    Raises:
        ScenarioError: The mapping is malformed.
    """
    if split_setting(setting)[0].strip() != "data":
        return [setting]
    mapping = next(read_overrides([setting], "data.label=outcome")).value
    if not isinstance(mapping, dict) or "source" in mapping:  # it is not about the frame
        return [setting]
    separate, rest = [], {}
    for key, value in mapping.items():
        dotted = f"data.{key}={json.dumps(value, ensure_ascii=False)}"
        if COLUMN_SETTING.match(dotted) or ROLE_SETTING.match(dotted):
            separate.append(dotted)
        else:
            rest[key] = value
    if not separate:
        return [setting]
    return [f"data={json.dumps(rest, ensure_ascii=False)}", *separate] if rest else separate
