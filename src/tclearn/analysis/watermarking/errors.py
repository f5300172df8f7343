"""User errors with exported models."""

from tclearn.config.errors import ScenarioError


class MarkError(ScenarioError):
    """A model, its card, a key or a register cannot be used.

    The message is one sentence with the cause, the place and the remedy.
    """


class CardError(MarkError):
    """A model does not match its card, or the card is not signed by a member."""
