"""A scenario's faults as a table."""

from collections.abc import Mapping
from typing import Any, Final

from tclearn.config.faults import Crash, Fault, Firewall, Partition
from tclearn.config.scenario import Scenario
from tclearn.formatting.humanize import abbreviate_names, join_names, seconds
from tclearn.formatting.parts import Table

NAMES_MAX: Final = 6
"""The most hospitals of a group that are named."""
_SHOWN_ELSEWHERE: Final = frozenset(
    {"kind", "hospital", "hospitals", "groups", "senders", "receivers", "from_round"}
    | {"until_round", "start_us", "heal_us", "at_us", "recover_us"}
)
"""The fields of a fault that have columns of their own in the table of faults."""


def faults_table(scenario: Scenario) -> Table:
    """List the faults of a scenario."""
    rows = tuple(
        (fault.kind, _who(fault), _describe_timing(fault), _describe_settings(fault))
        for fault in scenario.faults
    )
    return Table(("fault", "hospitals", "when", "settings"), rows, key="faults", title="Faults")


def _who(fault: Fault) -> str:
    if isinstance(fault, Partition):
        return " | ".join(abbreviate_names(group, NAMES_MAX) for group in fault.groups)
    if isinstance(fault, Firewall):
        ends = fault.senders, fault.receivers
        return " → ".join(abbreviate_names(names, NAMES_MAX) for names in ends)
    names = fault.subjects or getattr(fault, "hospitals", None) or getattr(fault, "senders", ())
    return abbreviate_names(names, NAMES_MAX)


def _describe_timing(fault: Fault) -> str:
    match fault:
        case Partition(from_round=None):
            return _span(fault.start_us, fault.heal_us)
        case Crash():
            return _span(fault.at_us, fault.recover_us)
        case _:
            first, last = fault.rounds
            if first == 1 and last is None:
                return "always"
            if first == last:
                return f"round {first}"
            return f"from round {first}" if last is None else f"rounds {first} to {last}"


def _span(start_us: int, end_us: int | None) -> str:
    return f"from {seconds(start_us)}" + ("" if end_us is None else f" to {seconds(end_us)}")


def _describe_settings(fault: Fault) -> str:
    settings: Mapping[str, Any] = fault.model_dump(
        mode="json", by_alias=True, exclude_defaults=True
    )
    fields = type(fault).model_fields
    shown_elsewhere = _SHOWN_ELSEWHERE | {
        fields[name].alias for name in _SHOWN_ELSEWHERE if name in fields
    }
    return ", ".join(
        f"{name.replace('_', ' ')}: {_value(value)}".removesuffix(": ")
        for name, value in settings.items()
        if name not in shown_elsewhere
    )


def _value(value: Any) -> str:
    if value is True:
        return ""
    if isinstance(value, Mapping):
        return join_names([f"{name} = {item}" for name, item in value.items()])
    return join_names([str(item) for item in value]) if isinstance(value, list) else str(value)
