"""Shows the progress of a run: decided rounds and warnings, printed above a single bar."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

from tclearn.cli_toolkit.bar import Bar, progress_bar
from tclearn.config.scenario import Scenario
from tclearn.formatting.humanize import percent, seconds
from tclearn.formatting.parts import Paragraph, bold, unsure
from tclearn.reports.console.rounds import (
    OTHER_BRANCH,
    opening_lines,
    repeats_block,
    repeats_line,
    round_line,
)
from tclearn.simulation.coalition.baselines import watching_baselines
from tclearn.simulation.coalition.ticker import watching_time

if TYPE_CHECKING:  # it loads torch
    from tclearn.simulation.coalition.outcome import RoundRow

LINE_COUNT_MAX: Final = 60
"""The number of rounds up to which all are printed; longer runs print every n-th round and the
rejected ones."""


class RunProgress:
    """The progress bar of a run. It extrapolates the time left from the finished rounds."""

    def __init__(self, bar: Bar, scenario: Scenario, *, verbose: bool) -> None:
        self._bar = bar
        self._scenario = scenario
        self._verbose = verbose
        self._is_introduced = False
        self._description = "loading torch and the data"
        self._last_block = "no block yet"
        self._height = 0
        self._alike: list[RoundRow] = []
        """The last block that was printed, and then those that repeat it and wait for one line."""
        self._round_count = 0
        self._draw()

    def trial(self, done: int, total: int) -> None:
        """Show the progress of the calibration run that sets the limit on the size of a step."""
        is_over = done == total
        self._description = (
            "first round" if is_over else f"calibrating the step limit, round {done + 1} of {total}"
        )
        self._draw()

    def introduce(self) -> None:
        """Print the description of the scenario once; call this only after validating it."""
        if not self._is_introduced:
            self._is_introduced = True
            for line in opening_lines(self._scenario):
                self._bar.tell(line)

    def round(self, row: "RoundRow") -> None:
        """Show a block that was added to the ledger."""
        self.introduce()
        is_repeat = bool(self._alike) and repeats_block(row, self._alike[-1], self._scenario)
        if not is_repeat:
            self.print_repeats()
        if row.height <= self._height:
            self._bar.tell(Paragraph(bold(OTHER_BRANCH)))
        self._height = row.height
        score = "" if row.global_score is None else f", G {percent(row.global_score)}"
        self._last_block = f"block {row.height}{score}"
        self._round_count = row.round_count
        self.time(row.decided_us)
        every = -(-self._scenario.rounds // LINE_COUNT_MAX)
        if is_repeat:
            self._alike.append(row)
        elif row.height % every == 0 or row.type.value == "rejected":
            self._bar.tell(round_line(row, self._scenario, verbose=self._verbose))
            self._alike = [] if self._verbose else [row]

    def print_repeats(self) -> None:
        """Print the line of the blocks that only repeat the last printed one, if there are any."""
        if repeats := self._alike[1:]:
            self._bar.tell(repeats_line(repeats, self._scenario))
        self._alike = []

    def time(self, now_us: int) -> None:
        """Show the simulated time, which advances even while no block is decided."""
        self._description = f"{self._last_block}, simulated {seconds(now_us)}"
        self._draw()

    def baselines(self, done: int, total: int) -> None:
        """Show how many of the baselines are trained."""
        training = f"training the baselines, {done} of {total} done"
        self._description = training if done < total else "scoring on the test set"
        self._draw()

    def warn(self, warning: str) -> None:
        """Print a warning above the bar."""
        self.print_repeats()
        self._bar.tell(Paragraph(unsure(warning)))

    def _draw(self) -> None:
        # The baselines and the scoring count as one more round, so the bar is never full.
        self._bar.step(self._description, self._round_count, self._scenario.rounds + 1)


@contextmanager
def showing_run(scenario: Scenario, *, quiet: bool, verbose: bool = False) -> Iterator[RunProgress]:
    """Yield the progress display of a run, subscribed to its baselines and simulated time."""
    with progress_bar(remaining=True, on_stdout=True, hidden=quiet) as bar:
        progress = RunProgress(bar, scenario, verbose=verbose)
        with watching_baselines(progress.baselines), watching_time(progress.time):
            try:
                yield progress
            finally:
                progress.print_repeats()
        progress.introduce()  # a run may have decided no block
