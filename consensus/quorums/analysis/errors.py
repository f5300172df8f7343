"""Errors of the analysis; each is a ``ConsensusError``."""

from ...errors import ConsensusError


class UndecidedError(ConsensusError):
    """The deadline expired before a question was answered, and it has no partial answer."""


class SolverMissingError(ConsensusError):
    """A solver was requested by name and is not installed."""
