"""Shows the progress of a run: decided rounds and warnings, printed above a single bar."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

from tclearn.config.scenario import Scenario
from tclearn.formatting.humanize import percent, seconds
from tclearn.formatting.parts import Paragraph, bold, unsure
from tclearn.reports.console.rounds import OTHER_BRANCH, opening_lines, round_line
from tclearn.simulation.coalition.baselines import watching_baselines
from tclearn.simulation.coalition.ticker import watching_time

from .bar import Bar, progress_bar

if TYPE_CHECKING:  # these load torch
    from tclearn.simulation.coalition.outcome import RoundRow
    from tclearn.simulation.runs.writing.time_left import TimeLeft

LINE_COUNT_MAX: Final = 60
"""The number of rounds up to which all are printed; longer runs print every n-th round and the
rejected ones."""
_SHARE_MAX: Final = 0.99
"""The highest fraction that the bar shows, because the run still has to write its results."""


class RunProgress:
    """The progress bar of a run. It measures all work in rounds, to estimate the time left."""

    def __init__(self, bar: Bar, scenario: Scenario, *, verbose: bool) -> None:
        self._bar = bar
        self._scenario = scenario
        self._verbose = verbose
        self._is_introduced = False
        self._description = "loading torch and the data"
        self._last_block = "no block yet"
        self._height = 0
        self._round_count = 0
        self._baselines_done = 0.0
        """The fraction of the baselines that have been trained."""
        self._baselines_length = 0.0
        """The number of rounds that take as long as the baselines."""
        self._scoring_length = 1.0
        """The number of rounds that take as long as scoring on the test set."""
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
        if row.height <= self._height:
            self._bar.tell(Paragraph(bold(OTHER_BRANCH)))
        self._height = row.height
        score = "" if row.global_score is None else f", G {percent(row.global_score)}"
        self._last_block = f"block {row.height}{score}"
        self._round_count = row.round_count
        self.time(row.decided_us)
        every = -(-self._scenario.rounds // LINE_COUNT_MAX)
        if row.height % every == 0 or row.type.value == "rejected":
            self._bar.tell(round_line(row, self._scenario, verbose=self._verbose))

    def time(self, now_us: int) -> None:
        """Show the simulated time, which advances even while no block is decided."""
        self._description = f"{self._last_block}, simulated {seconds(now_us)}"
        self._draw()

    def baselines(self, done: int, total: int) -> None:
        """Show how many of the baselines are trained."""
        self._description = "training the baselines" if done < total else "scoring on the test set"
        self._baselines_done = done / total
        self._draw()

    def foresee(self, left: "TimeLeft") -> None:
        """Size the bar's shares for baselines and scoring from their estimated durations."""
        self._baselines_length = left.baselines_s / left.round_s
        self._scoring_length = left.scoring_s / left.round_s
        self._draw()

    def warn(self, warning: str) -> None:
        """Print a warning above the bar."""
        self._bar.tell(Paragraph(unsure(warning)))

    def _draw(self) -> None:
        total = self._scenario.rounds + self._baselines_length + self._scoring_length
        done = self._round_count + self._baselines_done * self._baselines_length
        self._bar.step(self._description, min(done, _SHARE_MAX * total), total)


@contextmanager
def showing_run(scenario: Scenario, *, quiet: bool, verbose: bool = False) -> Iterator[RunProgress]:
    """Yield the progress display of a run, subscribed to its baselines and simulated time."""
    with progress_bar(remaining=True, on_stdout=True, hidden=quiet) as bar:
        progress = RunProgress(bar, scenario, verbose=verbose)
        with watching_baselines(progress.baselines), watching_time(progress.time):
            yield progress
        progress.introduce()  # a run may have decided no block
