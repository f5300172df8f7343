"""Writes a result's HTML report and figures, for ``tclearn report`` and `tclearn.report`."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Literal, get_args

from tclearn.osutil.files import cannot_write, check_page, sibling_path, write_page
from tclearn.simulation.runs.errors import ReportError

from .console.report import build_page, detect_result_kind
from .drawing import write_figures
from .page.document import render
from .page.parts import Page, collect_figures

FigureFormat = Literal["svg", "pdf", "png"]


@dataclass(frozen=True, slots=True, kw_only=True)
class WrittenPage:
    """A page, and the files that were written for it."""

    page: Page
    kind: str
    """The kind of result on the page: ``run``, ``study`` or ``threshold``."""
    file: Path
    size_bytes: int
    figures: Sequence[Path]


def write_result_page(
    directory: Path,
    out: Path | None,
    *,
    slots: Sequence[int],
    figures: Path | None,
    form: FigureFormat,
    progress: Callable[[str], None] = lambda _: None,
) -> WrittenPage:
    """Write the page of a run, a study or a threshold; by default next to its directory.

    Raises:
        ReportError: The directory is none of them, or is damaged.
        StoreError: A file cannot be written.
    """
    if form not in get_args(FigureFormat):
        raise ReportError(f"expected figures as svg, pdf or png, found {form!r}")
    kind = detect_result_kind(directory)
    file = out or sibling_path(directory, ".report.html")
    check_page(file)
    progress("reading")
    page = build_page(directory, slots, progress)
    progress("writing the page")
    size_bytes = write_page(file, render(page))
    drawn: Sequence[Path] = ()
    if figures is not None:
        progress("drawing figures")
        try:
            drawn = write_figures(collect_figures(page), figures, form)
        except OSError as error:
            raise cannot_write(Path(error.filename or figures), error, "--figures") from None
    return WrittenPage(page=page, kind=kind, file=file, size_bytes=size_bytes, figures=drawn)
