"""Quotes commands and paths for a shell, whatever bytes they contain."""

from collections.abc import Iterable

from tclearn.system import quote_word

__all__ = ["command_line", "quote_word"]


def command_line(words: Iterable[str]) -> str:
    """Join words into a shell command, quoting them where necessary."""
    return " ".join(map(quote_word, words))
