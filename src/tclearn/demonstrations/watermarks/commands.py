"""``tclearn watermark``."""

from dataclasses import asdict
from pathlib import Path
from typing import Annotated

import typer

from tclearn.cli_toolkit.archives import MAY_BE_PACKED
from tclearn.cli_toolkit.command import command, group
from tclearn.cli_toolkit.options import ModelArgument
from tclearn.exit_status import choose_status
from tclearn.formatting.parts import Facts, Output, Part, Table

commands = group(
    "Watermark a model, detect watermarks, and trace a leaked copy to a member.",
    "watermark trace leaked.safetensors --run runs/quickstart",
    "watermark extract leaked.safetensors --key mine.key",
)

RunOption = Annotated[
    Path, typer.Option(metavar="RUN", help="The directory of the run."), MAY_BE_PACKED
]
BitsOption = Annotated[int, typer.Option(metavar="N", help="Watermark length in bits.")]


@command(
    commands,
    "watermark embed model.safetensors --run runs/quickstart --owner hospital-1 --key mine.key",
)
def embed(
    model: ModelArgument,
    run: RunOption,
    owner: Annotated[str, typer.Option(metavar="MEMBER", help="The owner of the watermark.")],
    key: Annotated[Path, typer.Option(help="The secret key; generated if the file is missing.")],
    bits: BitsOption = 256,
    out: Annotated[Path | None, typer.Option(help="The file to write.")] = None,
) -> Output:
    """Embed an owner's watermark in an exported model, and register it with the run."""
    from .models import embed_mark

    path = out or model.with_name(f"{model.stem}-{owner}{model.suffix}")
    embedding = embed_mark(model, path, run=run, owner=owner, key=key, bits=bits)
    number = embedding.registration.number
    facts = [
        ("model", f"{path}: contains a {bits}-bit watermark of {owner}"),
        ("key", f"{key}: keep it secret; it proves ownership"),
        ("mark", f"entry {number} of the register"),
    ]
    data = {"model": str(path), "owner": owner, "bits": bits, "registration": number}
    return Output([Facts(facts)], data, notes=[f"warning: {each}" for each in embedding.warnings])


@command(
    commands,
    "watermark extract leaked.safetensors --key mine.key --key theirs.key --run runs/quickstart",
)
def extract(
    model: ModelArgument,
    key: Annotated[list[Path], typer.Option(help="The secret key of a watermark; repeatable.")],
    bits: Annotated[
        int | None,
        typer.Option(metavar="N", help="Length in bits; by default the key's."),
    ] = None,
    run: Annotated[
        Path | None,
        typer.Option(metavar="RUN", help="The run whose register decides ownership."),
        MAY_BE_PACKED,
    ] = None,
    original: Annotated[
        Path | None,
        typer.Option(help="The unmarked model, used to undo a permutation of hidden units."),
    ] = None,
) -> Output:
    """Detect watermarks in a model, and show whose claim was registered first.

    Exit status: 0 a mark was found, 1 none, 2 usage or I/O.
    """
    from .models import find_marks

    marks, claim = find_marks(model, key, bits=bits, run=run, original=original)
    rows = [
        (
            mark.key,
            "found" if mark.found else "not found",
            f"{mark.errors} of {mark.bits}",
            f"{mark.p_value:.1e}",
            "-" if mark.owner is None else f"{mark.registration}, {mark.owner}",
        )
        for mark in marks
    ]
    parts: list[Part] = [Table(("key", "mark", "wrong bits", "p-value", "registered"), rows)]
    if claim is not None:
        parts += ["", f"{claim.name} registered first, so its claim prevails"]
    data = {"marks": list(map(asdict, marks)), "owner": None if claim is None else claim.name}
    return Output(parts, data, choose_status(has_failed=not any(mark.found for mark in marks)))


@command(commands, "watermark trace leaked.safetensors --run runs/quickstart")
def trace(model: ModelArgument, run: RunOption) -> Output:
    """Identify whose copy a leaked model came from, even if several copies were averaged.

    Exit status: 0 a recipient was identified, 1 none, 2 usage or I/O.
    """
    from .models import trace_copies
    from .wording import model_trace_output

    return model_trace_output(trace_copies(model, run))


@command(
    commands,
    "watermark trained-on found.safetensors --images scans.npz --key data.key --for university",
)
def trained_on(
    model: ModelArgument,
    images: Annotated[Path, typer.Option(help="An .npz file of images to probe the model with.")],
    key: Annotated[Path, typer.Option(help="The secret key of `tclearn data mark --learnable`.")],
    destinations: Annotated[
        list[str], typer.Option("--for", metavar="NAME", help="A recipient; repeatable.")
    ],
) -> Output:
    """Test whether a model was trained on watermarked images (an indication, not a proof).

    Exit status: 0 a watermark was detected, 1 none, 2 usage or I/O.
    """
    from .data_tracing import trace_model
    from .keys import read_key
    from .wording import training_trace_output

    return training_trace_output(trace_model(model, images, read_key(key), destinations))
