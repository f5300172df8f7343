"""Turns pydantic's validation errors into messages for the author of a scenario file.

pydantic reports a location in its models. This module converts it into a YAML path, the expected
and the found value, and a suggestion if a name is close. The grammar is the JSON Schema of the
models.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final, TypeAlias

from pydantic import ValidationError
from pydantic_core import ErrorDetails

from .checks import Path, Problem
from .errors import suggestion
from .fields import describe_value

Grammar: TypeAlias = Mapping[str, Any]
"""A JSON Schema."""


_MAPPING: Final = frozenset({"properties", "additionalProperties"})
"""The JSON Schema keywords that mark a mapping."""


def describe_errors(error: ValidationError, grammar: Grammar) -> Iterator[Problem]:
    """Return the YAML path and the sentence of each error."""
    for details in error.errors(include_url=False):
        path, schemas = _follow(details["loc"], grammar)
        kind = details["type"]
        if kind == "too_short" and len(details["input"]) >= details["ctx"]["min_length"]:
            continue  # pydantic does not count invalid entries, which get their own message
        if kind == "extra_forbidden":
            yield (
                path,
                _describe_unknown_key(str(path[-1]), _allowed_keys(path, details["loc"], grammar)),
            )
        elif kind == "model_attributes_type" and _is_latency(schemas):
            example = "{distribution: constant, value: 200 ms}"
            actual = describe_value(details["input"])
            yield path, f"expected a distribution, such as {example}, found {actual}"
        elif kind == "missing":
            yield path, _describe_missing(schemas)
        elif kind in ("union_tag_invalid", "union_tag_not_found"):
            yield _describe_wrong_tag(path, details, schemas)
        else:
            yield path, _PHRASES.get(kind, _use_pydantic_message)(details)


def list_schemas(path: Path, grammar: Grammar) -> list[Grammar]:
    """Return the schema of the field at a YAML path, with all its alternatives."""
    return _follow(path, grammar)[1]


def default_at(path: Path, grammar: Grammar) -> object:
    """Return the default of the field at a YAML path, or None."""
    schemas = list_schemas(path, grammar)
    return next((schema["default"] for schema in schemas if "default" in schema), None)


def _is_latency(schemas: list[Grammar]) -> bool:
    return any("distribution" in each.get("properties", ()) for each in schemas)


def _describe_unknown_key(key: str, keys: list[str]) -> str:
    return "unknown key" + (suggestion(key, keys) or f"; known names: {', '.join(keys)}")


def _allowed_keys(path: Path, loc: Path, grammar: Grammar) -> list[str]:
    _, parents = _follow(loc[:-1], grammar)
    taken = {str(path[-1])}
    return [key for parent in parents for key in parent.get("properties", ()) if key not in taken]


def _describe_missing(schemas: list[Grammar]) -> str:
    description = next((schema["description"] for schema in schemas if "description" in schema), "")
    return (
        f"missing; {description[:1].lower()}{description[1:].rstrip('.')}"
        if description
        else "missing"
    )


def _describe_wrong_tag(path: Path, details: ErrorDetails, schemas: list[Grammar]) -> Problem:
    """Describe an error in the key that selects the kind of a section."""
    key = details["ctx"]["discriminator"].strip("'")
    tags = [
        tag
        for schema in schemas
        if schema.get("discriminator", {}).get("propertyName") == key
        for tag in schema["discriminator"]["mapping"]
    ]
    actual = details["input"]
    if not isinstance(actual, dict) or key not in actual:
        return (*path, key), f"missing; expected {_one_of(tags)}"
    return (*path, key), _not_one_of(tags, actual[key])


def _one_of(choices: list[str]) -> str:
    """List the allowed names; `own` means a user's file."""
    names = [each for each in choices if each != "own"]
    listing = names[0] if len(names) == 1 else f"one of {', '.join(names)}"
    return listing if len(names) == len(choices) else f"{listing}, or a Python file of your own"


def _not_one_of(choices: list[str], actual: object) -> str:
    advice = suggestion(actual, choices) if isinstance(actual, str) else ""
    return f"expected {_one_of(choices)}, found {describe_value(actual)}{advice}"


def _describe_literal(details: ErrorDetails) -> str:
    choices = re.findall(r"'([^']*)'", details["ctx"]["expected"])
    return _not_one_of(choices, details["input"])


def _describe_expected(what: str) -> Callable[[ErrorDetails], str]:
    """Describe an error by the expected value; ``{…}`` is a limit from the error's context."""

    def phrase(details: ErrorDetails) -> str:
        limits = {
            name: f"{limit:g}" if isinstance(limit, float) else limit
            for name, limit in details.get("ctx", {}).items()
        }
        return f"expected {what.format(**limits)}, found {describe_value(details['input'])}"

    return phrase


def _describe_length(bound: str, limit: str) -> Callable[[ErrorDetails], str]:
    """Describe a text or a list that is too long or too short."""

    def phrase(details: ErrorDetails) -> str:
        actual, count = details["input"], details["ctx"][limit]
        one, more = ("character", "characters") if isinstance(actual, str) else ("entry", "entries")
        return f"expected at {bound} {count} {one if count == 1 else more}, found {len(actual)}"

    return phrase


def _use_pydantic_message(details: ErrorDetails) -> str:
    return (
        f"{details['msg'][:1].lower()}{details['msg'][1:]}, found "
        f"{describe_value(details['input'])}"
    )


_PHRASES: Final[Mapping[str, Callable[[ErrorDetails], str]]] = {
    "sentence": lambda details: str(details["ctx"]["sentence"]),
    "literal_error": _describe_literal,
    "int_type": _describe_expected("a whole number"),
    "float_type": _describe_expected("a number"),
    "finite_number": _describe_expected("a finite number"),
    "string_type": _describe_expected("text"),
    "tuple_type": _describe_expected("a list"),
    "model_type": _describe_expected("a mapping of keys to values"),
    "model_attributes_type": _describe_expected("a mapping of keys to values"),
    "mapping_type": _describe_expected("a mapping of keys to values"),
    "dict_type": _describe_expected("a mapping of keys to values"),
    "greater_than": _describe_expected("more than {gt}"),
    "greater_than_equal": _describe_expected("at least {ge}"),
    "less_than": _describe_expected("less than {lt}"),
    "less_than_equal": _describe_expected("at most {le}"),
    "string_pattern_mismatch": _describe_expected(
        "lower-case letters, digits and '-', starting with a letter"
    ),
    "string_too_short": _describe_length("least", "min_length"),
    "string_too_long": _describe_length("most", "max_length"),
    "too_short": _describe_length("least", "min_length"),
    "too_long": _describe_length("most", "max_length"),
}


def _follow(loc: Path, grammar: Grammar) -> tuple[Path, list[Grammar]]:
    """Follow pydantic's location through the grammar.

    Returns:
        The YAML path, without the steps by which pydantic names the member of a union, and the
        schemas of the value there.
    """
    path: list[str | int] = []
    schemas = _alternatives(grammar, grammar)
    for step in loc:
        chosen = [
            schema["discriminator"]["mapping"][step]
            for schema in schemas
            if step in schema.get("discriminator", {}).get("mapping", ())
        ]
        if not chosen:
            if isinstance(step, str) and (
                step.startswith("(") or not any(schema.keys() & _MAPPING for schema in schemas)
            ):
                continue  # the tag of a union: in brackets, or its members are not mappings
            path.append(step)
            chosen = [below for schema in schemas for below in _below(schema, step)]
        schemas = [
            alternative for schema in chosen for alternative in _alternatives(schema, grammar)
        ]
    return tuple(path), schemas


def _alternatives(schema: Grammar | str, grammar: Grammar) -> list[Grammar]:
    """Return a schema, or the target of a reference, with all its alternatives."""
    if isinstance(schema, str):
        schema = {"$ref": schema}
    schemas = [schema]
    if "$ref" in schema:
        schemas += _alternatives(grammar["$defs"][schema["$ref"].rpartition("/")[2]], grammar)
    for choice in (*schema.get("anyOf", ()), *schema.get("oneOf", ())):
        schemas += _alternatives(choice, grammar)
    return schemas


def _below(schema: Grammar, step: str | int) -> Iterator[Grammar]:
    """Return the schema of a key or an index, if there is one."""
    if isinstance(step, str):
        if step in schema.get("properties", ()):
            yield schema["properties"][step]
        elif isinstance(schema.get("additionalProperties"), dict):
            yield schema["additionalProperties"]
    elif step < len(schema.get("prefixItems", ())):
        yield schema["prefixItems"][step]
    elif isinstance(schema.get("items"), dict):
        yield schema["items"]
