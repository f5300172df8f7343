"""The exceptions of studies."""

from tclearn.config.errors import ScenarioError


class StudyError(ScenarioError):
    """A study cannot be used: one sentence with the file, the place, expected and found."""
