"""An archive of a run as text and JSON."""

from tclearn.formatting.humanize import plural, size
from tclearn.formatting.parts import Facts, Output, unsure
from tclearn.formatting.shell import command_line, quote_word
from tclearn.simulation.runs.reading.packing import PackedRun

_WHOLE = (
    "The archive is not encrypted, and is as sensitive as the run and its data. For outsiders, "
    "pack a copy from tclearn share."
)
_SHARED = "The archive is not encrypted, and is as sensitive as the shared copy."


def pack_output(packed: PackedRun) -> Output:
    """Show what an archive holds, and who may have it."""
    path = str(packed.path)
    warning = _SHARED if packed.shared else _WHOLE
    data = {
        "archive": path,
        "size_bytes": packed.size_bytes,
        "files": packed.file_count,
        "unpacked_bytes": packed.unpacked_bytes,
        "shared": packed.shared,
        "warnings": [warning],
    }
    facts = [
        ("archive", f"{quote_word(path)}, {size(packed.size_bytes)}"),
        ("holds", f"{plural(packed.file_count, 'file')}, {size(packed.unpacked_bytes)}"),
        ("audit", command_line(["tclearn", "audit", path])),
        ("anchor", "not in the archive: keep it elsewhere"),
    ]
    return Output([Facts(facts), (unsure("warning"), f": {warning}")], data)
