"""``tclearn threshold``."""

from functools import partial
from pathlib import Path
from typing import Annotated, Final

import typer

from tclearn.cli_toolkit.bar import progress_bar
from tclearn.cli_toolkit.command import command
from tclearn.cli_toolkit.options import (
    EngineOption,
    LocalWorkersOption,
    QuietOption,
    ScenarioArgument,
    SchedulerOption,
    SeedOption,
    SetOption,
    VerboseOption,
)
from tclearn.config.overrides.seed_setting import with_seed
from tclearn.exit_status import choose_status, signal_status
from tclearn.formatting.parts import Output
from tclearn.osutil.signals import stop_on_signal, write_stderr

commands = typer.Typer()
_MARGIN: Final = "3"


@command(
    commands,
    "threshold quickstart",
    "threshold whole-design --quick",
    "threshold mine.yaml --margin 5 --seeds 10",
    "threshold quickstart --set hospitals=7 --json",
    "threshold mine.yaml --out limits --resume",
    runs_code=True,
)
def threshold(
    scenario: ScenarioArgument,
    margin: Annotated[
        str, typer.Option(metavar="POINTS", help="The tolerated drop of the test score.")
    ] = _MARGIN,
    seeds: Annotated[
        int | None,
        typer.Option(
            metavar="N",
            help="Training runs per mean score; by default 5 to 80, as needed.",
        ),
    ] = None,
    attackers: Annotated[
        int | None,
        typer.Option(metavar="N", help="Attack the model with only this number of hospitals."),
    ] = None,
    quick: Annotated[
        bool, typer.Option("--quick", help="Give a provisional answer from a few attacks and runs.")
    ] = False,
    workers: LocalWorkersOption = None,
    engine: EngineOption = "local",
    scheduler: SchedulerOption = None,
    resume: Annotated[
        bool,
        typer.Option(
            "--resume",
            help="Continue a stopped measurement; with --out, start it if there is none.",
        ),
    ] = False,
    out: Annotated[
        Path | None, typer.Option(help="The directory of the results; by default in ./studies.")
    ] = None,
    overrides: SetOption = None,
    seed: SeedOption = None,
    quiet: QuietOption = False,
    verbose: VerboseOption = False,
) -> Output:
    """Find how many attackers it takes to spoil the model, halt the ledger or fork it.

    The command adds one attacker at a time, and searches for the most harmful attack on the
    scenario's data. --verbose prints that attack as the faults of a scenario. The search also tries
    the scenario's own poisoning attacks, but leaves out its other faults.
    The results do not depend on workers, engine or interruptions.

    Exit status: 0 measured, 1 a threshold differs from theory, 2 usage or I/O, 3 one is undecided
    on these data, as with --quick.
    """
    from tclearn.config.source import open_document
    from tclearn.loading.scenario import announce_notes, scenario_from
    from tclearn.reports.threshold.report import write_tolerance
    from tclearn.reports.threshold.summary import tolerance_parts
    from tclearn.studies.running import StudyInterruptedError, advise_resuming, study_command
    from tclearn.studies.threshold.measuring import measure_tolerance

    from ..threshold_progress import ThresholdProgress

    document = open_document(scenario)
    loaded = scenario_from(document, with_seed(overrides, seed))
    notes = announce_notes(document, loaded, write_stderr)
    repeat = study_command(
        scenario,
        overrides or (),
        seed,
        command="threshold",
        margin=None if margin == _MARGIN else margin,
        seeds=seeds,
        attackers=attackers,
        quick=quick,
        workers=workers,
        engine=None if engine == "local" else engine,
        scheduler=scheduler,
    )
    advise = partial(advise_resuming, repeat)
    with (
        stop_on_signal("stopping; finished results are saved") as stop,
        progress_bar(hidden=quiet) as bar,
        document.locating(),
    ):
        try:
            with measure_tolerance(
                loaded,
                out,
                margin=margin,
                seeds=seeds,
                attackers=attackers,
                quick=quick,
                notes=notes,
                resume=resume,
                engine=engine,
                workers=workers,
                scheduler=scheduler,
                progress=ThresholdProgress(bar),
                stopped=stop.asked,
                advise=advise,
                warn=bar.warn,
            ) as result:
                files = write_tolerance(result)
        except StudyInterruptedError as advice:
            return Output(status=signal_status(stop.signal()), notes=[str(advice)])
    data = {**result.to_json(), **files}
    measured = result.thresholds.values()
    differs = any(threshold.agrees is False for threshold in measured)
    is_decided = not quick and all(threshold.decided for threshold in measured)
    status = choose_status(has_failed=differs, is_decided=is_decided)
    parts = () if quiet else tolerance_parts(result, verbose=verbose)
    if result.extent == "stopped":
        return Output(parts, data, signal_status(stop.signal()), [advise(result.path)])
    return Output(parts, data, status)
