"""The command that installs a library where this program runs."""

import sys
from shlex import join


def pip_install(*words: str) -> str:
    """Return a shell command that uses the pip of this environment, even if another is active.

    Args:
        words: Distribution names, and options.
    """
    return join([sys.executable or "python3", "-m", "pip", "install", *words])
