"""HTML from values. Plain text is always escaped; only this module creates markup."""

from abc import ABC, abstractmethod
from collections.abc import Iterable
from html import escape
from typing import Final

from .humanize import printable
from .parts import Facts, Paragraph, Part, Span, Table, Text, Verbatim, spans, strip_styles

_VOID: Final = frozenset({"input", "meta", "br", "hr", "col", "img"})


_LABELS_MAX: Final = 24
"""The most characters in a heading, or a row's labels, that leave a phone room for numbers."""
_WORDY_MIN: Final = 48
"""A table with more characters than this in a cell is laid out as cards on a phone."""

PAGE_BEGINNING: Final = (
    '<!doctype html>\n<html lang="en"><head><meta name="generator" content="tclearn">'
)
"""The start of every HTML report of tclearn; only such files may be overwritten."""


class Markup(str):
    """Text that is HTML already."""

    __slots__ = ()


def tag(name: str, /, *parts: str | None, **attributes: str | bool | None) -> Markup:
    """An element with its content.

    Args:
        parts: `Markup` is kept, text is escaped, and None is skipped.
        attributes: Names with ``_`` for ``-`` (``class_``, ``aria_label``); False and None are
            omitted, and True has no value.
    """
    attribute_text = "".join(
        f" {_name(key)}" if value is True else f' {_name(key)}="{escape(str(value))}"'
        for key, value in attributes.items()
        if value is not None and value is not False
    )
    if name in _VOID:
        return Markup(f"<{name}{attribute_text}>")
    return Markup(f"<{name}{attribute_text}>{join(*parts)}</{name}>")


def join(*parts: str | None) -> Markup:
    """Concatenate parts."""
    return Markup(
        "".join(part if isinstance(part, Markup) else escape(part) for part in parts if part)
    )


def _name(key: str) -> str:
    return key.rstrip("_").replace("_", "-")


def html(part: Part) -> Markup:
    """Render one part. A table of one column becomes a list."""
    match part:
        case Table([_], items):
            return tag("ul", *(tag("li", _inline(item)) for (item,) in items))
        case Table():
            return _table(part)
        case Facts(rows):
            return tag("table", *(tag("tr", tag("th", name), _cell(text)) for name, text in rows))
        case Paragraph(text, lead):
            return html((*spans(lead), *spans(text)))
        case Verbatim(text):
            return tag("pre", text)
        case str() | Span() | tuple():
            return tag("p", _inline(part)) if part else Markup()


class Displayable(ABC):
    """A result that shows itself: as text in a terminal, as HTML in a notebook."""

    __slots__ = ()

    @abstractmethod
    def parts(self) -> Iterable[Part]:
        """Return the lines and tables to show."""

    def _draw_figures(self) -> Markup:
        """The figures that a notebook shows above the text; by default none."""
        return Markup()

    def __repr__(self) -> str:
        from .terminal import plain  # loads rich

        return plain(self.parts())

    def _repr_html_(self) -> str:
        # Jupyter would typeset the text between two dollar signs as a formula.
        return join(self._draw_figures(), *map(html, self.parts())).replace("$", "&#36;")


def _table(table: Table) -> Markup:
    first = table.rows[0] if table.rows else ()
    numbers = {index for index, cell in enumerate(first) for span in spans(cell) if span.number}
    headings = (
        tag("th", text, scope="col", class_="number" if index in numbers else None)
        for index, text in enumerate(table.columns)
    )
    wordy = any(len(strip_styles(cell)) > _WORDY_MIN for row in table.rows for cell in row)
    if numbers:  # long names would push the numbers out of view
        labels = (
            sum(len(strip_styles(cell)) for cell in row[: min(numbers)]) for row in table.rows
        )
        wordy |= max(*labels, *map(len, table.columns)) > _LABELS_MAX
    element = tag(
        "table",
        tag("thead", tag("tr", *headings)) if any(table.columns) else None,
        tag(
            "tbody",
            *(tag("tr", *map(_cell, row, table.columns, strict=False)) for row in table.rows),
        ),
        id=f"table-{table.key}" if table.key else None,
        class_="wordy" if wordy else None,
    )
    return tag("div", element, class_="wide")


def _cell(cell: Text, column: str | None = None) -> Markup:
    classes = [f"role-{span.role}" for span in spans(cell) if span.role]
    classes += ["number" for span in spans(cell) if span.number]
    return tag("td", _inline(cell), class_=" ".join(classes) or None, data_label=column)


def _inline(text: Text) -> Markup:
    pieces = []
    for span in spans(text):
        piece = Markup("<br>".join(escape(printable(line)) for line in span.text.split("\n")))
        piece = tag("code", piece) if span.code else piece
        pieces.append(tag("strong", piece) if span.bold else piece)
    return join(*pieces)
