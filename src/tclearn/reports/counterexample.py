"""The HTML output of ``tclearn explore --html``: one case as a sequence diagram."""

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from tclearn.analysis.exploration.findings import CaseTrace
from tclearn.config.scenario import Scenario
from tclearn.formatting.humanize import plural
from tclearn.osutil.files import cannot_write, write_page

from .drawing import write_figures
from .page.document import render
from .page.parts import Page, PageSection, Verdict, collect_diagrams
from .sequence.diagram import Diagrams, make_diagram


def write_case(
    scenario: Scenario, played: CaseTrace, command: str, file: Path | None, figures: Path | None
) -> Iterator[tuple[str, str]]:
    """Write an explored case as a page to `file`, and as SVG into `figures`, if they are given.

    Yields the kind and the path of each file that was written.

    Raises:
        StoreError: A file cannot be written.
    """
    page = case_page(scenario, played, command)
    if file is not None:
        write_page(file, render(page), "--html")
        yield "page", str(file)
    if figures is not None:
        try:
            (figure,) = write_figures(collect_diagrams(page), figures, "svg")
        except OSError as error:
            raise cannot_write(figures, error, "--figures") from None
        yield "figure", str(figure)


def case_page(scenario: Scenario, played: CaseTrace, command: str) -> Page:
    """Lay out one case of an exploration; `command` repeats it."""
    result, *convictions = played.conclusion()
    evidence = " ".join(f"{conviction}." for conviction in convictions)

    violation = played.violation
    if violation is None and played.livelock is not None:
        words = "A livelock, which this protocol allows"
        kind = "Livelock"
        verdict = Verdict("unsure", words, f"{played.livelock.reason}. {evidence}")
    elif violation is None:
        kind = "Case"
        verdict = Verdict("unsure", "Nothing is violated in this case", evidence)
    else:
        words = f"{violation.property.value.capitalize()} is violated"
        kind = "Counterexample"
        verdict = Verdict("bad", words, f"{violation.reason}. {evidence}")

    diagram = replace(make_diagram(kind.lower(), kind, played.history), command=command)
    about = (
        "An attacker chooses which messages arrive, which timers expire, and what Byzantine "
        "hospitals say. A, B and so on are the values that can be decided."
    )
    return Page(
        kicker="tclearn · explore",
        title=scenario.name,
        description=f"{plural(len(scenario.hospitals), 'hospital')} agree on one slot by "
        f"{scenario.protocol.name}." + (f" Result: {result}." if violation is None else ""),
        verdict=verdict,
        sections=(PageSection("messages", "Messages and votes", about, (Diagrams((diagram,)),)),),
    )
