"""Generates the command reference from the help texts of the command line."""

import inspect
import re
from collections.abc import Iterator
from typing import Any

import typer.main

from tclearn.cli.app import app
from tclearn.cli.groups import COMMAND_GROUPS

INTRODUCTION = """\
# Commands

This page describes every command and its options. `tclearn COMMAND --help` prints the same \
information, and `make docs` generates the page from it.

G is the shared validation set, L is a hospital's local validation set, and T is the test set."""


def page() -> str:
    """Return the page in Markdown."""
    program: Any = typer.main.get_command(app)
    root = program.context_class(program, info_name="tclearn")
    blocks = [INTRODUCTION, *_describe(program, root)]
    for title, names in COMMAND_GROUPS.items():
        blocks.append(f"## {title}")
        for name in names:
            blocks += _describe_with_subcommands(name, root)
    return "\n\n".join(blocks) + "\n"


def _describe_with_subcommands(name: str, parent: Any) -> Iterator[str]:
    """Yield the Markdown blocks of a command, and then those of its subcommands."""
    command = parent.command.commands[name]
    context = command.context_class(command, info_name=name, parent=parent)
    yield f"{'#' * (len(context.command_path.split()) + 1)} {context.command_path}"
    yield from _describe(command, context)
    for subcommand in getattr(command, "commands", ()):
        yield from _describe_with_subcommands(subcommand, context)


def _describe(command: Any, context: Any) -> Iterator[str]:
    """Yield a command's usage, description, parameters and examples."""
    usage = " ".join([context.command_path, *command.collect_usage_pieces(context)])
    yield f"```text\n{usage}\n```"
    yield from _format_paragraphs(command.help)
    rows = []
    for parameter in command.params:
        if record := parameter.get_help_record(context):
            name, meaning = record
            if parameter.param_type_name == "argument":
                name = (parameter.metavar or parameter.name.upper()).strip("[].")
            rows.append(f"- `{name}`: {_escape(_spell_out_range(meaning))}")
    if rows:
        yield "\n".join(rows)
    yield from _format_paragraphs(command.epilog)


def _spell_out_range(meaning: str) -> str:
    """Replace Click's notation for the allowed values of a number, such as `x>=1`, by words."""
    meaning = re.sub(r"(\d+)<=x<=(\d+)", r"from \1 to \2", meaning)
    return re.sub(r"\bx>=(\d+)", r"at least \1", meaning)


def _format_paragraphs(text: str | None) -> Iterator[str]:
    """Convert a help text. A backspace marks a paragraph whose lines must not be rewrapped."""
    for paragraph in filter(None, inspect.cleandoc(text or "").split("\n\n")):
        if paragraph.startswith("\b\nExamples:"):
            commands = "\n".join(line.strip() for line in paragraph.splitlines()[2:])
            yield f"Examples:\n\n```sh\n{commands}\n```"
        elif paragraph.startswith("\b"):
            yield f"```text{paragraph[1:]}\n```"
        else:
            yield _escape(paragraph)


def _escape(text: str) -> str:
    """Join the lines of a help text, and keep Markdown from reading it as markup."""
    parts = re.split(r"(`[^`]*`)", " ".join(text.split()).replace("``", "`"))
    parts[::2] = (re.sub(r"([<*])", r"\\\1", part) for part in parts[::2])
    return "".join(parts)
