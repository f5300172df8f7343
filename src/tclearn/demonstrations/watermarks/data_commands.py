"""The commands of ``tclearn data`` that watermark or sign files that leave a hospital."""

from pathlib import Path
from typing import Annotated

import typer

from tclearn.cli_toolkit.command import command
from tclearn.cli_toolkit.options import DecimalOption
from tclearn.exit_status import ExitStatus
from tclearn.formatting.parts import Facts, Output
from tclearn.text import normalise_text

commands = typer.Typer()

FileArgument = Annotated[Path, typer.Argument(metavar="FILE", help="A .csv or .npz file.")]
KeyOption = Annotated[Path, typer.Option(help="The file of a secret key.")]
SignerOption = Annotated[
    str, typer.Option(metavar="KEY", help="The public key that `tclearn data seal` printed.")
]


@command(commands, "data mark clinic.csv --for university --key data.key")
def mark(
    file: FileArgument,
    destination: Annotated[str, typer.Option("--for", metavar="NAME", help="The recipient.")],
    key: KeyOption,
    keep: Annotated[
        list[str] | None,
        typer.Option(metavar="COLUMN", help="A column to leave unchanged; repeatable."),
    ] = None,
    learnable: Annotated[
        bool,
        typer.Option(
            "--learnable",
            help="For images: make the watermark detectable in models trained on them.",
        ),
    ] = False,
    decimal: DecimalOption = None,
    out: Annotated[Path | None, typer.Option(help="The file to write.")] = None,
) -> Output:
    """Write a watermarked copy of a data file that can be traced to its recipient."""
    from tclearn.osutil.files import check_new, write_patient_file

    from .data_files import (
        is_arrays,
        mark_file,
        mark_file_learnably,
    )
    from .keys import read_key

    destination = normalise_text(destination)
    path = out or file.with_name(f"{file.stem}-{destination.replace('/', '-')}{file.suffix}")
    check_new(path)
    secret = read_key(key, make=True)
    if learnable:
        marked = mark_file_learnably(file, secret, destination)
    else:
        marked = mark_file(file, secret, destination, keep or (), decimal)
    write_patient_file(path, marked.content)
    counts = ", ".join(f"{count} of {name}" for name, count in marked.changed.items())
    lines = [
        f"{path}: watermarked for {destination}",
        f"{'images' if is_arrays(file) else 'cells'} changed: {counts}",
    ]
    return Output(lines, {"file": str(path), "for": destination, "changed": dict(marked.changed)})


@command(
    commands,
    "data trace found.csv --key data.key --for university --for company --original clinic.csv",
)
def trace(
    file: FileArgument,
    key: KeyOption,
    destinations: Annotated[
        list[str], typer.Option("--for", metavar="NAME", help="A recipient; repeatable.")
    ],
    original: Annotated[
        Path | None, typer.Option(help="The table without a watermark; not needed for images.")
    ] = None,
    size: Annotated[
        str | None,
        typer.Option(metavar="HxW", help="The size of the images before cropping."),
    ] = None,
    decimal: DecimalOption = None,
) -> Output:
    """Identify whose copy leaked data came from, even if several copies were mixed.

    Exit status: 0 a recipient was identified, 1 none, 2 usage or I/O.
    """
    from .data_tracing import trace_file
    from .keys import read_key
    from .wording import data_trace_output

    # Earlier releases derived the mark from the name as typed, so both spellings are tried.
    destinations = list(dict.fromkeys((*map(normalise_text, destinations), *destinations)))
    return data_trace_output(
        trace_file(file, read_key(key), destinations, original=original, size=size, decimal=decimal)
    )


@command(commands, "data seal clinic.csv --key seal.key")
def seal(
    file: FileArgument,
    key: KeyOption,
    inside: Annotated[
        bool, typer.Option("--inside", help="Embed the signature in the images, reversibly.")
    ] = False,
    out: Annotated[Path | None, typer.Option(help="The seal file to write.")] = None,
) -> Output:
    """Sign a data file, so that its users can detect changes."""
    from tclearn.crypto.keys.signature import private_key
    from tclearn.datasets.arrays import read_arrays
    from tclearn.datasets.seals import ALGORITHM, sign_data_file, signature_path
    from tclearn.osutil.files import write_new, write_patient_file

    from .data_files import encode_arrays, find_images
    from .keys import read_key
    from .methods.embedded_seals import embed_signature

    signer = private_key(ALGORITHM, read_key(key, make=True))
    if inside:
        path = out or file.with_name(f"{file.stem}-sealed{file.suffix}")
        arrays = read_arrays(file)
        images = find_images(file, arrays)
        arrays |= {name: embed_signature(image, signer) for name, image in images.items()}
        write_patient_file(path, encode_arrays(arrays))
    else:
        path = out or signature_path(file)
        write_new({path: sign_data_file(file, signer)})
    facts = {"seal": str(path), "signer": signer.public_key.raw.hex()}
    return Output([Facts(list(facts.items()))], facts)


@command(commands, "data check-seal clinic.csv --signer 8f3a…")
def check_seal(
    file: FileArgument,
    signer: SignerOption,
    seal: Annotated[
        Path | None, typer.Option(help="The seal; by default next to the file.")
    ] = None,
) -> Output:
    """Verify the seal of a data file, and name the rows that were changed.

    Exit status: 0 unchanged, 1 changed, 2 usage or I/O.
    """
    from tclearn.datasets.seals import (
        find_changed_rows,
        format_rows,
        public_key,
        signature_path,
    )

    changed = find_changed_rows(file, seal or signature_path(file), public_key(signer))
    data = {"sound": not changed, "changed": list(changed)}
    if changed:
        return Output(
            [f"{file} has changed since it was sealed: {format_rows(changed)}"],
            data,
            ExitStatus.FAILED,
        )
    return Output([f"{file} is unchanged since it was sealed"], data)


@command(commands, "data unseal scans-sealed.npz --signer 8f3a…")
def unseal(
    file: FileArgument,
    signer: SignerOption,
    out: Annotated[Path | None, typer.Option(help="The file to write.")] = None,
) -> Output:
    """Verify the seal embedded in images, and restore the originals.

    Exit status: 0 written, 2 they were changed or carry no seal.
    """
    from tclearn.datasets.arrays import read_arrays
    from tclearn.datasets.seals import public_key
    from tclearn.osutil.files import write_patient_file

    from .data_files import encode_arrays, find_images
    from .methods.embedded_seals import verify_and_restore

    path = out or file.with_name(f"{file.stem}-original{file.suffix}")
    arrays, key = read_arrays(file), public_key(signer)
    arrays |= {
        name: verify_and_restore(image, key) for name, image in find_images(file, arrays).items()
    }
    write_patient_file(path, encode_arrays(arrays))
    return Output([f"{path}: the original images"], {"file": str(path)})
