"""Finds the patients who have withdrawn their consent, in a file that the user supplies.

The file is either a plain list of those patients, or a "register" of all patients with a status
column such as `consent: given/withdrawn`. A status that cannot be understood is an error. To
protect the patients, no message quotes a cell.
"""

from collections.abc import Collection, Mapping
from pathlib import Path
from typing import Final

from tclearn.fl.errors import DataError
from tclearn.text import fold_text, format_names, split_words

from ..cells.answers import NO, YES
from ..cells.codes import plain_code
from ..cells.dates import looks_like_date

_GIVEN: Final = frozenset(
    {"given", "granted", "consented", "active", "valid", "obtained", "agreed", "enrolled"}
    | {"erteilt", "donne", "accorde", "otorgado", "gegeven"}
)
_WITHDRAWN: Final = frozenset(
    {"withdrawn", "withdrew", "withdraw", "withdrawal", "revoked", "retracted", "refused"}
    | {"declined", "widerrufen", "widerruf", "retire", "revoque", "retirado", "ingetrokken"}
)
_CONSENT: Final = frozenset(
    {"consent", "consented", "einwilligung", "consentement", "consentimiento", "toestemming"}
)
_STATUS: Final = frozenset({"status", "state", "statut", "informed", "is", "has", "of", "patient"})
_OPTED: Final = frozenset({"opt", "opted"})
_HEADING_WORDS: Final = _CONSENT | _STATUS | _GIVEN | _WITHDRAWN

Cells = Mapping[int, str]
"""The cells of a column, by line number."""


def find_withdrawn_lines(file: Path, columns: Mapping[str, Cells]) -> list[int] | None:
    """Return the lines of the patients who have withdrawn; None if no column holds a status.

    Raises:
        DataError: A status or its heading is unclear, columns disagree, or nobody has withdrawn.
    """
    statuses = {
        name: lines
        for name, cells in columns.items()
        if (lines := _read_statuses(file, name, cells)) is not None
    }
    _refuse_unclear_answers(file, columns, statuses)
    if not statuses:
        _refuse_dates_as_status(file, columns)
        _refuse_empty_status(file, columns)
        return None
    deciding = {name: lines for name, lines in statuses.items() if lines}
    if not deciding:
        raise DataError(f"{file}: nobody in this register has withdrawn; remove this withdrawal")
    first, *others = deciding.values()
    if any(lines != first for lines in others):
        raise DataError(
            f"{file}: the columns {format_names(list(deciding))} disagree on who has withdrawn; "
            "keep one of them"
        )
    return first


def _read_statuses(file: Path, name: str, cells: Cells) -> list[int] | None:
    """Return the lines that a column marks as withdrawn; None if it holds no status."""
    words = split_words(name)
    withdrawn_by_line = {line: _is_withdrawn(cell, words) for line, cell in cells.items()}
    values = list(withdrawn_by_line.values())
    is_named = bool(words & _CONSENT) and words <= _HEADING_WORDS
    texts = {cell for cell in cells.values() if cell and not looks_like_date(cell)}
    is_flag = True in values and _says_withdrawn(words)
    is_mostly_status = False in values or 2 * values.count(True) > len(values)
    if not (is_mostly_status or is_flag or (is_named and texts)):
        return None
    for line, is_withdrawn in withdrawn_by_line.items():
        is_unticked = not cells[line] and _says_withdrawn(words) and not words & _GIVEN
        if is_withdrawn is None and not is_unticked:
            raise DataError(f"{file}, line {line}, column {name!r}: expected given or withdrawn")
    return [line for line, is_withdrawn in withdrawn_by_line.items() if is_withdrawn]


def _is_withdrawn(cell: str, heading: set[str]) -> bool | None:
    """Read a status; the words of the column's name say what yes and no mean."""
    words, answer = split_words(cell) - _CONSENT - _STATUS, fold_text(plain_code(cell))
    if words and (words <= _WITHDRAWN or words - _OPTED == {"out"}):
        return True
    if (words and (words <= _GIVEN or words - _OPTED == {"in"})) or answer == "consented":
        return False
    if answer not in YES | NO | {"x"} or (_says_withdrawn(heading) and heading & _GIVEN):
        return None
    if _says_withdrawn(heading):
        return answer not in NO
    return answer in NO if heading & _CONSENT else None


def _says_withdrawn(heading: set[str]) -> bool:
    return bool(
        heading & _WITHDRAWN or "optout" in heading or (heading & _OPTED and "out" in heading)
    )


def _refuse_unclear_answers(
    file: Path, columns: Mapping[str, Cells], statuses: Collection[str]
) -> None:
    """Refuse a yes/no column whose heading does not show whether yes means withdrawn.

    An example is `consent_cancelled`. If no status column was found, any yes/no column that divides
    the rows is refused, since it may be what makes the file a register and not a list.
    """
    for name in statuses or columns:
        texts = {fold_text(plain_code(cell)) for cell in columns[name].values()}
        answers = texts & (YES | NO | {"x"})
        words = split_words(name)
        if statuses:
            is_unclear = bool(answers) and not words <= _HEADING_WORDS | _OPTED | {"out", "optout"}
        else:
            divides_rows = bool(answers & NO) or "" in texts
            is_unclear = bool(answers) and texts <= {*answers, ""} and divides_rows
        if is_unclear:
            raise DataError(
                f"{file}, column {name!r}: the heading does not show whether yes means withdrawn; "
                "name the column consent or withdrawn, or remove it if it is neither"
            )


def _refuse_dates_as_status(file: Path, columns: Mapping[str, Cells]) -> None:
    """Reject a column of withdrawal dates that has empty cells.

    An undated row may be a patient who stays, or an undated request.
    """
    for name, cells in columns.items():
        undated = [line for line, cell in cells.items() if not cell]
        if (
            undated
            and _says_withdrawn(split_words(name))
            and any(map(looks_like_date, cells.values()))
        ):
            raise DataError(
                f"{file}, line {undated[0]}, column {name!r}: the date is missing; remove the "
                "patients who have not withdrawn, or add a column with given or withdrawn"
            )


def _refuse_empty_status(file: Path, columns: Mapping[str, Cells]) -> None:
    """Reject an empty status column: the register would pass for a list, and withdraw everyone."""
    for name, cells in columns.items():
        words = split_words(name)
        is_status = words and words <= _HEADING_WORDS | _OPTED | {"out", "optout", "on", "date"}
        is_about_consent = _says_withdrawn(words) or words & (_CONSENT | {"status"})
        if is_status and is_about_consent and cells and not any(cells.values()):
            raise DataError(
                f"{file}, column {name!r} is empty: mark who has withdrawn, or remove the column "
                "if all these patients have"
            )
