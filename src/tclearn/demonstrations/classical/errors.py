"""The error of the classical protocol."""

from tclearn.errors import Error


class StepError(Error):
    """A certificate, key, batch of records or model fails a check."""
