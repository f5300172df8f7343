"""Translates the codes and labels of new patients into the values that a model was trained on.

A new file may write `1` where training had the label "Male", or attach other labels to the same
codes. Each cell is looked up in the model's `Codebook`. A cell that is ambiguous, or contradicts
the training data, causes an error or a warning.
"""

import warnings
from collections import defaultdict
from collections.abc import Sequence
from typing import Final

from tclearn.fl.columns.codebook import Codebook, Entry
from tclearn.fl.columns.missing_ranges import is_in_ranges
from tclearn.fl.columns.missing_values import as_number
from tclearn.fl.columns.rules import ColumnRule
from tclearn.fl.errors import DataError
from tclearn.text import fold_text, format_names, normalise_text, quote_cell

from ..cells.answers import NO, YES
from ..cells.codes import code_as_number, plain_code
from ..cells.missing_labels import (
    ValueLabels,
    find_doubtful_codes,
    find_outlying_codes,
    find_unknown_codes,
)

_FLAGS: Final = {
    **{word: "1" for word in (*YES, "present") if word.isalpha()},
    **{word: "0" for word in (*NO, "absent") if word.isalpha()},
}
"""The usual code of each word for yes or no."""


def find_empty_codes(labels: ValueLabels, rule: ColumnRule) -> set[str]:
    """Return the codes that the training of a model would have read as empty, by their labels."""
    unknown = find_unknown_codes(labels, uses_codebooks=rule.codebook is not None)
    if rule.codebook is not None and not rule.follows_declarations:
        unknown |= find_doubtful_codes(labels)
    return unknown


class CodeReader:
    """Reads one column by the codebook of training; `where` names it in a message."""

    def __init__(self, where: str, codebook: Codebook, rule: ColumnRule) -> None:
        self._where, self._codebook, self._rule = where, codebook, rule
        self._gaps = rule.gaps
        self._by_code: dict[str, list[Entry]] = defaultdict(list)
        self._by_label: dict[str, list[Entry]] = defaultdict(list)
        for entry in codebook.entries:
            self._by_code[_fold_code(entry.code)].append(entry)
            if entry.label:
                self._by_label[_fold_label(entry.label)].append(entry)
        self._yes_no_entries = [entry for entry in codebook.entries if _as_flag(entry.label)]
        """The entries whose label says yes or no."""

    def read(
        self,
        cells: Sequence[object],
        labels: ValueLabels,
        *,
        prefers_labels: bool,
        typical: float | None = None,
    ) -> list[object]:
        """Translate the cells as in training; a cell that the codebook lacks is unchanged.

        Args:
            cells: Codes or labels.
            labels: Those of the cells' own file, if it has any.
            prefers_labels: Whether a cell that is both a label and a code is known to be a label.
            typical: A typical value of the training data; None if the column holds categories.

        Raises:
            DataError: A cell has several meanings, or another one than in training.
        """
        texts = [_spell(cell) for cell in cells]
        present = [text for text in dict.fromkeys(texts) if text and text not in self._gaps]
        unknown = find_empty_codes(labels, self._rule)
        outlying: set[str] = set()
        if typical is not None:
            known = {*present, str(typical)} - unknown
            outlying = find_outlying_codes(labels, known, with_low=self._rule.empties_low_codes)
        if any(text not in labels for text in present):
            # Another code for "Not tested" says nothing about the other numbers.
            ignored_codes = unknown | find_doubtful_codes(labels)
            self._check_same_codes(
                {code: labels[code] for code in labels if code not in ignored_codes}
            )

        values = {}
        for text in present:
            if text in labels:
                values[text] = self._read_labelled(
                    text, labels[text], is_unknown=text in unknown, is_outlying=text in outlying
                )
            elif self._codebook.uses_labels or not labels:
                values[text] = self._read_unlabelled(text, prefers_labels=prefers_labels)
        changed = {text: value for text, value in values.items() if value != text}
        return [changed.get(text, cell) for text, cell in zip(texts, cells, strict=True)]

    def _check_same_codes(self, labels: ValueLabels) -> None:
        """Reject unlabelled codes if the file's codes differ from those of training."""
        for code, label in labels.items():
            entries = self._find_label(label)
            if entries and code not in (entry.code for entry in entries):
                raise self._make_error(f"{code} is {quote_cell(label)}", entries, "recode the file")

    def _read_labelled(self, code: str, label: str, *, is_unknown: bool, is_outlying: bool) -> str:
        entries = self._find_label(label)
        if entries:
            return self._choose(
                label, [entry for entry in entries if entry.code == code] or entries
            )
        if self._codebook.uses_labels:
            return label
        if is_unknown or is_in_ranges(as_number(code), self._rule.missing_ranges):
            return ""
        if is_outlying:  # a model does not store the range of its training data
            remedy = "if it is a value, change its label in the file"
            self._warn(f"{code} = {quote_cell(label)} is read as missing; {remedy}")
            return ""
        if others := [entry for entry in self._find_code(code) if entry.label]:
            remedy = "use the labels of the training data"
            raise self._make_error(f"{code} is {quote_cell(label)}", others, remedy)
        if self._rule.follows_declarations and find_doubtful_codes({code: label}):
            self._warn(f"{quote_cell(label)} is read as {code}; if it is missing, leave it empty")
        if _as_flag(label) not in (None, code):
            self._warn(f"{quote_cell(label)} is read as {code}; check that training had that code")
        return code

    def _read_unlabelled(self, text: str, *, prefers_labels: bool) -> str:
        entries = self._find_label(text)
        if not (entries and prefers_labels):
            entries = [*entries, *self._find_code(text)]
        if entries:
            return self._choose(text, entries)

        # Beside 1 = No and 2 = Yes, a 0 shows that the cells have other codes.
        # In a measurement with 88 = No, it is a number like any other.
        codes = {entry.code for entry in self._yes_no_entries}
        is_coded = self._codebook.uses_labels or codes == {"1", "2"}
        has_other_codes = is_coded and not codes <= {"0", "1"}
        if has_other_codes and _fold_code(text) in ("0", "1"):
            raise self._make_error(f"{text} is not a code", self._yes_no_entries, "give its label")

        # True is the code 1 of a flag, but neither of 1 = male and 2 = female.
        flag = _as_flag(text) if fold_text(text) in ("true", "false") else None
        if flag is None or "1" not in self._by_code:
            return text
        if "2" in self._by_code:
            raise self._make_error(
                f"{text} is not a code", self._codebook.entries, "give its label"
            )
        return self._read_unlabelled(flag, prefers_labels=False)

    def _find_label(self, label: str) -> list[Entry]:
        entries = self._by_label.get(_fold_label(label), [])
        if not entries and fold_text(label) in ("yes", "no", "true", "false"):
            entries = [
                entry for entry in self._yes_no_entries if _as_flag(entry.label) == _as_flag(label)
            ]
        return [entry for entry in entries if entry.label == label] or entries

    def _find_code(self, code: str) -> list[Entry]:
        entries = self._by_code.get(_fold_code(code), [])
        return [entry for entry in entries if entry.code == code] or entries

    def _choose(self, text: str, entries: Sequence[Entry]) -> str:
        """Return the value on which the entries of a cell agree."""
        values = {"" if entry.value in self._gaps else entry.value for entry in entries}
        if len(values - {""}) > 1:
            remedy = "give its label"
            if self._find_label(text):
                remedy += " in a pandas Categorical, or a file with value labels"
            raise self._make_error(f"{quote_cell(text)} is ambiguous", entries, remedy)
        if len(values) > 1:
            self._warn(
                f"{text} marked a missing value at one site; if it does here, leave it empty"
            )
        return max(values)

    def _make_error(self, problem: str, entries: Sequence[Entry], remedy: str) -> DataError:
        known = format_names([f"{code} = {label or value}" for code, label, value in entries])
        return DataError(f"{self._where}: {problem}, and training had {known}; {remedy}")

    def _warn(self, text: str) -> None:
        warnings.warn(f"{self._where}: {text}", stacklevel=2)


def _spell(cell: object) -> str:
    if isinstance(cell, str):
        return normalise_text(cell)
    return "" if cell is None else plain_code(str(cell))  # None is not the label "None"


def _fold_code(code: str) -> str:
    return code_as_number(code.replace(",", "."))


def _fold_label(label: str) -> str:
    return fold_text(plain_code(label))


def _as_flag(label: str) -> str | None:
    return _FLAGS.get(fold_text(label))
