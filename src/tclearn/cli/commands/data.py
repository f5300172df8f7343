"""``tclearn data check`` and ``split``."""

from functools import partial
from itertools import chain
from pathlib import Path
from typing import Annotated

import typer

from tclearn.cli_toolkit.bar import progress_bar
from tclearn.cli_toolkit.command import command, group
from tclearn.cli_toolkit.options import (
    ScenarioArgument,
    SetOption,
    complete_scenarios,
)
from tclearn.exit_status import ExitStatus
from tclearn.formatting.parts import Output

commands = group(
    "Inspect data before a run; watermark, trace and sign data files.",
    "data check clinics.csv",
    "data split mine.yaml --json",
)

DataArgument = Annotated[
    list[str],
    typer.Argument(
        metavar="FILE...",
        help="A table, an .npz file or a folder, or one for each site; or a scenario.",
        autocompletion=complete_scenarios,
    ),
]


@command(
    commands,
    "data check clinics.csv --set data.label=died --set data.patient=id --set data.site=clinic",
    "data check north.csv south.xlsx east.dta",
    "data check mine.yaml --json",
    "data check scans --html sheet.html",
    runs_code=True,
)
def check(
    data: DataArgument,
    overrides: SetOption = None,
    html: Annotated[
        Path | None,
        typer.Option(
            metavar="OUT",
            help="Write an HTML page with some images of each site and class; it shows patients.",
        ),
    ] = None,
) -> Output:
    """Summarise each column, by site, and flag suspicious values.

    For data without a scenario, also generate a scenario that trains on them. If the outcome or the
    patients are not named, or the data are ambiguous, say what to decide instead.

    Exit status: 0 usable, 2 not usable or ambiguous.
    """
    from tclearn.loading.data_check import inspect_data
    from tclearn.osutil.files import check_page, encode_page, write_patient_file
    from tclearn.reports.data.dictionary import as_json, check_parts

    if html is not None:
        check_page(html, "--html")
    with progress_bar() as bar:
        bar.step("reading the data")
        result = inspect_data(data, overrides or ())
        parts = check_parts(result)
        if html is not None:
            from tclearn.reports.data.contact_sheet import render_contact_sheet

            bar.step("drawing the images")
            write_patient_file(
                html, encode_page(render_contact_sheet(result)), "--html", is_page=True
            )
            parts = chain([f"The contact sheet is in {html}. It shows patients.", ""], parts)
    status = ExitStatus.USAGE if result.obstacle else ExitStatus.OK
    notes = ["error: settle the points above first"] if result.obstacle else []
    return Output(parts, partial(as_json, result), status, notes)


@command(commands, "data split mine.yaml --set seed=7", runs_code=True)
def split(scenario: ScenarioArgument, overrides: SetOption = None) -> Output:
    """Split the data as a run would, and summarise each hospital's sets.

    Exit status: 0 split, 2 the data cannot be split.
    """
    from tclearn.config.source import open_document
    from tclearn.loading.data import read_data
    from tclearn.loading.scenario import announce_notes, scenario_from
    from tclearn.osutil.signals import write_stderr
    from tclearn.reports.console.split import split_output

    document = open_document(scenario)
    loaded = scenario_from(document, overrides or ())
    announce_notes(document, loaded, write_stderr)
    with document.locating():
        return split_output(loaded, read_data(loaded.data))
