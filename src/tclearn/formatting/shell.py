"""Quotes commands and paths for a shell, whatever bytes they contain."""

import os
import shlex
from collections.abc import Iterable


def quote_word(word: str) -> str:
    """Quote a word for bash, zsh or ksh if needed, with unprintable bytes escaped.

    A path need not be text; Python represents an undecodable byte as a lone surrogate.
    """
    if word.isprintable():
        return shlex.quote(word)
    return f"$'{''.join(map(_escape, word))}'"


def command_line(words: Iterable[str]) -> str:
    """A command of these words."""
    return " ".join(map(quote_word, words))


def _escape(character: str) -> str:
    if character in "\\'":
        return f"\\{character}"
    if character.isprintable():
        return character
    return "".join(f"\\x{byte:02x}" for byte in os.fsencode(character))
