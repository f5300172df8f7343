"""The labelled answers with which a result opens, in the terminal and on its page."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass

from tclearn.formatting.parts import Paragraph, Text, bold
from tclearn.formatting.terminal import GAP


@dataclass(frozen=True, slots=True)
class Answer:
    """A labelled group of lines in a result's summary, on one topic such as the ledger."""

    label: str
    """The subject of the question, in a word or two."""
    lines: Sequence[Text]
    is_stated: bool = False
    """Whether the answer comes from records that no audit checks; an HTML report marks that."""


def show_answers(answers: Iterable[Answer], width_min: int = 0) -> Iterator[Paragraph]:
    """Lay out answers for a terminal, with their labels in one column."""
    shown = [answer for answer in answers if answer.lines]
    width = max([width_min, *(len(answer.label) + GAP for answer in shown)])
    for answer in shown:
        for index, line in enumerate(answer.lines):
            yield Paragraph(line, " " * width if index else bold(answer.label.ljust(width)))
