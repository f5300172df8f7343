"""``tclearn unlearning``."""

from typing import Annotated

import typer

from tclearn.cli_toolkit.bar import progress_bar
from tclearn.cli_toolkit.command import command
from tclearn.cli_toolkit.options import ScenarioArgument, SetOption
from tclearn.formatting.parts import Output

commands = typer.Typer()


@command(commands, "unlearning patients-withdraw --seeds 20", runs_code=True)
def unlearning(
    scenario: ScenarioArgument,
    seeds: Annotated[int, typer.Option(min=3, max=10_000, help="Replications.")] = 10,
    overrides: SetOption = None,
) -> Output:
    """Test unlearning by membership inference, against a model retrained from scratch."""
    from tclearn.config.source import open_document
    from tclearn.loading.data_review import review_data
    from tclearn.loading.scenario import scenario_from
    from tclearn.osutil.signals import write_stderr

    document = open_document(scenario)
    loaded = scenario_from(document, overrides or ())
    with document.locating():
        review_data([loaded], write_stderr)
    with document.locating(), progress_bar() as bar:
        from .measuring import measure_unlearning  # loads torch
        from .wording import unlearning_output

        return unlearning_output(measure_unlearning(loaded, seeds, bar.step))
