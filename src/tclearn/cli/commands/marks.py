"""``tclearn export-model``, ``check-model`` and ``watermark``."""

from collections.abc import Sequence
from dataclasses import asdict
from pathlib import Path
from typing import Annotated

import typer

from tclearn.cli_toolkit.archives import MAY_BE_PACKED
from tclearn.cli_toolkit.command import command, group
from tclearn.cli_toolkit.newest import newer_run_note
from tclearn.cli_toolkit.options import GenesisOption, RunArgument
from tclearn.exit_status import choose_status
from tclearn.formatting.parts import Facts, Output, Part, Table, bad, good
from tclearn.formatting.shell import quote_word
from tclearn.osutil.unpacked import ARCHIVE_SUFFIX

commands = typer.Typer()
watermark = group(
    "Watermark a model, detect watermarks, and trace a leaked copy to a member.",
    "watermark trace leaked.safetensors --run runs/quickstart",
    "watermark extract leaked.safetensors --key mine.key",
)
commands.add_typer(watermark, name="watermark")

ModelArgument = Annotated[Path, typer.Argument(metavar="MODEL", help="A safetensors file.")]
RunOption = Annotated[
    Path, typer.Option(metavar="RUN", help="The directory of the run."), MAY_BE_PACKED
]
BitsOption = Annotated[int, typer.Option(metavar="N", help="Watermark length in bits.")]


@command(commands, "export-model runs/quickstart --for hospital-3", runs_code=True)
def export_model(
    run: RunArgument,
    member: Annotated[
        str | None,
        typer.Option("--for", metavar="MEMBER", help="Make a copy that can be traced to a member."),
    ] = None,
    height: Annotated[
        int | None,
        typer.Option(
            metavar="N",
            help="The model that was in use at this height; by default the final model.",
        ),
    ] = None,
    out: Annotated[Path | None, typer.Option(help="The file; by default named after RUN.")] = None,
    onnx: Annotated[bool, typer.Option("--onnx", help="Also write an ONNX file.")] = False,
    force: Annotated[
        bool, typer.Option("--force", help="Export although the noise follows from the seed.")
    ] = False,
) -> Output:
    """Export the model of a run with a signed provenance statement (its card)."""
    from tclearn.analysis.watermarking import models
    from tclearn.analysis.watermarking.cards import card_path
    from tclearn.analysis.watermarking.serving import OWN_UNIT
    from tclearn.reports.console.marks import cut_off_facts, input_facts

    name = run.resolve().name.removesuffix(ARCHIVE_SUFFIX)
    path = out or Path(f"{name}{f'-{member}' if member else ''}.safetensors")
    export = models.export_model(run, path, member=member, height=height, onnx=onnx, force=force)
    data = {
        "model": str(path),
        "onnx": str(path.with_suffix(".onnx")) if onnx else None,
        "card": str(card_path(path)),
        "height": export.height,
        "for": member,
        "registration": export.registration,
        "sha256": export.sha256,
        "caveat": export.frozen_caveat,
        "cut_off": export.cut_off,
        "preprocessing": export.preprocessing,
    }
    facts = [("model", f"{path}: accepted at height {export.height}")]
    if onnx:
        onnx_input = "raw measurements" if export.preprocessing else "preprocessed features only"
        if export.preprocessing and export.preprocessing["outputs"]["task"] == "regression":
            onnx_input += f", and unlike the weights returns {OWN_UNIT}"
        facts.append(("onnx", f"{data['onnx']}: takes {onnx_input}"))
    if export.frozen_caveat is not None:
        facts.append(("caveat", export.frozen_caveat))
    facts += input_facts(export.preprocessing)
    facts += cut_off_facts(export.cut_off, export.preprocessing)
    facts.append(("card", f"{card_path(path)}: signed by {export.signer}"))
    if export.registration is not None:
        facts += [
            ("mark", f"for {member}, entry {export.registration} of the register; if it leaks:"),
            ("", f"tclearn watermark trace FILE --run {quote_word(str(run))}"),
        ]
    return Output([Facts(facts)], data, notes=[*_warn(export.warnings), *newer_run_note(run)])


def _warn(warnings: Sequence[str]) -> list[str]:
    return [f"warning: {warning}" for warning in warnings]


@command(
    commands,
    "check-model model.safetensors --genesis runs/quickstart/ledger/hospital-1",
)
def check_model(model: ModelArgument, genesis: GenesisOption) -> Output:
    """Verify an exported model against its signed card, and against the block that the card names.

    Exit status: 0 authentic, 1 the model was changed or the card is false, 2 usage or I/O, 3 the
    card is signed, but the model cannot be compared with its block.
    """
    from tclearn.analysis.watermarking.cards import verify_card
    from tclearn.analysis.watermarking.errors import CardError

    try:
        card = verify_card(model, genesis)
    except CardError as error:
        return Output(
            [(bad("not authentic"), f": {error}")], {"sound": False, "reason": str(error)}, 1
        )
    copy = "" if card.member is None else f", the copy for {card.member}"
    claim = f"{model} is the model accepted at height {card.height}{copy}"
    data = {"sound": True, "signer": card.signer, "height": card.height, "member": card.member}
    warnings = ["the coalition has since withdrawn this model"] if card.is_withdrawn else []
    if card.has_retired_key:
        warnings.append(f"{card.signer} has since rotated the key that signed the card")
    if card.doubt is not None:
        text = f": the card is one hospital's claim: {card.signer} says that {claim}"
        data |= {"sound": None, "reason": card.doubt}
        return Output([(bad("unconfirmed"), text), card.doubt], data, 3, notes=_warn(warnings))
    text = f": {claim}; signed by {card.signer}"
    return Output([(good("sound"), text)], data, notes=_warn(warnings))


@command(
    watermark,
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
    from tclearn.analysis.watermarking.models import embed_mark

    path = out or model.with_name(f"{model.stem}-{owner}{model.suffix}")
    embedding = embed_mark(model, path, run=run, owner=owner, key=key, bits=bits)
    number = embedding.registration.number
    facts = [
        ("model", f"{path}: contains a {bits}-bit watermark of {owner}"),
        ("key", f"{key}: keep it secret; it proves ownership"),
        ("mark", f"entry {number} of the register"),
    ]
    data = {"model": str(path), "owner": owner, "bits": bits, "registration": number}
    return Output([Facts(facts)], data, notes=_warn(embedding.warnings))


@command(
    watermark,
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
    from tclearn.analysis.watermarking.models import find_marks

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


@command(watermark, "watermark trace leaked.safetensors --run runs/quickstart")
def trace(model: ModelArgument, run: RunOption) -> Output:
    """Identify whose copy a leaked model came from, even if several copies were averaged.

    Exit status: 0 a recipient was identified, 1 none, 2 usage or I/O.
    """
    from tclearn.analysis.watermarking.models import trace_copies
    from tclearn.reports.console.marks import model_trace_output

    return model_trace_output(trace_copies(model, run))


@command(
    watermark,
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
    from tclearn.analysis.watermarking.data_tracing import trace_model
    from tclearn.analysis.watermarking.keys import read_key
    from tclearn.reports.console.marks import training_trace_output

    return training_trace_output(trace_model(model, images, read_key(key), destinations))
