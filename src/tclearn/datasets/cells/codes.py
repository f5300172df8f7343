"""Compares and sorts ids and codes as text: `042` is not `0042`, and `1.1` is not `1.10`.

Only `N` and `N.0` count as equal, because pandas writes integers that way in a column with missing
values. `N` is called the "plain" form of the code.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Final

import numpy as np

from tclearn.fl.columns.missing_values import MissingValues, as_number
from tclearn.fl.errors import DataError
from tclearn.text import fold_text, format_names, quote_cell

from .names import Names, rename_names, sort_names

_WHOLE: Final = re.compile(r"[+-]?\d+(\.0)?", re.ASCII)
_DIGITS: Final = re.compile(r"\d+(\.\d+)?", re.ASCII)
_ZERO_DECIMALS: Final = re.compile(r"\.0*$")
_SECOND_FRACTION: Final = re.compile(r"(?<=:\d\d)\.\d+")
_LONG_FRACTION: Final = re.compile(r"-?\d{1,7}\.\d{7,}", re.ASCII)
_BOOLEAN_CODES: Final = {"true": "1", "yes": "1", "1": "1", "false": "0", "no": "0", "0": "0"}


def plain_code(text: str) -> str:
    """Return `N` for `N.0`, and any other text as it is."""
    return text[:-2] if text.endswith(".0") and _WHOLE.fullmatch(text) else text


def plain_time(text: str) -> str:
    """Strip trailing zeros from the fraction of seconds, and drop a time of `00:00:00`."""
    short = _SECOND_FRACTION.sub(lambda fraction: fraction[0].rstrip("0").rstrip("."), text)
    return short.removesuffix(" 00:00:00")


def code_as_number(text: str) -> str:
    """Return one spelling for all texts that are the same number."""
    number = as_number(text)
    return text if number is None else str(number)


def without_leading_zeros(code: str) -> str:
    """Strip the leading zeros from a code of digits, as a spreadsheet does."""
    return code.lstrip("0") if _DIGITS.fullmatch(code) else code


def sort_codes(names: Names) -> Names:
    """Sort a column's codes, numerically if all are numbers, and normalise `N.0` to `N`.

    That happens if all codes are whole numbers, or if `N` occurs too.
    """
    present, are_whole = set(names.texts), all(map(_WHOLE.fullmatch, names.texts))
    plain = {text: plain_code(text) for text in present}
    names = rename_names(
        names, {text: code for text, code in plain.items() if are_whole or code in present}
    )
    ordered = sorted(names.texts)
    if None not in map(as_number, ordered):
        ordered.sort(key=float)
    index = {text: position for position, text in enumerate(ordered)}
    places = np.array([*(index[text] for text in names.texts), -1], dtype=np.int64)
    return Names(places[names.codes], tuple(ordered), names.missing)


def group_equal_numbers(texts: Iterable[str]) -> list[list[str]]:
    """Return the groups of different codes that are the same number."""
    groups: dict[float, list[str]] = defaultdict(list)
    for text in texts:
        if (number := as_number(text)) is not None:
            groups[number].append(text)
    return [group for group in groups.values() if len(group) > 1]


def have_equal_numbers(texts: Iterable[str]) -> bool:
    """Whether two classes or sites are the same number, other than as `1` and `1.00`."""
    return bool(group_equal_numbers({_ZERO_DECIMALS.sub("", text) for text in texts}))


def sort_groups(where: str, names: Names, *, as_numbers: bool) -> Names:
    """Sort classes or sites, and normalise numeric names unless that would merge two codes.

    With `as_numbers` they are always normalised, and codes that are the same number become one.
    """
    if as_numbers or not have_equal_numbers(names.texts):
        return sort_names(where, names)
    return sort_codes(names)


def match_name(name: str, texts: Collection[str], *, any_case: bool = False) -> list[str]:
    """Return the cell texts that a name in a scenario refers to, preferring an exact match.

    The texts that `sort_groups` makes one are found together. Only a name that is none of the texts
    means other spellings of its number, so that the site `007` may be called `7`. With `any_case`,
    a word also means what `fold_text` makes equal to it.
    """
    spell = plain_code if have_equal_numbers(texts) else code_as_number
    exact = [text for text in texts if spell(text) == spell(name)]
    if (number := as_number(name.replace(",", "."))) is not None:
        return exact or [text for text in texts if as_number(text.replace(",", ".")) == number]
    return [text for text in texts if fold_text(text) == fold_text(name)] if any_case else exact


def match_loosely(name: str, texts: Iterable[str]) -> list[str]:
    """Return the texts that equal a name as numbers or ignoring case, as stored runs may need."""

    def comparable(text: str) -> float | str:
        number = as_number(text)
        return fold_text(text) if number is None else number

    return [text for text in texts if comparable(text) == comparable(name)]


def remark_on_merges(name: str, texts: Collection[str]) -> Iterator[str]:
    """Warn that a column has both `N` and `N.0`."""
    suffixed = [text for text in texts if text.endswith(".0") and _WHOLE.fullmatch(text)]
    present = set(texts) if suffixed else set()
    if merged := [text for text in suffixed if text[:-2] in present]:
        more = f", as do {len(merged) - 1} more such pairs" if len(merged) > 1 else ""
        yield f"{name}: {quote_cell(merged[0][:-2])} and {quote_cell(merged[0])} count as one{more}"


def match_categories(
    where: str,
    texts: Iterable[str],
    categories: Sequence[str],
    gaps: MissingValues,
    *,
    exact: bool,
    pools: bool = False,
) -> dict[str, str]:
    """Return the category of a trained model that each text means; unknown texts are left out.

    A text that is not a category matches one that differs in case, in how it spells a boolean, or
    by zeros that the text has lost.

    Args:
        where: The column, for a message.
        texts: Distinct cells.
        categories: Those of the training data.
        gaps: The markers of missing values, which match only a category with their very text.
        exact: False if the cells or the categories went through numbers, and lost their zeros.
        pools: Whether the model has a feature for unknown texts, so that none needs to match.

    Raises:
        DataError: A text may mean several categories, or there are values and none matches.
    """
    present = [text for text in texts if text and (text not in gaps or text in categories)]
    matches = {}
    for text, candidates in _find_candidates(present, categories, exact=exact).items():
        if len(candidates) > 1:
            raise DataError(
                f"{where}: {quote_cell(text)} may be any of {format_names(candidates)}; write it "
                "as in the training data, and read the column as text"
            )
        matches[text] = candidates[0]
    if present and not matches and not pools:
        raise DataError(
            f"{where}: no value is a category of the training data; found {format_names(present)}; "
            "correct the spelling, or leave a new category empty"
        )
    return matches


def _find_candidates(
    texts: Sequence[str], categories: Sequence[str], *, exact: bool
) -> Mapping[str, list[str]]:
    """The categories that equal each text under the strictest comparison that finds any."""
    candidates: dict[str, list[str]] = {}
    strictest = plain_code if exact else code_as_number
    for key in (strictest, fold_text, code_as_number, _boolean_code, plain_time, _narrow_float):
        by_key = defaultdict(list)
        for category in categories:
            by_key[key(category)].append(category)
        for text in texts:
            kept_zeros = exact and key is code_as_number and key(text) != plain_code(text)
            if text not in candidates and key(text) in by_key and not kept_zeros:
                candidates[text] = by_key[key(text)]
    return candidates


def _boolean_code(text: str) -> str:
    return _BOOLEAN_CODES.get(fold_text(plain_code(text)), text)


def _narrow_float(text: str) -> str:
    """Return 1.1 for 1.100000023841858: pandas widens a float32 when it hands out one cell."""
    is_widened = _LONG_FRACTION.fullmatch(text) and float(np.float32(text)) == float(text)
    return str(np.float32(text)) if is_widened else text
