"""Reads the parameters of a user's function."""

import inspect
from annotationlib import Format
from collections.abc import Callable


def read_signature(function: Callable[..., object]) -> inspect.Signature:
    """Return a signature, even if its annotations name something that was never imported."""
    return inspect.signature(function, annotation_format=Format.FORWARDREF)
