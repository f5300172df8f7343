"""Finds a column that sites code differently, such as 1/2 at one site and 0/1 at another.

The sign is that two groups of sites each use a value that the other group hardly ever does,
although it has enough rows to expect it. A "stray" is one of the rare exceptions, which may be a
typing error. If both groups have equally many codes, it is a stop.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from itertools import permutations
from typing import Final

from tclearn.fl.columns.missing_values import as_number
from tclearn.fl.data.findings import REMARK, STOP, Finding
from tclearn.text import fold_text, format_names

CODES_MAX: Final = 10
"""The most distinct values of a column of codes or classes."""

_EXPECTED_ROWS_MIN: Final = 10
"""The expected number of rows with a value from which its absence at a site is hardly chance."""
_ROWS_PER_STRAY: Final = 50
"""A value that is this many times rarer than a site's other values may be a typing error."""

Counts = Mapping[str, Mapping[str, int]]
"""By site, the number of rows with each value that occurs there."""


def compare_codes(name: str, counts: Counts, *, is_outcome: bool = False) -> Finding | None:
    """Report the sites that seem to code a column differently; None if there are none."""
    # A column that is constant at a site describes the site, so it is not compared.
    groups = _find_groups({site: values for site, values in counts.items() if len(values) > 1})
    if groups is None:
        return None
    odd_sites, usual_sites = sorted(groups, key=len)
    odd, usual = _list_common(counts, odd_sites), _list_common(counts, usual_sites)
    are_numbers = None not in map(as_number, (*odd, *usual))
    # Words may rightly differ between sites, as the names of wards do, unless several sites agree.
    are_synonyms = len(usual_sites) > 1 and {*map(fold_text, usual)}.isdisjoint(map(fold_text, odd))
    sizes = {len({text for site in sites for text in counts[site]}) for sites in groups}
    is_stop = (len(odd) == len(usual) or len(sizes) == 1) and (
        are_numbers or are_synonyms or is_outcome
    )
    other = "group its values with data.label.positive or data.event" if is_outcome else "drop it"
    sites, remedy = ", ".join(odd_sites), f"if they mean the same, recode one site, or {other}"
    return Finding(
        name,
        f"is {format_names(odd)} at {sites}, but {format_names(usual)} at {usual_sites[0]}"
        f"{' and others' if usual_sites[1:] else ''}: {remedy}",
        STOP if is_stop else REMARK,
        cause=f"has other codes at {sites}: {remedy}",
        code="site-differences",
    )


def _list_common(counts: Counts, sites: Sequence[str]) -> list[str]:
    """List the values of some sites, without the very rare ones."""
    rows: Counter[str] = sum((Counter(counts[site]) for site in sites), Counter())
    common = sum(count * _ROWS_PER_STRAY > rows.total() for count in rows.values())
    return sorted(text for text, _ in rows.most_common(max(common, 2)))


def _find_groups(counts: Counts) -> tuple[list[str], list[str]] | None:
    """Return two groups of sites, of which each has a value that the other hardly ever writes."""
    rows: dict[str, Counter[str]] = {}
    for site, site_counts in counts.items():
        for text, count in site_counts.items():
            rows.setdefault(fold_text(text), Counter())[site] += count
    if not 2 < len(rows) <= 2 * CODES_MAX:
        return None
    sizes = {site: sum(site_counts.values()) for site, site_counts in counts.items()}

    def is_unexpectedly_absent(value: Counter[str], users: list[str], others: list[str]) -> bool:
        share = sum(value[site] for site in users) / sum(sizes[site] for site in users)
        expected = share * sum(sizes[site] for site in others)
        strays = sum(value[site] for site in others)
        return expected >= _EXPECTED_ROWS_MIN + _ROWS_PER_STRAY * strays

    for one, other in permutations((rows[key] for key in sorted(rows)), 2):
        with_one = [site for site in one if one[site] >= other[site]]
        with_other = [site for site in other if other[site] > one[site]]
        if not (with_one and with_other and is_unexpectedly_absent(one, with_one, with_other)):
            continue
        # In a binary column, the second code may be too rare for its absence to prove anything.
        are_flags = all(len(counts[site]) == 2 for site in (*one, *other))
        if (are_flags and one.keys().isdisjoint(other)) or is_unexpectedly_absent(
            other, with_other, with_one
        ):
            return with_other, with_one
    return None
