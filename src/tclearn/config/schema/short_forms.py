"""The short forms of a scenario, and what each stands for.

`data: breast-cancer` is short for `data.source: breast-cancer`, so as an override it sets that one
key. `kind: nets.py:Small` stands for three keys of its section. A short form is written out before
an override changes a part of it, so that it cannot overrule the override afterwards.
"""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from pydantic import GetJsonSchemaHandler, TypeAdapter
from pydantic.json_schema import JsonSchemaValue
from pydantic_core import CoreSchema

from ..user_code.plugin_refs import is_plugin, parse_reference
from .removal import NONE

MAIN_KEYS: Final[Mapping[str, str]] = {
    "combination": "rules",
    "data": "source",
    "model": "kind",
    "network": "graph",
    "network.regions": "preset",
    "protection": "aggregation",
    "protocol": "name",
    "training": "scheme",
}
"""The sections that can be written as a single word, each with the key that the word sets."""

KEYS_OF_PROTOCOL: Final = ("quorum", "quorum_sets")
"""The keys of `protocol` that may also be written at the top level."""

SHARE_PATTERN: Final = r"^[1-9][0-9]{0,3}/[1-9][0-9]{0,3}$"
"""The pattern of a share of all hospitals, such as 3/4."""
_NAMED_SHARES: Final = {"1/2": "majority", "2/3": "two-thirds"}
"""The shares that become named rules, because masking and membership changes require the name."""

_FAULT: Final = re.compile(r"faults\.\d+|faulty\.fault(\.roles\.\d+\.\d+)?")
_ONE_OR_MORE: Final = re.compile(
    r"withdraw|faults\.\d+\.hospital"
    r"|data\.(targets|event|censored|(findings|test|global|missing\.where)\.[^.]+)"
)
"""Matches the keys of lists that may be written as their single entry."""


def expand_path(path: str, value: object) -> str:
    """Return the full dotted path that a key sets: `data` with a word sets `data.source`.

    The same rule serves files, a study's sweep and overrides.
    """
    key = path.removeprefix("scenario.")
    if key.partition(".")[0] in KEYS_OF_PROTOCOL:
        return f"{path.removesuffix(key)}protocol.{key}"
    # A folder of data may have any name.
    is_word = isinstance(value, str) and (key == "data" or value not in ("no", "none", "off"))
    return f"{path}.{MAIN_KEYS[key]}" if key in MAIN_KEYS and is_word else path


def expand_setting(path: str, value: Any) -> dict[str, Any]:
    """Return the values that a key sets, by their dotted paths."""
    if path.removeprefix("scenario.") == "validation" and str(value).lower() == NONE:
        # The section stays, because its other keys say how a model is scored.
        return {f"{path}.checks": [], f"{path}.conformal": NONE, f"{path}.length": NONE}
    return {expand_path(path, value): value}


def find_root(path: str) -> str:
    """Return the top-level key below which a dotted key sets its value."""
    return expand_path(path, None).partition(".")[0]


def insert(section: Any, steps: Sequence[str | int], value: Any) -> bool:
    """Merge a value into a section at the path `steps`; return False if that key is already set."""
    if not isinstance(section, dict):
        return False
    first, *rest = steps
    if rest:
        return insert(section.setdefault(first, {}), rest, value)
    if first not in section:
        section[first] = value
        return True
    if not isinstance(value, dict):
        return False
    return all(insert(section[first], (key,), entry) for key, entry in value.items())


def is_fault(path: str) -> bool:
    """Whether a dotted path of a scenario or study leads to one fault."""
    return _FAULT.fullmatch(path.removeprefix("scenario.")) is not None


def expand_latency(latency: Any) -> Any:
    """Expand a latency that is written as a duration into a `constant` distribution."""
    is_duration = isinstance(latency, str) and latency[:1].isdigit()
    return {"distribution": "constant", "value": latency} if is_duration else latency


def expand_model(model: Any) -> Any:
    """Expand a model's `kind: nets.py:Small` into `kind: module` with `file` and `name`."""
    plugin_ref = parse_reference(str(model.get("kind"))) if isinstance(model, Mapping) else None
    if plugin_ref is None:
        return model
    named = {"name": plugin_ref.name} if plugin_ref.name else {}
    return {**model, "kind": "module", "file": plugin_ref.file, **named}


def expand_fault(fault: Any) -> Any:
    """Expand a fault whose `attack` or `kind` names a Python file into `own` with a `file`."""
    for key in ("attack", "kind"):
        if isinstance(fault, Mapping) and is_plugin(str(fault.get(key))):
            return {**fault, key: "own", "file": fault[key]}
    return fault


def expand_quorum(protocol: Any) -> Any:
    """Convert a share under `quorum`, such as `2/3`, into the equivalent `rule`."""
    if not isinstance(protocol, Mapping) or "rule" in protocol:
        return protocol
    others = dict(protocol)
    quorum = str(others.pop("quorum", ""))
    if quorum in _NAMED_SHARES.values() or re.fullmatch(SHARE_PATTERN, quorum):
        return {**others, "rule": _NAMED_SHARES.get(quorum, quorum)}
    return protocol


def expand_section(path: str, section: Any) -> Any:
    """Return the long form of the section at a dotted path of a scenario or study."""
    match path.removeprefix("scenario."):
        case "model":
            return expand_model(section)
        case "protocol":
            return expand_quorum(section)
        case other:
            return expand_fault(section) if is_fault(other) else section


def expand_for_changes(path: str, section: dict[str, Any], changes: Mapping[str, Any]) -> Any:
    """Expand a section's short form if `changes` set a key that it implies, or keep its file.

    Otherwise return the section as it is.
    """
    long = expand_section(path, section)
    implied = {key for key in long if long[key] != section.get(key)}
    # Another kind replaces the short form as a whole, with the name after its colon.
    keeps_file = any(changes.get(key) in ("module", "own") for key in ("kind", "attack"))
    return long if keeps_file or changes.keys() & (implied - {"kind", "attack"}) else section


def fit_steps(path: str, value: object, steps: list[str]) -> list[str]:
    """Add or remove the index 0 at the start of `steps`, to suit how `value` was written.

    Some keys accept both a list with one entry and that entry alone.
    """
    if not steps or value is None or not _ONE_OR_MORE.fullmatch(path.removeprefix("scenario.")):
        return steps
    if isinstance(value, list):
        return ["0", *steps] if len(value) == 1 and steps[0].isidentifier() else steps
    return steps[1:] if steps[0] == "0" else steps


@dataclass(frozen=True, slots=True)
class OrName:
    """An annotation that adds a short form to the JSON Schema of a key."""

    names: Any
    """The type of the short form, such as that of a section's main key."""

    def __get_pydantic_json_schema__(
        self, core_schema: CoreSchema, handler: GetJsonSchemaHandler
    ) -> JsonSchemaValue:
        return {"anyOf": [handler(core_schema), TypeAdapter(self.names).json_schema()]}
