"""The error of watermarks."""

from tclearn.config.errors import ScenarioError


class MarkError(ScenarioError):
    """A model, a data file, a key or a register cannot be used for a watermark."""
