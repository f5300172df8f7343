"""Finds the features that a scenario uses, and reports those that `features` says conflict."""

from collections.abc import Collection, Iterator, Sequence
from functools import cache
from itertools import islice
from typing import Any

from ..mistakes import Path, Problem
from ..needs import NEEDS, Need
from ..schema.fields import Section
from ..schema.removal import REMOVABLE
from .features import FEATURES, Feature


def providers_of(need: Need) -> list[str]:
    """Return the features that provide a need.

    A need without providers is met unless a feature rules it out.
    """
    return [name for name, feature in FEATURES.items() if need in feature.provides]


def opponents_of(need: Need) -> list[str]:
    """Return the features that rule a need out."""
    return [name for name, feature in FEATURES.items() if need in feature.rules_out]


def explain_unmet(need: Need, used: Collection[str], advice: str) -> str | None:
    """Explain why a need is unmet among some features, starting with "needs"; None if it is met."""
    wording, providers = NEEDS[need], providers_of(need)
    opponent = next((name for name in opponents_of(need) if name in used), None)
    message = f"needs {wording.phrase}"
    if opponent is not None:
        message += f", which {FEATURES[opponent].label} rules out"
        advice = advice or _advise_removal(FEATURES[opponent]) or "remove one of the two"
    elif providers and not any(name in used for name in providers):
        advice = ", or ".join(_list_remedies(need, used)) or advice or "remove it"
    else:
        return None
    if wording.reason:
        message += f": {wording.reason}"
    return _as_message(f"{message}; {advice}")


def _list_remedies(need: Need, used: Collection[str]) -> Iterator[str]:
    """Yield advice on the settings to add so that `need` is met.

    Settings that conflict with the `used` features are skipped. Each piece of advice also covers
    what the added setting requires in turn.
    """
    features = [FEATURES[name] for name in used]
    needed = {other for feature in features for other in feature.needs}
    provided = {other for feature in features for other in feature.provides}
    ruled_out = {other for feature in features for other in feature.rules_out}
    for name, line in NEEDS[need].advice.items():
        added = FEATURES[name]
        if ruled_out.intersection(added.needs) or needed.intersection(added.rules_out):
            continue
        lines = [line]
        for further in added.needs:
            if further not in provided | needed:  # what is needed already has its own message
                lines += islice(_list_remedies(further, [*used, name]), 1)
        yield " and ".join(lines)


def find_features(scenario: Section) -> dict[str, Path]:
    """Return the features that a scenario uses, each with the first key that turns it on."""
    used: dict[str, Path] = {}
    for name, feature in FEATURES.items():
        for key in feature.keys.split():
            for path, value in _values_at(scenario, key.split(".")):
                if feature.when(value):
                    used.setdefault(name, path)
    return used


def list_conflicting(scenario: Section) -> list[Feature]:
    """Return the features that could not be added to a scenario."""
    used = [FEATURES[name] for name in find_features(scenario)]
    needed = {need for feature in used for need in feature.needs}
    provided = {need for feature in used for need in feature.provides}
    unmet = {need for feature in used for need in feature.rules_out}
    unmet.update(need for need in NEEDS if providers_of(need) and need not in provided)
    return [
        feature
        for feature in FEATURES.values()
        if unmet.intersection(feature.needs) or needed.intersection(feature.rules_out)
    ]


def problems_in_features(scenario: Section) -> Iterator[Problem]:
    """Report every unmet need of a scenario's features and faults at once."""
    used = find_features(scenario)
    for name, path in used.items():
        feature = FEATURES[name]
        for need in feature.needs:
            if message := explain_unmet(need, used, feature.advice or _advise_removal(feature)):
                yield path, _subject(feature) + message
    for path, fault in _values_at(scenario, ("faults", "*")):
        for key, need in fault.requires:
            value = getattr(fault, key)
            if value and (message := explain_unmet(need, used, "")):
                name = key if isinstance(value, bool | tuple) else value
                yield (*path, key), f"'{name}' {message}"


def _advise_removal(feature: Feature) -> str:
    """Return advice on removing a feature with the value `none`; empty if `none` cannot."""
    return f"`{feature.keys}: none` removes it" if feature.keys in REMOVABLE else ""


def _subject(feature: Feature) -> str:
    """The feature's name as the start of an error message; empty if the message's key names it."""
    return "" if feature.title is None else f"{_as_message(feature.label)} "


def _as_message(markdown: str) -> str:
    return markdown.replace("`", "'")


def _values_at(value: Any, keys: Sequence[str], path: Path = ()) -> Iterator[tuple[Path, Any]]:
    """Yield the values at some keys of a scenario file, with their paths."""
    if not keys:
        yield path, value
    elif keys[0] == "*":
        for index, entry in enumerate(value):
            yield from _values_at(entry, keys[1:], (*path, index))
    elif isinstance(value, Section):
        attribute = _attributes_by_key(type(value)).get(keys[0])
        if attribute is not None:
            yield from _values_at(getattr(value, attribute), keys[1:], (*path, keys[0]))


@cache
def _attributes_by_key(section: type[Section]) -> dict[str, str]:
    return {
        field.alias or attribute: attribute for attribute, field in section.model_fields.items()
    }
