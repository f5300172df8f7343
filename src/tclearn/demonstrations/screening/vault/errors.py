"""The error of a vault."""

from tclearn.errors import Error


class VaultError(Error):
    """A vault cannot be used with this key, this visit or this model."""
