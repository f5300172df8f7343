"""Hints for command lines that newcomers type: a scenario as a command, a setting as an option."""

import re
from collections.abc import Mapping, Sequence
from typing import Final

from tclearn.config.library import SCENARIO_SCHEMA, SCENARIOS, STUDIES, is_shipped, read_schema
from tclearn.formatting.shell import command_line

_OTHER_NAMES: Final[Mapping[str, str]] = {
    "verify": "To verify a run: tclearn audit RUN",
    "unpack": "Commands read an archive as it is, such as: tclearn audit RUN.tar.zst",
}
"""Hints for command names known from other tools, where "did you mean" would mislead."""
_DATA_KEYS: Final = frozenset({"label", "site", "patient"})
"""Keys of the `data` section that people often type as options, such as ``--label``."""


def hint_for_command(words: Sequence[str]) -> str | None:
    """Say what to type instead of an unknown command, such as the name of a scenario."""
    if is_shipped(words[0], SCENARIOS) or words[0].lower().endswith((".yaml", ".yml")):
        return f"To run a scenario: {command_line(['tclearn', 'run', *words])}"
    if is_shipped(words[0], STUDIES):
        return f"To run a study: {command_line(['tclearn', 'study', *words])}"
    return _OTHER_NAMES.get(words[0])


def hint_for_setting(words: Sequence[str], options: Sequence[str]) -> str | None:
    """Suggest ``--set`` for a scenario key that was typed as ``--rounds 5`` or ``rounds=5``."""
    if "--set" not in options:
        return None
    keys = read_schema(SCENARIO_SCHEMA)["properties"]
    for before, word, after in zip(["", *words], words, [*words[1:], "VALUE"], strict=False):
        typed = re.fullmatch(r"(--)?(([\w-]+)[\w.-]*)(?:=(.*))?", word)
        if typed is None or before == "--set" or word.partition("=")[0] in options:
            continue
        dashes, path, first, value = typed.groups()
        if path in _DATA_KEYS:
            path, first = f"data.{path}", "data"
        if first.replace("-", "_") in keys and (dashes or value is not None):
            path = path.replace(first, first.replace("-", "_"), 1)
            setting = f"{path}={after if value is None else value}"
            return f"To change a key of the scenario: {command_line(['--set', setting])}"
    return None
