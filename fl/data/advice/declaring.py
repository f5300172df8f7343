"""Writes the declarations of findings into the column rules of a generated scenario."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Final

from ...errors import DataError
from ...readers.table import Table
from ...readers.text import format_names
from ..columns import strip_file_name
from ..dataset import Dataset
from ..findings import STOP, Declaration, Finding
from ..spec import TableSpec
from .column_inference import infer_classes
from .dictionary import ColumnDictionary, build_dictionary
from .spellings import ANY_CASE

_KEYS: Final = ("patient", "missing.where", "columns.any_case", "columns.drop")
"""The order in which keys are tried for a column: an id or a code can make it look like a leak."""
_PASSES_MAX: Final = 4
"""How often the data are examined again, because one declaration can reveal another."""

Declared = tuple[str, Declaration]
"""A column with its declaration."""


@dataclass(frozen=True, slots=True, eq=False)
class SettledTable:
    """A table whose clear findings are declared."""

    spec: TableSpec
    dataset: Dataset
    """The data set that results from `spec`."""
    dictionary: ColumnDictionary
    """Its description, with the findings that remain."""
    declarations: tuple[Declared, ...]


def declare_findings(
    table: Table,
    spec: TableSpec,
    dataset: Dataset,
    read: Callable[[TableSpec], Dataset],
    *,
    given: TableSpec,
    confirmed: Sequence[str],
) -> SettledTable:
    """Add the declarations of a table's findings to its rules.

    A declaration that has an obstacle, or with which the table cannot be read, becomes a stop.

    Args:
        spec: The rules so far.
        dataset: The table as they read it.
        read: Reads the table by other rules.
        given: The user's own rules, which no finding overrules.
        confirmed: The names in `data.confirmed`.
    """
    dictionary = build_dictionary(dataset, table.files, spec, confirmed)
    # The spellings of classes were merged when the label was chosen, because it is unreadable else.
    made = [(name, ANY_CASE) for name in spec.any_case if name not in given.any_case]
    refusals: dict[Declared, str] = {}
    for _ in range(_PASSES_MAX):
        tried = {*made, *refusals}
        pending = [
            entry for entry in list_declarations(dictionary.findings, given) if entry not in tried
        ]
        changed: set[str] = set()
        for key in _KEYS:
            batch = [(name, to) for name, to in pending if to.key == key and name not in changed]
            if not batch:
                continue
            try:
                extended = apply_declarations(table, spec, batch, given)
                dataset = read(extended)
            except DataError as error:
                refusals |= dict.fromkeys(batch, strip_file_name(table, error))
                continue
            spec = extended
            made += batch
            changed.update(name for name, _ in batch)
        if not changed:
            break
        dictionary = build_dictionary(dataset, table.files, spec, confirmed)

    findings = stop_refused(dictionary.findings, given, refusals)
    return SettledTable(spec, dataset, replace(dictionary, findings=findings), tuple(made))


def list_declarations(findings: Iterable[Finding], given: TableSpec) -> Iterator[Declared]:
    """Yield the declarations that have no obstacle, and do not contradict the user's."""
    return (entry for entry in _list_wanted(findings, given) if not entry[1].obstacle)


def _list_wanted(findings: Iterable[Finding], given: TableSpec) -> Iterator[Declared]:
    kept = list_kept_features(given)
    for finding in findings:
        effect = finding.effect
        if not isinstance(effect, Declaration) or (effect.key == "patient" and given.patient):
            continue
        if effect.key not in ("patient", "columns.drop") or finding.name not in kept:
            yield finding.name, effect


def list_kept_features(given: TableSpec) -> set[str]:
    """Return the columns that the user's own rules describe as features."""
    return {*given.categories, *given.limits, *given.units, *given.dates}


def stop_refused(
    findings: Sequence[Finding], given: TableSpec, refusals: dict[Declared, str]
) -> tuple[Finding, ...]:
    """Make stops of the findings whose declarations have an obstacle, or one of the `refusals`."""
    obstacles = {entry: entry[1].obstacle for entry in _list_wanted(findings, given)} | refusals
    return tuple(_stop_if_refused(finding, obstacles) for finding in findings)


def _stop_if_refused(finding: Finding, refusals: dict[Declared, str]) -> Finding:
    effect = finding.effect
    if isinstance(effect, Declaration) and (refusal := refusals.get((finding.name, effect))):
        return replace(finding, text=f"{finding.text}; but then, {refusal}", effect=STOP, cause="")
    return finding


def apply_declarations(
    table: Table, spec: TableSpec, batch: Iterable[Declared], given: TableSpec
) -> TableSpec:
    """Return the rules of a table with some declarations; `given` are the user's own."""
    for name, declaration in batch:
        match declaration.key:
            case "patient":  # an id that was found by its name has turned out to number the rows
                drop = spec.drop if name in given.drop else _without(spec.drop, name)
                drop = tuple(dict.fromkeys((*drop, *filter(None, [spec.patient]))))
                spec = replace(_without_rules(spec, name), patient=name, drop=drop)
            case "columns.drop":
                where = {key: codes for key, codes in spec.missing_where.items() if key != name}
                spec = replace(
                    _without_rules(spec, name), drop=(*spec.drop, name), missing_where=where
                )
            case "columns.any_case":
                spec = replace(spec, any_case=(*spec.any_case, name))
            case "missing.where":
                codes = (*spec.missing_where.get(name, ()), *declaration.values)
                spec = replace(spec, missing_where={**spec.missing_where, name: codes})
                if name in (*spec.outcomes, spec.censoring_time):
                    spec = replace(spec, drop_rows=(*_without(spec.drop_rows, name), name))
                if name == spec.label and given.positive_class is None:  # two classes may be left
                    spec = infer_classes(table, replace(spec, positive_class=None))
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
    merged: dict[tuple[str, str], Declaration] = {}
    for name, declaration in declarations:
        earlier = merged[name, declaration.key].values if (name, declaration.key) in merged else ()
        merged[name, declaration.key] = replace(declaration, values=earlier + declaration.values)
    columns: dict[Declaration, list[str]] = {}
    for (name, _), declaration in merged.items():
        columns.setdefault(declaration, []).append(name)
    for declaration, names in columns.items():
        codes = ", ".join(declaration.values)
        action, undoing = {
            "patient": ("identifies the patients", "move it from patient to confirmed"),
            "missing.where": (
                f"is missing where it is {codes}",
                f"remove {codes} from missing.where",
            ),
            "columns.any_case": ("is read in any letter case", "remove it from any_case"),
            "columns.drop": ("is left out", "remove it from drop"),
        }[declaration.key]
        subject = f"{'each of ' if names[1:] else ''}{format_names(names)}"
        yield f"{subject} {action}: {declaration.reason}", undoing
