"""User errors with exported models."""

from ..errors import ScenarioError


class MarkError(ScenarioError):
    """A model, its card, a key or a register cannot be used.

    One sentence: what, where, what to do.
    """


class CardError(MarkError):
    """A model is not what its card says, or the card is not signed by a member."""
