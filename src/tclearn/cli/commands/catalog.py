"""``tclearn list``, ``show``, ``examples``, ``schema`` and ``doctor``."""

from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Annotated, Any, Final

import typer

from tclearn import version
from tclearn.cli_toolkit.command import command
from tclearn.cli_toolkit.options import SetOption, complete_scenarios, complete_studies
from tclearn.config.library import (
    SCENARIO_SCHEMA,
    SCENARIOS,
    STUDIES,
    STUDY_SCHEMA,
    entries,
    is_shipped,
)
from tclearn.formatting.parts import Facts, Output, Part, Table, Text, Verbatim, bold
from tclearn.formatting.shell import command_line

from ..groups import FIRST_SCENARIOS, FIRST_STUDIES, SCENARIO_GROUPS, STUDY_GROUPS, USES

_PACKAGE: Final = Path(version.__file__).resolve().parent
EXAMPLES: Final = (_PACKAGE / "examples", _PACKAGE.parents[1] / "examples")
"""The folder of examples in an installation, and in a checkout."""

commands = typer.Typer()


@command(commands, "list", "list --all", name="list")
def list_(
    everything: Annotated[bool, typer.Option("--all", help="List the whole library.")] = False,
) -> Output:
    """List built-in scenarios and studies, starting with the introductory ones."""
    scenarios, studies = (
        {entry.name: entry.description for entry in entries(library)}
        for library in (SCENARIOS, STUDIES)
    )
    data = {
        kind: [{"name": name, "description": text} for name, text in descriptions.items()]
        for kind, descriptions in (("scenarios", scenarios), ("studies", studies))
    }
    parts: list[Part] = [Facts(USES), ""]
    if everything:
        parts += [_group_table("scenario", scenarios, SCENARIO_GROUPS), ""]
        return Output([*parts, _group_table("study", studies, STUDY_GROUPS)], data)
    for kind, descriptions, names in (
        ("scenario", scenarios, FIRST_SCENARIOS),
        ("study", studies, FIRST_STUDIES),
    ):
        parts += [Table((kind, "description"), [(name, descriptions[name]) for name in names]), ""]
    counts = f"{len(scenarios)} scenarios and {len(studies)} studies"
    return Output([*parts, f"all {counts}: tclearn list --all"], data)


def _group_table(
    kind: str, descriptions: Mapping[str, str], groups: Mapping[str, Sequence[str]]
) -> Table:
    rows: list[Sequence[Text]] = []
    for title, names in groups.items():
        rows += [[bold(title)], *([f"  {name}", descriptions[name]] for name in names)]
    return Table((kind, "description"), rows)


@command(commands, "show quickstart --resolved > mine.yaml")
def show(
    scenario: Annotated[
        str,
        typer.Argument(
            metavar="SCENARIO|STUDY",
            help="A file, or a name from `tclearn list`.",
            autocompletion=lambda incomplete: sorted(
                {*complete_scenarios(incomplete), *complete_studies(incomplete)}
            ),
        ),
    ],
    study: Annotated[
        bool, typer.Option("--study", help="Prefer the study to a scenario of the same name.")
    ] = False,
    resolved: Annotated[
        bool, typer.Option("--resolved", help="Apply overrides, and write out every default.")
    ] = False,
    overrides: SetOption = None,
) -> Output:
    """Print a scenario or a study, optionally with all defaults."""
    libraries = (STUDIES,) if study else (SCENARIOS, STUDIES)
    shipped = [
        library / f"{scenario}.yaml" for library in libraries if is_shipped(scenario, library)
    ]
    notes = [f"{scenario} is also a study: tclearn show {scenario} --study"] if shipped[1:] else []
    load_validated = partial(_load_valid, scenario, overrides or (), study=study)
    if shipped and not (resolved or overrides):  # needs no check, so pydantic is not loaded
        return Output(
            [Verbatim(shipped[0].read_text("utf-8"))], lambda: load_validated()[1], notes=notes
        )
    from tclearn.config.parsing.yaml_loader import as_yaml

    text, values = load_validated()
    return Output(
        [Verbatim(as_yaml(values) if resolved or overrides else text)], values, notes=notes
    )


def _load_valid(name: str, overrides: Sequence[str], *, study: bool) -> tuple[str, dict[str, Any]]:
    """The text of a valid scenario or study, and its values with all defaults."""
    from tclearn.config.source import document_kind, open_document
    from tclearn.loading import scenario as scenarios

    document = open_document(name, "study" if study else None)
    if not study and document_kind(document) != "study":
        return document.text, scenarios.resolve_scenario(
            scenarios.scenario_from(document, overrides)
        )
    from tclearn.studies.definition.effective import resolve_plan
    from tclearn.studies.definition.plan import plan_document

    return document.text, resolve_plan(plan_document(document, overrides))


@command(commands, "examples", json=False)
def examples(
    folder: Annotated[Path, typer.Argument(metavar="FOLDER", help="The output folder.")] = Path(
        "examples"
    ),
) -> Output:
    """Write a commented first scenario, and examples of custom code and data."""
    from tclearn.ledger.errors import StoreError
    from tclearn.osutil.files import write_new

    source = next((folder for folder in EXAMPLES if folder.is_dir()), None)
    if source is None:
        raise StoreError("the examples are missing; install tclearn again")
    files = {
        folder / path.name: path.read_bytes()
        for path in sorted(source.iterdir())
        if path.suffix in (".py", ".txt", ".yaml")
    }
    new = {
        path: content
        for path, content in files.items()
        if not (path.is_file() and path.read_bytes() == content)
    }
    try:
        folder.mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise StoreError(f"{folder}: cannot be created: {error.strerror}") from None
    write_new(new, "FOLDER")
    first = command_line(["tclearn", "run", str(folder / "starter.yaml")])
    return Output(map(str, files), notes=[f"begin with the commented scenario: {first}"])


@command(commands, "schema > tclearn.schema.json", json=False)
def schema(
    study: Annotated[
        bool, typer.Option("--study", help="The schema of study files instead.")
    ] = False,
) -> Output:
    """Print the JSON Schema of scenario files or study files, for editors."""
    return Output([Verbatim((STUDY_SCHEMA if study else SCENARIO_SCHEMA).read_text("utf-8"))])


@command(commands, "doctor", "doctor --quick")
def doctor(
    quick: Annotated[
        bool, typer.Option("--quick", help="Read versions only; do not load the libraries.")
    ] = False,
) -> Output:
    """Check the installation, and say how to get missing parts.

    Every library is loaded once, which takes seconds.

    Exit status: 0 ready, 2 something is missing or cannot be loaded.
    """
    from tclearn.cli_toolkit.bar import progress_bar

    from ..doctor import examine

    if quick:
        return examine(load=False)
    with progress_bar() as bar:
        bar.step("loading every library once")
        return examine()
