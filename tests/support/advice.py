"""Extracts the settings that a message suggests, in the form that ``--set`` takes."""

import json
import re

import yaml

from tclearn.config.notes.choices import list_leaves
from tclearn.loading.scenario import grammar

_KEY = rf"(?:{'|'.join(grammar()['properties'])})(?:\.[a-z_]+)*"
_VALUE = r"\{[^{}]*\}|\[[^][]*\]|[\w/.-]*\w(?: (?:%|(?:m?s|min|h)\b))?"
_FORMS = (
    rf"['`]({_KEY}): ([^'`]+)['`]",
    rf"(?:write|such as|set|try) ({_KEY}): ([{{[].*?[]}}](?=$|, or |; )|{_VALUE})",
    rf"(?:set|or|and) ({_KEY}) to (?!a |one of|hold )({_VALUE})",
    rf"(?:^|--set ['\"]?)({_KEY})=({_VALUE})",
)


def read_advice(message: str) -> list[str]:
    """Every setting that a text suggests, as a dotted key that keeps the rest of its section."""
    return [
        f"{'.'.join(path)}={json.dumps(leaf)}"
        for form in _FORMS
        for key, value in re.findall(form, message)
        for path, leaf in list_leaves(yaml.safe_load(value), (key,))
    ]


def list_options(message: str) -> list[list[str]]:
    """The settings of each alternative in the advice of a message, which follows a semicolon."""
    alternatives = re.split(r",? (?=or )", message.partition("; ")[2])
    return [settings for settings in map(read_advice, alternatives) if settings]
