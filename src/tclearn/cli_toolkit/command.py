"""Turns a function that returns an `Output` into a command."""

import inspect
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from functools import partial, wraps
from pathlib import Path
from typing import Annotated, Any, Final, get_args

import typer
from typer.core import TyperCommand, TyperGroup
from typer.models import OptionInfo

from tclearn.config.inputs.pinning import pinned_inputs
from tclearn.config.user_code.permission import code_allowed
from tclearn.formatting.parts import Output
from tclearn.loading.progress import watching_reading
from tclearn.osutil.heartbeat import is_beating

from .archives import open_archives
from .bar import progress_bar
from .hints import hint_for_setting
from .output import reserve_stdout, show

SENTENCE_MAX: Final = 200
"""The maximum length of a command's summary in the help, where it may wrap over lines."""
_METAVARS: Final = {Path: "PATH", int: "N", str: "NAME"}
"""The default placeholder for an option's value, by type; typer would show the Python type."""


class Commands(TyperGroup):
    """A command group whose help shows each summary in full; click would truncate them."""

    topics: Mapping[str, Sequence[str]] | None = None
    """The commands under each heading of the help; by default there is one heading."""

    def format_commands(self, ctx: Any, formatter: Any) -> None:
        """Write the list of commands under their topics."""
        names = self.list_commands(ctx)
        for title, members in (self.topics or {"Commands": names}).items():
            with formatter.section(title):
                formatter.write_dl(
                    [
                        (name, self.commands[name].get_short_help_str(SENTENCE_MAX))
                        for name in members
                        if name in names
                    ]
                )


class _Command(TyperCommand):
    def collect_usage_pieces(self, ctx: Any) -> list[str]:
        arguments = (param for param in self.params if param.param_type_name == "argument")
        return ["[OPTIONS]", *map(_format_argument, arguments)]

    def format_options(self, ctx: Any, formatter: Any) -> None:
        sections: dict[str, list[tuple[str, str]]] = {"Arguments": [], "Options": []}
        for param in self.get_params(ctx):
            record = param.get_help_record(ctx)
            if record and param.param_type_name == "argument":
                sections["Arguments"].append((_format_argument(param), record[1]))
            elif record:
                sections["Options"].append(record)
        for title, records in sections.items():
            if records:
                with formatter.section(title):
                    formatter.write_dl(records)

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        words = list(args)
        try:
            return super().parse_args(ctx, args)
        except Exception as error:  # typer's usage errors have no public class
            options = [option for parameter in self.params for option in parameter.opts]
            if getattr(error, "exit_code", None) == 2 and (
                hint := hint_for_setting(words, options)
            ):
                ctx.fail(hint)
            raise


def _format_argument(argument: Any) -> str:
    """Format an argument as manual pages do: `RUN`, `[RUN]` or `[RUN...]`."""
    name: str = (argument.metavar or argument.name.upper()).strip("[].")
    if argument.nargs != 1:
        name += "..."
    return name if argument.required else f"[{name}]"


def _set_default_metavar(parameter: inspect.Parameter) -> None:
    """Give an option a placeholder for its value (a metavar), unless it has one."""
    match get_args(parameter.annotation):
        case value_type, OptionInfo(metavar=None) as option, *_:
            while inner_types := get_args(value_type):  # as of `list[Path] | None`
                value_type = inner_types[0]
            option.metavar = _METAVARS.get(value_type)
        case _:
            pass


def group(description: str, *examples: str, cls: type[Commands] = Commands) -> typer.Typer:
    """Return a group of subcommands."""
    return typer.Typer(
        help=description,
        epilog=epilog(*examples),
        cls=cls,
        no_args_is_help=True,
        rich_markup_mode=None,
    )


def command[Function: Callable[..., Output]](
    parent: typer.Typer,
    *examples: str,
    name: str | None = None,
    json: bool = True,
    runs_code: bool = False,
) -> Callable[[Function], Function]:
    """Register a function as a command: its parameters are the options, its docstring the help.

    Args:
        parent: The group of the command.
        examples: Command lines for the help, without the leading "tclearn".
        name: The name of the command; by default the function's name.
        json: Add ``--json``, which prints `Output.data` instead of `Output.parts`.
        runs_code: Add ``--allow-code``.
    """
    flags = []
    if runs_code:
        flags.append(_flag("allow_code", "Run the Python files that a scenario or study names."))
    if json:
        flags.append(_flag("json", "Print the result as JSON."))

    def register(function: Function) -> Function:
        @wraps(function)
        def invoke(*, json: bool = False, allow_code: bool = False, **options: Any) -> None:
            with (
                code_allowed(allow_code),
                pinned_inputs({}),
                watching_reading(partial(_show_reading, is_quiet=options.get("quiet", False))),
                _eof_is_a_bug(),
                open_archives(function, options) as call,
            ):
                with reserve_stdout() if json else nullcontext():
                    output = call()
                raise typer.Exit(show(output, as_json=json))

        parameters = [*inspect.signature(function).parameters.values(), *flags]
        for parameter in parameters:
            _set_default_metavar(parameter)
        invoke.__signature__ = inspect.Signature(parameters)  # type: ignore[attr-defined]  # PEP 362
        # Otherwise typer evaluates them again, and gets new options without the placeholders.
        invoke.__annotations__ = {each.name: each.annotation for each in parameters}
        parent.command(name, cls=_Command, epilog=epilog(*examples))(invoke)
        return function

    return register


def epilog(*examples: str) -> str:
    """Format examples for the help; click does not rewrap a paragraph marked by a backspace."""
    return "\n".join(["\b", "Examples:", *(f"  tclearn {example}" for example in examples)])


@contextmanager
def _show_reading(*, is_quiet: bool) -> Iterator[None]:
    """Show a progress bar while data are read, unless the command is quiet or already has one."""
    if is_quiet or is_beating():
        yield
        return
    with progress_bar() as bar:
        bar.step("reading the data")
        yield


@contextmanager
def _eof_is_a_bug() -> Iterator[None]:
    """Report an `EOFError` as a bug.

    Typer would treat it as a closed prompt and exit with status 1, which here means "invalid".
    """
    try:
        yield
    except EOFError as error:
        raise RuntimeError(f"unexpected end of a file: {error}") from error


def _flag(name: str, description: str) -> inspect.Parameter:
    option = typer.Option(f"--{name.replace('_', '-')}", help=description)
    return inspect.Parameter(
        name, inspect.Parameter.KEYWORD_ONLY, default=False, annotation=Annotated[bool, option]
    )
