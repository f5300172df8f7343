"""``tclearn data``: inspect data, and watermark or sign files that leave a hospital."""

from functools import partial
from itertools import chain
from pathlib import Path
from typing import Annotated

import typer

from tclearn.cli_toolkit.bar import progress_bar
from tclearn.cli_toolkit.command import command, group
from tclearn.cli_toolkit.options import (
    DecimalOption,
    ScenarioArgument,
    SetOption,
    complete_scenarios,
)
from tclearn.exit_status import ExitStatus
from tclearn.fl.readers.text import normalise_text
from tclearn.formatting.parts import Facts, Output

commands = group(
    "Inspect data before a run; watermark, trace and sign data files.",
    "data check clinics.csv",
    "data split mine.yaml --json",
)

DataArgument = Annotated[
    list[str],
    typer.Argument(
        metavar="FILE...",
        help="A table, an .npz file or a folder, or one for each site; or a scenario.",
        autocompletion=complete_scenarios,
    ),
]
FileArgument = Annotated[Path, typer.Argument(metavar="FILE", help="A .csv or .npz file.")]
KeyOption = Annotated[Path, typer.Option(help="The file of a secret key.")]
SignerOption = Annotated[
    str, typer.Option(metavar="KEY", help="The public key that `tclearn data seal` printed.")
]


@command(
    commands,
    "data check clinics.csv --set data.label=died --set data.patient=id --set data.site=clinic",
    "data check north.csv south.xlsx east.dta",
    "data check mine.yaml --json",
    "data check scans --html sheet.html",
    runs_code=True,
)
def check(
    data: DataArgument,
    overrides: SetOption = None,
    html: Annotated[
        Path | None,
        typer.Option(
            metavar="OUT",
            help="Write an HTML page with some images of each site and class; it shows patients.",
        ),
    ] = None,
) -> Output:
    """Summarise each column, by site, and flag suspicious values.

    For data without a scenario, also generate a scenario that trains on them. If the outcome or the
    patients are not named, or the data are ambiguous, say what to decide instead.

    Exit status: 0 usable, 2 not usable or ambiguous.
    """
    from tclearn.loading.data_check import inspect_data
    from tclearn.osutil.files import check_page, encode_page, write_patient_file
    from tclearn.reports.data.dictionary import as_json, check_parts

    if html is not None:
        check_page(html, "--html")
    with progress_bar() as bar:
        bar.step("reading the data")
        result = inspect_data(data, overrides or ())
        parts = check_parts(result)
        if html is not None:
            from tclearn.reports.data.contact_sheet import render_contact_sheet

            bar.step("drawing the images")
            write_patient_file(
                html, encode_page(render_contact_sheet(result)), "--html", is_page=True
            )
            parts = chain([f"The contact sheet is in {html}. It shows patients.", ""], parts)
    status = ExitStatus.USAGE if result.obstacle else ExitStatus.OK
    notes = ["error: settle the points above first"] if result.obstacle else []
    return Output(parts, partial(as_json, result), status, notes)


@command(commands, "data split mine.yaml --set seed=7", runs_code=True)
def split(scenario: ScenarioArgument, overrides: SetOption = None) -> Output:
    """Split the data as a run would, and summarise each hospital's sets.

    Exit status: 0 split, 2 the data cannot be split.
    """
    from tclearn.config.source import open_document
    from tclearn.loading.data import read_data
    from tclearn.loading.scenario import announce_notes, scenario_from
    from tclearn.osutil.signals import write_stderr
    from tclearn.reports.console.split import split_output

    document = open_document(scenario)
    loaded = scenario_from(document, overrides or ())
    announce_notes(document, loaded, write_stderr)
    with document.locating():
        return split_output(loaded, read_data(loaded.data))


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
    from tclearn.analysis.watermarking.data_files import (
        is_arrays,
        mark_file,
        mark_file_learnably,
    )
    from tclearn.analysis.watermarking.keys import read_key
    from tclearn.osutil.files import check_new, write_patient_file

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
    from tclearn.analysis.watermarking.data_tracing import trace_file
    from tclearn.analysis.watermarking.keys import read_key
    from tclearn.reports.console.marks import data_trace_output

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
    from tclearn.analysis.watermarking.data_files import encode_arrays, find_images
    from tclearn.analysis.watermarking.keys import read_key
    from tclearn.crypto.keys.signature import private_key
    from tclearn.fl.data.arrays import read_arrays
    from tclearn.fl.watermarking.signatures import ALGORITHM, embed_signature
    from tclearn.fl.watermarking.signed_files import sign_data_file, signature_path
    from tclearn.osutil.files import write_new, write_patient_file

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
    from tclearn.fl.watermarking.signed_files import (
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
    from tclearn.analysis.watermarking.data_files import encode_arrays, find_images
    from tclearn.fl.data.arrays import read_arrays
    from tclearn.fl.watermarking.signatures import verify_and_restore
    from tclearn.fl.watermarking.signed_files import public_key
    from tclearn.osutil.files import write_patient_file

    path = out or file.with_name(f"{file.stem}-original{file.suffix}")
    arrays, key = read_arrays(file), public_key(signer)
    arrays |= {
        name: verify_and_restore(image, key) for name, image in find_images(file, arrays).items()
    }
    write_patient_file(path, encode_arrays(arrays))
    return Output([f"{path}: the original images"], {"file": str(path)})
