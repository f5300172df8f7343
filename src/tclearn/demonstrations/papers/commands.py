"""``tclearn proof``: zero-knowledge norm proofs."""

from typing import Annotated

import typer

from tclearn.cli_toolkit.command import command, group
from tclearn.formatting.parts import Output

commands = group("Prove a bound on the norm of an update without revealing it.", "proof demo")


@command(commands, "proof demo --length 1000000")
def demo(
    length: Annotated[
        int, typer.Option(min=2, max=3_000_000, help="The number of integers in the update.")
    ] = 108_996,
    bound: Annotated[int, typer.Option(min=1, max=2**14, help="The bound on the norm.")] = 2**14,
) -> Output:
    """Prove and verify a random update, and reject five forgeries. Prints times and sizes.

    Exit status: 0 every proof was judged correctly, 1 one was not.
    """
    from . import norm_proof

    return norm_proof.demo(length, bound)
