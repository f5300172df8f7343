"""Lines and tables as values, independent of where they are shown.

Strings are always plain text. The writers (`terminal`, `markup`) escape them, so text from a user
or a file can never act as markup or move the cursor.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import KW_ONLY, dataclass, replace
from typing import Literal, TypeAlias

Role: TypeAlias = Literal[
    "accepted",
    "rejected",
    "undecided",
    "global",
    "local",
    "neutral",
    "faint",
    "text",
    "series-1",
    "series-2",
    "series-3",
    "series-4",
    "series-5",
    "series-6",
    "series-7",
    "series-8",
]
"""The meaning of a colour."""


@dataclass(frozen=True, slots=True)
class Span:
    """Text with a style."""

    text: str
    role: Role | None = None
    """The colour; None for that of ordinary text."""
    _: KW_ONLY
    bold: bool = False
    number: bool = False
    """Whether the text is a number, which tables align to the right."""
    code: bool = False
    """Whether the text is code, such as a digest or a command."""


Text: TypeAlias = str | Span | tuple[str | Span, ...]
"""One line, or one cell of a table."""


@dataclass(frozen=True, slots=True)
class Table:
    """Rows of cells under column headings."""

    columns: Sequence[str]
    rows: Sequence[Sequence[Text]]
    _: KW_ONLY
    title: str = ""
    """The heading in an HTML report."""
    about: str = ""
    """The caption in an HTML report."""
    key: str = ""
    """A stable id within an HTML report."""
    filtered: bool = False
    """Whether an HTML report offers a field that filters the rows."""
    shortens_names: bool = False
    """Whether a terminal shortens the names in the first column before it wraps any cell."""

    @property
    def caption(self) -> str:
        """The `title` and `about` joined in one line."""
        return ". ".join(filter(None, (self.title, self.about)))


@dataclass(frozen=True, slots=True)
class Facts:
    """Named values, one per line. Paths and digests are never wrapped, so they can be copied."""

    rows: Sequence[tuple[str, Text]]


@dataclass(frozen=True, slots=True)
class Paragraph:
    """Text that wraps at the width of the terminal, also in a pipe. Code is never broken."""

    text: Text
    lead: Text = ""
    """A prefix of the first line, such as a label. Later lines are indented by its width."""


@dataclass(frozen=True, slots=True)
class Verbatim:
    """The content of a file, such as YAML or CSV: written unchanged, with its own line ends."""

    text: str


Part: TypeAlias = Text | Table | Facts | Paragraph | Verbatim


@dataclass(frozen=True, slots=True)
class Output:
    """The result of a command, in all the forms in which it can be shown."""

    parts: Iterable[Part] = ()
    """The lines and tables for human readers. A generator is consumed only if they are printed."""
    data: object = None
    """For ``--json``: a value, or a function that computes it. None if there is no result."""
    status: int = 0
    """The exit status: an `ExitStatus`, or the status for a signal."""
    notes: Sequence[str] = ()
    """Messages that are written to stderr after the result."""


def good(text: str) -> Span:
    """Style a favourable result."""
    return Span(text, "accepted")


def bad(text: str) -> Span:
    """Style an unfavourable result."""
    return Span(text, "rejected")


def unsure(text: str) -> Span:
    """Style an undecided result or a warning."""
    return Span(text, "undecided")


def dim(text: str) -> Span:
    """Style a side remark."""
    return Span(text, "neutral")


def bold(text: str) -> Span:
    """Style a heading."""
    return Span(text, bold=True)


def expectation(met: bool) -> Span:
    """State whether a result is what the scenario or study expects."""
    return good("as expected") if met else bad("not as expected")


def spans(text: Text) -> Iterator[Span]:
    """Yield the pieces of a line or cell."""
    for piece in text if isinstance(text, tuple) else (text,):
        yield Span(piece) if isinstance(piece, str) else piece


def map_text(part: Part, change: Callable[[str], str]) -> Part:
    """Return a part with its lines, headings and cells changed; the content of a file stays."""

    def changed(text: Text) -> Text:
        return tuple(replace(span, text=change(span.text)) for span in spans(text))

    if isinstance(part, Table):
        rows = [list(map(changed, row)) for row in part.rows]
        return replace(part, columns=list(map(change, part.columns)), rows=rows)
    if isinstance(part, Facts):
        return Facts([(change(name), changed(value)) for name, value in part.rows])
    if isinstance(part, Paragraph):
        return Paragraph(changed(part.text), changed(part.lead))
    if isinstance(part, Span):
        return replace(part, text=change(part.text))
    return part if isinstance(part, Verbatim) else changed(part)


def strip_styles(text: Text) -> str:
    """Return a line or cell without its styles."""
    return "".join(span.text for span in spans(text))
