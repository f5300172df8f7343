"""``tclearn export-model`` and ``check-model``."""

from collections.abc import Sequence
from pathlib import Path
from typing import Annotated

import typer

from tclearn.cli_toolkit.command import command
from tclearn.cli_toolkit.newest import newer_run_note
from tclearn.cli_toolkit.options import GenesisOption, ModelArgument, RunArgument
from tclearn.formatting.parts import Facts, Output, bad, good
from tclearn.formatting.shell import quote_word
from tclearn.osutil.unpacked import ARCHIVE_SUFFIX

commands = typer.Typer()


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
    from tclearn.analysis.exporting import models
    from tclearn.analysis.exporting.cards import card_path
    from tclearn.analysis.exporting.serving import OWN_UNIT
    from tclearn.reports.console.export import cut_off_facts, input_facts

    name = run.resolve().name.removesuffix(ARCHIVE_SUFFIX)
    path = out or Path(f"{name}{f'-{member}' if member else ''}.safetensors")
    plan = models.plan_export(run, path, height=height, onnx=onnx, force=force)
    if member is None:
        export, registration = models.export_model(plan), None
    else:
        from tclearn.demonstrations.watermarks.models import export_copy

        export, entry = export_copy(plan, member)
        registration = entry.number
    data = {
        "model": str(path),
        "onnx": str(path.with_suffix(".onnx")) if onnx else None,
        "card": str(card_path(path)),
        "height": export.height,
        "for": member,
        "registration": registration,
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
    if registration is not None:
        facts += [
            ("mark", f"for {member}, entry {registration} of the register; if it leaks:"),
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
    from tclearn.analysis.exporting.cards import verify_card
    from tclearn.analysis.exporting.errors import CardError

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
