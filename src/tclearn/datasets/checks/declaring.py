"""Applies the settings that data checks propose (`Declaration`) to a scenario's column rules."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from tclearn.fl.data.dataset import Dataset
from tclearn.fl.data.findings import STOP, Declaration, Finding
from tclearn.fl.errors import DataError
from tclearn.text import format_names

from ..cells.table import Table
from ..tables.columns import strip_file_name
from ..tables.spec import TableSpec
from .column_inference import infer_classes
from .spellings import ANY_CASE

Declared = tuple[str, Declaration]
"""A column's name, with the setting that a finding proposes for it."""


class SettledTable(NamedTuple):
    """A table's rules and data after all settings that its findings proposed have been applied."""

    spec: TableSpec
    dataset: Dataset
    findings: list[Finding]
    """The findings that remain."""
    declarations: list[Declared]


def declare_findings(
    table: Table,
    spec: TableSpec,
    read: Callable[[TableSpec], Dataset],
    *,
    given: TableSpec,
    examine: Callable[[Dataset, TableSpec], list[Finding]],
) -> SettledTable:
    """Apply the settings that a table's findings propose, and repeat until no new ones appear.

    A declaration that overrules `given`, the user's own rules, or with which `read` fails, becomes
    a stop.
    """
    # The spellings of classes were merged when the label was read, because it is unreadable else.
    made = [(name, ANY_CASE) for name in spec.any_case if name not in given.any_case]
    kept = {*given.categories, *given.limits, *given.units, *given.dates}
    dataset, batch_size = read(spec), None
    refusals: dict[str, str] = {}
    while True:  # each pass makes or refuses a new declaration, or begins to try them singly
        findings = examine(dataset, spec)
        pending = [entry for entry in list_declarations(findings) if entry not in made]
        overruling = (name for name, to in pending if to.key in ("test", "columns.drop"))
        refusals |= dict.fromkeys(kept.intersection(overruling), "remove your other rule for it")
        batch = [entry for entry in pending if entry[0] not in refusals][:batch_size]
        if not batch:
            break
        extended = apply_declarations(spec, batch)
        if spec.label in dict(batch):  # only two classes may be left
            extended = infer_classes(table, extended)
        try:
            spec, dataset, made = extended, read(extended), made + batch
        except DataError as error:
            if len(batch) == 1:
                refusals[batch[0][0]] = strip_file_name(table, error)
            batch_size = 1

    remaining = [
        replace(
            finding,
            text=f"{finding.text}; but then, {refusals[finding.name]}",
            effect=STOP,
            cause="",
        )
        if isinstance(finding.effect, Declaration) and finding.name in refusals
        else finding
        for finding in findings
    ]
    in_force = [
        (name, to) for name, to in made if name not in spec.drop or to.key == "columns.drop"
    ]
    return SettledTable(spec, dataset, remaining, in_force)


def list_declarations(findings: Iterable[Finding]) -> list[Declared]:
    """Return the distinct settings that some findings propose, each with its column."""
    pairs = ((entry.name, entry.effect) for entry in findings)
    return [*dict.fromkeys((name, to) for name, to in pairs if isinstance(to, Declaration))]


def apply_declarations(spec: TableSpec, batch: Iterable[Declared]) -> TableSpec:
    """Return a table's column rules with some proposed settings added."""
    for name, declaration in batch:
        match declaration.key:
            case "test":
                spec = replace(_without_rules(spec, name), test={name: declaration.values})
            case "columns.drop":
                where = {key: codes for key, codes in spec.missing_where.items() if key != name}
                spec = replace(
                    _without_rules(spec, name),
                    drop=(*_without(spec.drop, name), name),
                    missing_where=where,
                )
            case "columns.any_case":
                spec = replace(spec, any_case=(*spec.any_case, name))
            case "missing.where":
                codes = (*spec.missing_where.get(name, ()), *declaration.values)
                spec = replace(spec, missing_where={**spec.missing_where, name: codes})
                if name in (*spec.outcomes, spec.censoring_time):
                    spec = replace(spec, drop_rows=(*_without(spec.drop_rows, name), name))
    return spec


def _without_rules(spec: TableSpec, name: str) -> TableSpec:
    """Remove the rules that only a feature can have."""
    return replace(
        spec,
        categories=_without(spec.categories, name),
        any_case=_without(spec.any_case, name),
        limits=_without(spec.limits, name),
        units={other: unit for other, unit in spec.units.items() if other != name},
    )


def _without(names: Sequence[str], name: str) -> tuple[str, ...]:
    return tuple(other for other in names if other != name)


def explain_declarations(declarations: Iterable[Declared]) -> Iterator[tuple[str, str]]:
    """Yield what was declared and why, and how to undo it; columns with one cause are joined."""
    columns: dict[Declaration, list[str]] = {}
    for name, declaration in declarations:
        columns.setdefault(declaration, []).append(name)
    for declaration, names in columns.items():
        subject = f"{'each of ' if names[1:] else ''}{format_names(names)}"
        place = "missing.real" if declaration.key == "missing.where" else "confirmed"
        yield (
            f"{subject} {_describe_action(declaration)}: {declaration.reason}",
            f"move it from {declaration.key} to {place}",
        )


def _describe_action(declaration: Declaration) -> str:
    codes = ", ".join(declaration.values)
    return {
        "test": f"marks the test set with {codes}",
        "missing.where": f"is missing where it is {codes}",
        "columns.any_case": "is read in any letter case",
        "columns.drop": "is left out",
    }[declaration.key]
