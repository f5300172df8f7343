"""User errors with exported models."""

from tclearn.config.errors import ScenarioError


class ExportError(ScenarioError):
    """A model cannot be exported, or its file or a signed statement cannot be read.

    The message is one sentence with the cause, the place and the remedy.
    """


class CardError(ExportError):
    """A model does not match its card, or the card is not signed by a member."""
