"""The error that is raised when the files of a run or a study cannot be used."""

from tclearn.config.errors import ScenarioError


class ReportError(ScenarioError):
    """A run or a study cannot be read, compared, replayed or reported.

    The message is one sentence that says what is wrong, where, and what to do.
    """
