"""``tclearn explore``."""

from typing import Annotated

import typer

from ...system.signals import stop_on_signal
from ...text.parts import Output
from ..bar import progress_bar
from ..command import command
from ..options import ScenarioArgument, SetOption

commands = typer.Typer()


@command(
    commands,
    "explore majority-twin",
    "explore two-thirds-twin --limit 30s",
    "explore mine.yaml --set hospitals=4 --faulty 2 --limit 100000",
    "explore majority-twin --case l0/t1/AAABBB/000111",
    runs_code=True,
)
def explore(
    scenario: ScenarioArgument,
    rounds: Annotated[int, typer.Option(metavar="N", help="Successive network partitions.")] = 2,
    limit: Annotated[
        str,
        typer.Option(
            metavar="COUNT|TIME",
            help="Limit on the number of cases or the time ('30 s'). If there are more cases,"
            " they are sampled at random.",
        ),
    ] = "30000",
    span: Annotated[
        int | None,
        typer.Option(metavar="N", help="Rounds per partition; by default those of one decision."),
    ] = None,
    last: Annotated[
        int | None,
        typer.Option(metavar="N", help="Rounds of the last partition; by default --span."),
    ] = None,
    faulty: Annotated[
        int | None,
        typer.Option(
            metavar="N",
            help="The number of twinned hospitals; by default that of the scenario, or a third.",
        ),
    ] = None,
    values: Annotated[int, typer.Option(metavar="N", help="The number of values, up to 3.")] = 2,
    patience: Annotated[
        int, typer.Option(min=1, max=1000, help="Rounds until the first timeout.")
    ] = 4,
    mutations: Annotated[
        bool, typer.Option("--mutations", help="Also change one field of one message of a twin.")
    ] = False,
    drop: Annotated[
        bool,
        typer.Option("--drop", help="Drop messages across a partition instead of delaying them."),
    ] = False,
    free: Annotated[
        bool,
        typer.Option(
            "--free",
            help="Every value is justified for every hospital from the beginning; by default only"
            " its own, until the network heals.",
        ),
    ] = False,
    termination: Annotated[
        bool, typer.Option("--termination", help="Also report runs without a decision.")
    ] = False,
    no_symmetry: Annotated[
        bool, typer.Option("--no-symmetry", help="Also try cases that differ in names only.")
    ] = False,
    case: Annotated[
        str | None, typer.Option(metavar="ID", help="Run this case only, and print it.")
    ] = None,
    overrides: SetOption = None,
) -> Output:
    """Search a small system for a violation over all twins, partitions and values.

    The scenario supplies the protocol, quorum sets and seed. Nothing is trained or stored.

    Exit status: 0 nothing found, or as the scenario expects; 1 a violation; 2 usage; 3 nothing was
    explored.
    """
    from ...exploration.limits import parse_limit
    from ...exploration.system import faulty_count, system_of
    from ...exploration.twins.case import parse_case
    from ...exploration.twins.configurations import Pace
    from ...exploration.twins.lockstep import Lockstep
    from ...exploration.twins.search import CaseCount, decision_rounds, search
    from ...exploration.twins.space import Bounds, Space
    from ...scenario.load import load
    from ...scenario.own_code import OwnCodeError
    from ...views.explore import ExplorationView

    loaded = load(scenario, overrides or ())
    system, pace = system_of(loaded), Pace(patience, loses=drop, free=free)
    lockstep = Lockstep(system, pace)
    view = ExplorationView(
        scenario=loaded,
        lockstep=lockstep,
        pace=pace,
        termination=termination,
        source=scenario,
        overrides=overrides or (),
    )
    if case is not None:
        return view.case(parse_case(case, len(system.hospitals), led=system.led))
    bounds = Bounds(
        cuts=rounds,
        faulty=faulty_count(loaded) if faulty is None else faulty,
        span=decision_rounds(lockstep) if span is None else span,
        last=last,
        values=values,
        mutations=mutations,
        symmetry=not no_symmetry,
    )
    space, budget = Space(system, bounds), parse_limit(limit)

    def show(done: CaseCount) -> None:
        bar.step(f"{done.explored:,} of {done.size:,} cases", done.explored)

    with stop_on_signal("stopping; what was covered so far:") as stop, progress_bar() as bar:
        bar.step("exploring", total=min(space.size, budget.cases or space.size))
        try:
            report = search(lockstep, space, budget, live=termination, stop=stop.asked, show=show)
        except OwnCodeError as error:
            error.add_note(f"what led there: {view.command(error.case)}")
            raise
    return view.search(bounds, report, stop.signal())
