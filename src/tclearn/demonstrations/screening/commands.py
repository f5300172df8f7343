"""``tclearn screen``."""

from functools import partial
from pathlib import Path
from typing import Annotated

import typer

from tclearn.cli_toolkit.archives import MAY_BE_PACKED
from tclearn.cli_toolkit.bar import progress_bar
from tclearn.cli_toolkit.command import command
from tclearn.config.errors import ScenarioError
from tclearn.formatting.parts import Output

commands = typer.Typer()


@command(commands, "screen --cohort ageing --patients 100", "screen", "screen runs/mine")
def screen(
    directory: Annotated[
        Path | None,
        typer.Argument(metavar="[RUN]", help="Screen the test set of a run with its model."),
        MAY_BE_PACKED,
    ] = None,
    cohort: Annotated[
        str | None,
        typer.Option(
            metavar="NAME|FILE",
            help="ageing (dementia, synthetic), the table oasis_longitudinal.csv of OASIS-2, or "
            "breast-cancer (the default).",
        ),
    ] = None,
    model: Annotated[
        str, typer.Option(metavar="KIND", help="The model to train: logistic or mlp.")
    ] = "logistic",
    patients: Annotated[
        int, typer.Option(metavar="N", min=1, max=100_000, help="Patients to screen.")
    ] = 50,
    seed: Annotated[int, typer.Option(metavar="N", min=0, help="Selects the volunteers.")] = 42,
    join: Annotated[
        Path | None,
        typer.Option(
            metavar="FILE",
            help="Write the records of patients who join a study, as data for `run`.",
        ),
    ] = None,
) -> Output:
    """Screen patients with encrypted records and model, and compare with plaintext results."""
    if directory is not None and (cohort is not None or join is not None):
        raise ScenarioError("a RUN has its own cohort and model; omit --cohort and --join")
    from .running import KINDS, screen_run, train_and_screen
    from .wording import screening_output

    if model not in KINDS:
        raise ScenarioError(f"--model {model}: expected {' or '.join(KINDS)}")
    with progress_bar() as bar:
        advance = partial(bar.advance, bar.add_task("screening", total=patients))
        if directory is not None:
            return screening_output(*screen_run(directory, patients, advance), {})
        result = train_and_screen(
            cohort=cohort or "breast-cancer",
            model=model,
            count=patients,
            seed=seed,
            joined=join,
            advance=advance,
        )
    return screening_output(*result)
