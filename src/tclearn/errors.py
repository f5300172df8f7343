"""The base exception: every error that a user, a file or a disk can cause is an `Error`."""


class Error(Exception):
    """An error that the caller can fix; the message gives the cause, the place and a remedy."""
