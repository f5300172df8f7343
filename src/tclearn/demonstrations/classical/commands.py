"""``tclearn classical``."""

from datetime import UTC, datetime
from pathlib import Path
from typing import Annotated, Literal

import typer

from tclearn.cli_toolkit.bar import progress_bar
from tclearn.cli_toolkit.command import command
from tclearn.formatting.parts import Output

commands = typer.Typer()


@command(
    commands,
    "classical",
    "classical --cohort ageing --tamper batch",
    "classical --suite post-quantum --certificates certificates",
)
def classical(
    cohort: Annotated[
        str,
        typer.Option(
            metavar="NAME|FILE",
            help="breast-cancer, ageing, or the table oasis_longitudinal.csv of OASIS-2.",
        ),
    ] = "breast-cancer",
    suite: Annotated[
        Literal["classical", "post-quantum"],
        typer.Option(help="X25519 and ECDSA, or ML-KEM-768 and ML-DSA-65."),
    ] = "classical",
    tamper: Annotated[
        Literal["certificate", "session-key", "batch", "hash", "signature", "model"] | None,
        typer.Option(help="Tamper with this step in the main run, not only in its self-test."),
    ] = None,
    certificates: Annotated[
        Path | None, typer.Option(metavar="DIR", help="Write the certificates as PEM files.")
    ] = None,
    seed: Annotated[
        int,
        typer.Option(
            metavar="N", min=0, max=2**63 - 1, help="The random seed for records and keys."
        ),
    ] = 42,
) -> Output:
    """Demonstrate centralised learning on encrypted, signed records.

    Exit status: 0 all tampering was detected, 1 some was not, 2 usage or I/O.
    """
    from ssl import DER_cert_to_PEM_cert

    from tclearn.osutil.files import write_new

    from ..screening.people import read_cohort, split_screening_cohort
    from .authority import ClassicalSuite

    people = split_screening_cohort(read_cohort(cohort), seed)
    with progress_bar() as bar:
        bar.step("loading torch")
        from .learning import SOURCES, run_classical
        from .parties import ClassicalStep, Parties
        from .wording import classical_output

        parties = Parties(ClassicalSuite(suite), SOURCES, seed, datetime.now(UTC))
        result = run_classical(
            people, parties, seed, None if tamper is None else ClassicalStep(tamper)
        )
    if certificates is not None:
        files = {
            certificates / f"{name}.pem": DER_cert_to_PEM_cert(content).encode()
            for name, content in parties.certificates.items()
        }
        write_new(files, "--certificates", parents=True)
    return classical_output(people.name, ClassicalSuite(suite), result)
