"""The base exception: every error that a user, a file or a disk can cause is an `Error`."""


class Error(Exception):
    """Something that whoever calls can mend; the message says what, where, and what to do."""
