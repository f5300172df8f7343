"""Generate the JSON Schemas, the two reference pages from them, and the other generated pages.

    make docs

Each key is described once, in the docstring under its field. A test compares the committed files
with what this script generates.
"""

import json
from collections import Counter
from collections.abc import Iterator
from itertools import groupby
from pathlib import Path
from typing import Any

from tclearn.config.overrides.kind_changes import KIND_KEYS

from . import ROOT, combinations, commands, gallery, measures, methods, python_api, study_folder
from .schemas import scenario_schema, study_schema

Schema = dict[str, Any]
Keys = tuple[str, ...]
Variant = tuple[Schema, dict[str, str]]
"""One form of a section, and the row of each of its keys."""

HEADER = ("| key | value | default | meaning |", "|---|---|---|---|")
TYPES = {"string": "text", "boolean": "`true`, `false`", "object": "mapping", "array": "list"}
QUANTITIES = {"ms": "duration", "%": "fraction", "Mbit/s": "bandwidth"}
EDGE_KEYS = ("graph", "links")
FOLDER = ROOT / "docs" / "reference"
SHARED_MIN = 3
"""A key that this many variants describe in the same words is listed once."""


def generated() -> dict[Path, str]:
    """Return the content of every generated file."""
    scenario, study = scenario_schema(), study_schema()
    links: dict[str, str] = {}
    study_files = FOLDER / "study-files.md"
    return {
        ROOT / "scenarios/schema/scenario.schema.json": _json(scenario),
        ROOT / "scenarios/schema/study.schema.json": _json(study),
        FOLDER / "scenario-keys.md": _page("scenario", "scenario-files.md", scenario, links),
        FOLDER / "study-keys.md": _page("study", "../studies.md", study, links),
        ROOT / "docs" / "gallery.md": gallery.page(),
        FOLDER / "commands.md": commands.page(),
        FOLDER / "python.md": python_api.page(),
        FOLDER / "measures.md": measures.page(),
        FOLDER / "methods.md": methods.page(),
        FOLDER / "combinations.md": combinations.page(),
        study_files: study_folder.fill(study_files.read_text("utf-8")),
    }


def _json(schema: Schema) -> str:
    return json.dumps(schema, indent=2) + "\n"


def _page(kind: str, guide: str, schema: Schema, links: dict[str, str]) -> str:
    """Describe the definitions that `links` lacks, and add their addresses to it."""
    file = f"{kind}-keys.md"
    _inherit_descriptions(schema)
    sections = list(_sections("", [schema], schema["$defs"], file, links))
    lines = [
        f"# {kind.capitalize()} keys",
        "",
        f"This page lists every key of a [{kind} file]({guide}).",
        "A key is optional unless it is marked as required.",
        "`make docs` generates the page from the JSON Schema.",
        "",
        "G is the shared validation set, L a hospital's local validation set, and T the test set.",
    ]
    for path, variants in sections:
        lines += ["", f"## {path or 'Top level'}", ""]
        if len(variants) == 1:
            lines += _introduce(variants[0], "\n".join(lines))
            lines += _table(variants[0], links)
        else:
            lines += _tables(variants, links)
    return "\n".join(lines).replace(f"({file}#", "(#") + "\n"


def _introduce(section: Schema, above: str) -> list[str]:
    """Return the description of a section, unless the row that links to it begins with the same."""
    description = _description(section)
    return [] if f"| {description.removesuffix('.')}" in above else [description, ""]


def _inherit_descriptions(schema: Schema) -> None:
    """Restore the description of a key, which pydantic omits if its section has the same."""
    for section in (schema, *schema["$defs"].values()):
        for field in section.get("properties", {}).values():
            if "$ref" in field:
                target = schema["$defs"][field["$ref"].rpartition("/")[2]]
                field.setdefault("description", target.get("description", ""))


def _sections(
    path: str, variants: list[Schema], definitions: Schema, file: str, links: dict[str, str]
) -> Iterator[tuple[str, list[Schema]]]:
    """Yield a section and those below it, each under the first key that leads to it."""
    yield path, variants
    for variant in variants:
        # An edge of a graph contains a latency, which belongs under the key of that name.
        fields = sorted(variant["properties"].items(), key=lambda pair: pair[0] in EDGE_KEYS)
        for key, value in fields:
            names = [name for name in _references(value, definitions) if name not in links]
            if not names:
                continue
            below = f"{path}.{key}".lstrip(".")
            links.update(dict.fromkeys(names, f"{file}#{below.replace('.', '')}"))
            new = [definitions[name] for name in dict.fromkeys(names)]
            yield from _sections(below, new, definitions, file, links)


def _references(value: object, definitions: Schema) -> Iterator[str]:
    """Yield the names of the sections that a value may contain."""
    match value:
        case {"$ref": str(address)}:
            name = address.rpartition("/")[2]
            if "properties" in definitions[name]:
                yield name
            else:
                yield from _references(definitions[name], definitions)
        case dict():
            yield from _references(list(value.values()), definitions)
        case list():
            for item in value:
                yield from _references(item, definitions)


def _tables(variants: list[Schema], links: dict[str, str]) -> Iterator[str]:
    """Describe the variants of a section, with their shared keys first."""
    rows = [{key: _row(each, key, links) for key in each["properties"]} for each in variants]
    counts = Counter(pair for each in rows for pair in each.items() if pair[0] not in KIND_KEYS)
    shared: dict[str, str] = {}
    for (key, row), count in counts.most_common():
        if count >= SHARED_MIN:
            shared.setdefault(key, row)
    pairs = zip(variants, rows, strict=True)
    families = [list(family) for _, family in groupby(pairs, lambda pair: _tags(pair[0])[:1])]
    usual, _ = Counter(_list_shared(family, shared) for family in families).most_common(1)[0]
    if shared:
        yield from ("Several kinds share these keys:", "", *HEADER, *shared.values(), "")
    if usual:
        yield from (f"Each kind takes {_quote(usual)}, unless its row lists other shared keys.", "")
    yield from HEADER
    for family in families:
        yield from _family(family, shared, usual)


def _table(section: Schema, links: dict[str, str]) -> Iterator[str]:
    """Describe the keys of a section; values that many keys all share are stated once."""
    fields = section["properties"]
    values = {_value(field, links) for field in fields.values()}
    if len(values) > 1 or len(fields) < SHARED_MIN:
        yield from (*HEADER, *(_row(section, key, links) for key in fields))
        return
    yield from (f"All keys take the same values: {values.pop()}.", "")
    yield from ("| key | default | meaning |", "|---|---|---|")
    for key, field in fields.items():
        yield f"| `{key}` | {_default(section, key)} | {_description(field)} |"


def _list_shared(variants: list[Variant], shared: dict[str, str]) -> Keys:
    """Return the shared keys that all of these variants have."""
    _, first = variants[0]
    in_first = [key for key in first if key in shared]
    return tuple(
        key for key in in_first if all(rows.get(key) == shared[key] for _, rows in variants)
    )


def _family(variants: list[Variant], shared: dict[str, str], usual: Keys) -> Iterator[str]:
    """Describe the variants of one kind; the shared keys that all of them have are named once."""
    of_all = _list_shared(variants, shared)
    of_kind = "" if of_all == usual else f" Shared keys: {_quote(of_all) or 'none'}."
    if len(variants) > 1:
        yield _format_heading(
            _tags(variants[0][0])[0], f"Choose one of the attacks below.{of_kind}"
        )
    for variant, rows in variants:
        keys = _list_shared([(variant, rows)], shared)
        fields = variant["properties"]
        tags = [key for key in KIND_KEYS if "const" in fields.get(key, {})]
        meaning = _description(fields[tags[-1]] if tags else variant) or _description(variant)
        title = _tags(variant)[-1] if tags else "mapping"
        if len(variants) == 1:
            meaning += of_kind
        elif further := tuple(key for key in keys if key not in of_all):
            meaning += f" It also takes these shared keys: {_quote(further)}."
        yield _format_heading(title, meaning)
        yield from (row for key, row in rows.items() if key not in (*tags, *keys))


def _tags(variant: Schema) -> list[str]:
    """Return the settings that select a variant, such as `kind: poison` and `attack: nan`."""
    fields = variant["properties"]
    return [
        f"`{key}: {fields[key]['const']}`" for key in KIND_KEYS if "const" in fields.get(key, {})
    ]


def _format_heading(title: str, meaning: str) -> str:
    return f"| **{title}** | | | {meaning} |"


def _quote(keys: Keys) -> str:
    return ", ".join(f"`{key}`" for key in keys)


def _row(section: Schema, key: str, links: dict[str, str]) -> str:
    field = section["properties"][key]
    return (
        f"| `{key}` | {_value(field, links)} | {_default(section, key)} | {_description(field)} |"
    )


def _default(section: Schema, key: str) -> str:
    default = section["properties"][key].get("default", "")
    if default in ("", [], {}):
        return "required" if key in section.get("required", ()) else ""
    return f"`{default if isinstance(default, str) else json.dumps(default)}`"


def _description(schema: Schema) -> str:
    return " ".join(schema.get("description", "").split()).replace("``", "`").replace("|", "\\|")


def _value(field: Schema, links: dict[str, str]) -> str:
    """Name the values that a field accepts."""
    match field:
        case {"$ref": address}:
            name = address.rpartition("/")[2]
            return f"[section]({links[name]})" if name in links else name.lower()
        case {"examples": [example, *_]} | {
            "anyOf": [{"type": "number"}, {"examples": [example, *_]}]
        }:
            return QUANTITIES.get(example.split()[-1], f"text such as `{example}`")
        case {"anyOf": options} | {"oneOf": options}:
            return " or ".join(dict.fromkeys(_value(each, links) for each in options))
        case {"format": "hospital"}:
            return "[hospital](../tutorial.md#naming-hospitals)"
        case {"const": value}:
            return f"`{value}`"
        case {"enum": values}:
            return ", ".join(f"`{each}`" for each in values)
        case {"type": "array", "items": dict(item)} if item:
            return f"list of {_value(item, links)}"
        case {"additionalProperties": {"$ref": _} as item}:
            return f"name to {_value(item, links)}"
        case {"type": "integer" | "number" as kind}:
            return f"{kind} {_range(field)}".strip()
        case {"pattern": pattern} if r"\.py" in pattern:
            return "[Python file](../extending.md)"
        case {"type": str(kind)}:
            return TYPES[kind]
        case _:
            return "value"


def _range(field: Schema) -> str:
    signs = {"minimum": "≥", "exclusiveMinimum": ">", "maximum": "≤", "exclusiveMaximum": "<"}
    limits = (f"{sign}{field[key]}" for key, sign in signs.items() if key in field)
    return ", ".join(limit.removesuffix(".0") for limit in limits)


if __name__ == "__main__":
    for place, content in generated().items():
        place.write_text(content, "utf-8")
