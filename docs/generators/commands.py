"""Generates the command reference from the help texts of the command line."""

import inspect
import re
from collections import Counter
from collections.abc import Iterator
from typing import Any

import typer.main

from tclearn.cli.app import app
from tclearn.cli.groups import COMMAND_GROUPS

INTRODUCTION = """\
# Commands

This page describes every command, with its options. `tclearn COMMAND --help` \
prints the same information with more examples, and `make docs` generates the page from it.

G is the shared validation set, L is a hospital's local validation set, and T is the test set."""
SHARED_INTRODUCTION = """\
Each command lists the shared options that it takes. The arguments have these meanings, unless a \
command gives its own."""
SHARED_USES_MIN = 3
"""An argument or option that means the same in this many commands is described only once."""


def page() -> str:
    """Return the page in Markdown."""
    program: Any = typer.main.get_command(app)
    root = program.context_class(program, info_name="tclearn")
    grouped = {
        title: [context for name in names for context in _list_with_subcommands(name, root)]
        for title, names in COMMAND_GROUPS.items()
    }
    shared = _find_shared_options([each for contexts in grouped.values() for each in contexts])
    blocks = [INTRODUCTION, *_describe(root, []), "## Shared options"]
    blocks += [SHARED_INTRODUCTION, _format_parameters(shared)]
    for title, contexts in grouped.items():
        blocks.append(f"## {title}")
        for context in contexts:
            blocks.append(f"{'#' * (len(context.command_path.split()) + 1)} {context.command_path}")
            blocks += _describe(context, shared)
    return "\n\n".join(blocks) + "\n"


def _list_with_subcommands(name: str, parent: Any) -> Iterator[Any]:
    """Yield the context of a command, and then those of its subcommands."""
    command = parent.command.commands[name]
    context = command.context_class(command, info_name=name, parent=parent)
    yield context
    for subcommand in getattr(command, "commands", ()):
        yield from _list_with_subcommands(subcommand, context)


def _list_parameters(context: Any) -> Iterator[tuple[str, str]]:
    """Yield the name and the meaning of each visible argument and option of a command."""
    for parameter in context.command.params:
        if record := parameter.get_help_record(context):
            name, meaning = record
            if parameter.param_type_name == "argument":
                name = (parameter.metavar or parameter.name.upper()).strip("[].")
                # The usage shows which arguments are optional.
                meaning = meaning.removesuffix("[required]")
            yield name, meaning


def _find_shared_options(contexts: list[Any]) -> list[tuple[str, str]]:
    """Return the arguments and optional flags of many commands, with their usual meanings."""
    uses = Counter(each for context in contexts for each in _list_parameters(context))
    meanings: dict[str, str] = {}
    for (name, meaning), count in uses.most_common():
        if count >= SHARED_USES_MIN and "required" not in meaning:
            meanings.setdefault(name, meaning)
    return sorted(meanings.items())


def _describe(context: Any, shared: list[tuple[str, str]]) -> Iterator[str]:
    """Yield a command's usage, description, parameters and examples."""
    command = context.command
    # Without arguments, the usage would only repeat the heading.
    if arguments := [each for each in command.collect_usage_pieces(context) if each != "[OPTIONS]"]:
        yield f"`{' '.join([context.command_path, *arguments])}`"
    yield from _format_paragraphs(command.help)
    parameters = list(_list_parameters(context))
    if own := [each for each in parameters if each not in shared]:
        yield _format_parameters(own)
    flags = [name for name, meaning in parameters if name[0] == "-" and (name, meaning) in shared]
    if names := [f"`{name}`" for flag in flags for name in re.findall(r"--[\w-]+", flag)]:
        yield f"[Shared options](#shared-options): {', '.join(names)}."
    # A group has examples for its commands, and an example without options repeats the usage.
    if len(context.command_path.split()) <= 2 and " --" in (command.epilog or ""):
        yield from _format_paragraphs(command.epilog)


def _format_parameters(parameters: list[tuple[str, str]]) -> str:
    """Return arguments and options as a list in Markdown."""
    return "\n".join(f"- `{name}`: {_escape(_spell_out_range(text))}" for name, text in parameters)


def _spell_out_range(meaning: str) -> str:
    """Replace Click's notation for the allowed values of a number, such as `x>=1`, by words."""
    meaning = re.sub(r"(\d+)<=x<=(\d+)", r"from \1 to \2", meaning)
    return re.sub(r"\bx>=(\d+)", r"at least \1", meaning)


def _format_paragraphs(text: str | None) -> Iterator[str]:
    """Convert a help text. A backspace marks a paragraph whose lines must not be rewrapped."""
    for paragraph in filter(None, inspect.cleandoc(text or "").split("\n\n")):
        if paragraph.startswith("\b\nExamples:"):
            commands = "\n".join(line.strip() for line in paragraph.splitlines()[2:])
            yield f"```sh\n{commands}\n```"
        elif paragraph.startswith("\b"):
            yield f"```text{paragraph[1:]}\n```"
        else:
            yield _escape(paragraph)


def _escape(text: str) -> str:
    """Join the lines of a help text, and keep Markdown from reading it as markup."""
    parts = re.split(r"(`[^`]*`)", " ".join(text.split()).replace("``", "`"))
    parts[::2] = (re.sub(r"([<*])", r"\\\1", part) for part in parts[::2])
    return "".join(parts)
