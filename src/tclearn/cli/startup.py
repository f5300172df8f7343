"""Speeds up frequent commands by registering only their module.

Typer would otherwise prepare every option of every command at startup.
"""

from collections.abc import Mapping, Sequence
from importlib import import_module
from typing import Final

import typer

from .root import create_root_app

SHORTCUTS: Final[Mapping[str, str]] = {
    "list": "catalog",
    "show": "catalog",
    "schema": "catalog",
    "doctor": "catalog",
    "run": "runs",
    "audit": "audit",
}
"""The module in `commands` of each frequent command."""


def build_app_for(arguments: Sequence[str]) -> typer.Typer:
    """Return a typer application that has at least the command named by `arguments`."""
    if arguments and arguments[0] in SHORTCUTS:
        part = create_root_app()
        part.add_typer(import_module(f".commands.{SHORTCUTS[arguments[0]]}", __package__).commands)
        return part
    from .app import app

    return app
