"""User errors with the files of runs and studies."""

from tclearn.config.errors import ScenarioError


class ReportError(ScenarioError):
    """A run or a study cannot be read, compared, replayed or reported.

    The message is one sentence that says what is wrong, where, and what to do.
    """
