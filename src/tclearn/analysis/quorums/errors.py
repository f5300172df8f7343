"""Errors in a file of quorum sets, or in a question about it."""

from tclearn.config.errors import ScenarioError


class TrustError(ScenarioError):
    """A trust graph is invalid. The message gives the file, the place, and what was expected."""
