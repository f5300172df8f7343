"""Turns pydantic's validation errors into messages for the author of a scenario file.

pydantic reports a location in its models. This module converts it into a YAML path, the expected
and the found value, and what to write instead.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from typing import Final

from pydantic import ValidationError
from pydantic_core import ErrorDetails

from ..mistakes import Mistake, MistakeKind, Path, Problem
from ..names.vocabulary import LATENCY_EXAMPLE
from ..schema.fields import NEVER, describe_value
from .grammar import JsonSchema, find_meaning, follow, list_words
from .guesses import (
    Advice,
    Repair,
    advise_on_key,
    advise_on_list,
    advise_on_section,
    advise_on_tag,
    advise_on_word,
    show_example,
)
from .yaml_loader import dotted

_NO_MAPPING: Final = frozenset({"dict_type", "mapping_type", "model_type", "model_attributes_type"})
"""pydantic's error types for a value that should be a mapping and is not."""

_ADVISED_MAX: Final = 100
"""The most unknown keys for which the grammar is searched."""

_KINDS: Final = {
    "extra_forbidden": MistakeKind.UNKNOWN_KEY,
    "missing": MistakeKind.MISSING,
    "union_tag_not_found": MistakeKind.MISSING,
}
"""The kinds of pydantic's errors about keys; all others are about values."""


def describe_errors(error: ValidationError, grammar: JsonSchema) -> list[Problem]:
    """Return the YAML path and the message of each error."""
    return [(mistake.path, mistake.sentence) for mistake, _ in list_mistakes(error, grammar)]


def list_mistakes(
    error: ValidationError, grammar: JsonSchema
) -> Iterator[tuple[Mistake, Repair | None]]:
    """Yield each error with the repair that its hint implies; None if the hint is ambiguous."""
    errors = error.errors(include_url=False)
    unknown = [error for error in errors if error["type"] == "extra_forbidden"][:_ADVISED_MAX]
    advice = {
        details["loc"]: advise_on_key(details["loc"], details["input"], grammar)
        for details in unknown
    }
    misnamed = {(*loc[:-1], key) for loc, hint in advice.items() for key in hint.meant}
    for details in errors:
        kind, loc, actual = details["type"], details["loc"], details["input"]
        path, schemas = follow(loc, grammar)
        if kind == "too_short" and len(actual) >= details["ctx"]["min_length"]:
            continue  # pydantic does not count invalid entries, which get their own message
        if kind == "missing" and loc in misnamed:
            continue  # the message on the unknown key names this one

        if kind == "extra_forbidden":
            problem, hint = "unknown key", advice.get(loc, Advice(""))
        elif kind in ("union_tag_invalid", "union_tag_not_found"):
            key = details["ctx"]["discriminator"].strip("'")
            path = (*path, key)
            problem, hint = _describe_wrong_tag(key, actual, schemas)
        elif kind == "literal_error":
            words = re.findall(r"'([^']*)'", details["ctx"]["expected"])
            problem, hint = _not_one_of(words, actual), advise_on_word(path, actual, words, grammar)
        else:
            problem, hint = _describe_form(path, details, schemas, grammar), Advice("")
            if words := details.get("ctx", {}).get("words", []):  # the message has its own hint
                hint = Advice("", advise_on_word(path, actual, words, grammar).repair)

        # Without a name, no relation would be checked.
        lacks_name = kind == "missing" and len(path) == 1
        repair = Repair(values={str(path[0]): "unnamed"}) if lacks_name else hint.repair
        # The checks of relations report no input.
        of_value = MistakeKind.MISFIT if actual is None else MistakeKind.WRONG_VALUE
        yield Mistake(path, problem + hint.text, _KINDS.get(kind, of_value)), repair


def _describe_form(
    path: Path, details: ErrorDetails, schemas: list[JsonSchema], grammar: JsonSchema
) -> str:
    """Describe a value that is missing, of another type or out of range."""
    kind, loc, actual = details["type"], details["loc"], details["input"]
    if kind == "missing":
        words = list_words(schemas)
        choices = f": {_one_of(words)}" if len(words) > 1 else ""
        return _describe_missing(schemas) + choices + show_example(loc, grammar)
    if kind in _NO_MAPPING and _is_latency(schemas):
        expected = f"expected a duration such as 50 ms, or {LATENCY_EXAMPLE}"
        return f"{expected}, found {describe_value(actual)}"

    problem = _PHRASES.get(kind, _use_pydantic_message)(details)
    return problem + _advise_on_form(path, details, schemas, grammar)


def _advise_on_form(
    path: Path, details: ErrorDetails, schemas: list[JsonSchema], grammar: JsonSchema
) -> str:
    kind, loc, actual = details["type"], details["loc"], details["input"]
    if path == ("protocol", "quorum") and kind == "int_type":
        return "; give a size such as 5, or a share such as 2/3, which a quorum exceeds"
    if path[:2] == ("combination", "rules") and isinstance(actual, dict):
        return "; name only the rule, as in combination: {rules: [krum], declared_faulty: 2}"
    if path[-2:] == ("data", "partition") and kind == "string_type":
        return "; name only the partition, as in data: {partition: dirichlet, alpha: 0.5}"
    if path[0] == "hospitals" and kind == "string_type":
        return "; give a count or names. A study's 'sweep' can list several counts"
    if (
        path[0] in ("faulty", "question", "verdicts")
        and isinstance(actual, list)
        and kind in ("sentence", "string_type")
    ):
        return f"; several values are an axis, as in sweep: {{{dotted(path)}: […]}}"
    if kind == "sentence" and actual is not None and list_words(schemas) == [NEVER]:
        return f"; it may also be '{NEVER}'"
    if kind in _NO_MAPPING:
        return advise_on_section(path, actual, grammar)
    if kind == "tuple_type":
        return advise_on_list(loc, actual, grammar)
    return show_example(loc, grammar) if kind == "string_type" else ""


def _is_latency(schemas: list[JsonSchema]) -> bool:
    return any("distribution" in schema.get("properties", ()) for schema in schemas)


def _describe_missing(schemas: list[JsonSchema]) -> str:
    description = find_meaning(schemas)
    return (
        f"missing; {description[:1].lower()}{description[1:].rstrip('.')}"
        if description
        else "missing"
    )


def _describe_wrong_tag(key: str, actual: object, schemas: list[JsonSchema]) -> tuple[str, Advice]:
    """Describe an error in the key that selects the kind of a section."""
    tags = [
        tag
        for schema in schemas
        if schema.get("discriminator", {}).get("propertyName") == key
        for tag in schema["discriminator"]["mapping"]
    ]
    mapping = actual if isinstance(actual, dict) else {}
    advice = advise_on_tag(key, mapping, schemas)
    if key not in mapping:
        return "missing" if advice.repair else f"missing; expected {_one_of(tags)}", advice
    if advice.text:
        return f"unknown {key} {describe_value(mapping[key])}", advice
    return _not_one_of(tags, mapping[key]), advice


def _one_of(choices: list[str]) -> str:
    """List the allowed names; `own` means a user's file."""
    names = [choice for choice in choices if choice != "own"]
    listing = names[0] if len(names) == 1 else f"one of {', '.join(names)}"
    return listing if len(names) == len(choices) else f"{listing}, or a Python file of your own"


def _not_one_of(choices: list[str], actual: object) -> str:
    return f"expected {_one_of(choices)}, found {describe_value(actual)}"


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
    "bool_type": _describe_expected("true or false"),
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
