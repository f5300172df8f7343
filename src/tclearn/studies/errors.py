"""The exceptions of studies."""

from tclearn.config.errors import ScenarioError


class StudyError(ScenarioError):
    """A study is invalid or cannot be run; the message says where and why."""
