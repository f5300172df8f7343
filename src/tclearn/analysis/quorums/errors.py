"""Errors in a file of quorum sets, or in a question about it."""

from tclearn.config.errors import ScenarioError


class TrustError(ScenarioError):
    """A trust graph cannot be used: one sentence with the file, the place, expected and found."""
