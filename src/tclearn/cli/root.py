"""The top-level options and help of ``tclearn``, without the subcommands."""

from typing import Annotated, Any

import typer

from tclearn.cli_toolkit.command import Commands, epilog
from tclearn.cli_toolkit.hints import hint_for_command

from .groups import COMMAND_GROUPS


class _RootCommands(Commands):
    topics = COMMAND_GROUPS

    def resolve_command(self, ctx: Any, args: list[str]) -> Any:
        """Find a command, or say how to run the scenario that was named instead."""
        is_unknown = args[0] not in self.commands
        if is_unknown and not ctx.resilient_parsing and (hint := hint_for_command(args)):
            ctx.fail(f"No such command {args[0]!r}. {hint}")
        return super().resolve_command(ctx, args)


def create_root_app() -> typer.Typer:
    """Return the typer application, with no commands registered yet."""
    return typer.Typer(
        name="tclearn",
        help="Simulate hospitals that train a model under Byzantine agreement,"
        " and audit their ledger.",
        epilog=epilog(
            "run quickstart", "audit runs/quickstart", "run quickstart --set rounds=20 --json"
        )
        + "\n\nExit status: 0 as expected or valid, 1 not as expected or invalid,"
        " 2 usage or I/O error, 3 undecided or incomplete, 70 internal error,"
        " 128 + n stopped by signal n.",
        callback=_options,
        cls=_RootCommands,
        no_args_is_help=True,
        pretty_exceptions_enable=False,
        rich_markup_mode=None,
        context_settings={"help_option_names": ["-h", "--help"]},
    )


def _print_version(wanted: bool) -> None:
    if wanted:
        from tclearn.version import __version__

        typer.echo(f"tclearn {__version__}")
        raise typer.Exit


def _options(
    version: Annotated[
        bool,
        typer.Option(
            "--version", callback=_print_version, is_eager=True, help="Print the version."
        ),
    ] = False,
) -> None:
    """Read the options of the program itself."""
