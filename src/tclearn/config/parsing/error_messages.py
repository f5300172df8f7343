"""Turns pydantic's validation errors into messages for the author of a scenario file.

pydantic reports a location in its models. This module converts it into a YAML path, the expected
and the found value, and what to write instead.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Final

from pydantic import ValidationError
from pydantic_core import ErrorDetails

from ..constraints.checks import Path, Problem
from ..errors import suggestion
from ..schema.fields import describe_value
from .grammar import Grammar, follow
from .guesses import (
    advise_on_key,
    advise_on_list,
    advise_on_section,
    advise_on_tag,
    advise_on_word,
    show_example,
)

_NO_MAPPING: Final = frozenset({"dict_type", "mapping_type", "model_type", "model_attributes_type"})
"""pydantic's errors for another value in the place of a section."""

_ADVISED_MAX: Final = 100
"""The most unknown keys for which the grammar is searched."""


def describe_errors(error: ValidationError, grammar: Grammar) -> Iterator[Problem]:
    """Return the YAML path and the sentence of each error."""
    errors = error.errors(include_url=False)
    unknown = [each for each in errors if each["type"] == "extra_forbidden"][:_ADVISED_MAX]
    advice = {each["loc"]: advise_on_key(each["loc"], each["input"], grammar) for each in unknown}
    misnamed = {(*loc[:-1], each.meant) for loc, each in advice.items()}
    for details in errors:
        kind, loc = details["type"], details["loc"]
        path, schemas = follow(loc, grammar)
        if kind == "too_short" and len(details["input"]) >= details["ctx"]["min_length"]:
            continue  # pydantic does not count invalid entries, which get their own message
        if kind == "missing" and loc in misnamed:
            continue  # the message on the unknown key names this one
        if kind == "extra_forbidden":
            yield path, "unknown key" + (advice[loc].text if loc in advice else "")
        elif kind == "missing":
            yield path, _describe_missing(schemas) + show_example(loc)
        elif kind in ("union_tag_invalid", "union_tag_not_found"):
            yield _describe_wrong_tag(path, details, schemas, grammar)
        elif kind in _NO_MAPPING and _is_latency(schemas):
            example = "{distribution: constant, value: 200 ms}"
            actual = describe_value(details["input"])
            yield path, f"expected a distribution, such as {example}, found {actual}"
        elif kind in _NO_MAPPING:
            yield path, _PHRASES[kind](details) + advise_on_section(path, details["input"], grammar)
        elif kind == "tuple_type":
            yield path, _PHRASES[kind](details) + advise_on_list(loc, details["input"])
        elif kind == "literal_error":
            yield path, _PHRASES[kind](details) + advise_on_word(path, details["input"])
        elif kind == "string_type":
            yield path, _PHRASES[kind](details) + show_example(loc)
        else:
            yield path, _PHRASES.get(kind, _use_pydantic_message)(details)


def _is_latency(schemas: list[Grammar]) -> bool:
    return any("distribution" in each.get("properties", ()) for each in schemas)


def _describe_missing(schemas: list[Grammar]) -> str:
    description = next((schema["description"] for schema in schemas if "description" in schema), "")
    description = description.replace("\n", " ")  # each line of an error is one problem
    return (
        f"missing; {description[:1].lower()}{description[1:].rstrip('.')}"
        if description
        else "missing"
    )


def _describe_wrong_tag(
    path: Path, details: ErrorDetails, schemas: list[Grammar], grammar: Grammar
) -> Problem:
    """Describe an error in the key that selects the kind of a section."""
    key = details["ctx"]["discriminator"].strip("'")
    tags = [
        tag
        for schema in schemas
        if schema.get("discriminator", {}).get("propertyName") == key
        for tag in schema["discriminator"]["mapping"]
    ]
    actual = details["input"]
    if isinstance(actual, dict) and (advice := advise_on_tag(path, key, actual, tags, grammar)):
        problem = f"unknown {key} {describe_value(actual[key])}" if key in actual else "missing"
        return (*path, key), problem + advice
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
