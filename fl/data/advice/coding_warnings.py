"""Finds a column that sites code differently, such as 1/2 at one site and 0/1 at another.

The sign is that two groups of sites each use a value that the other group hardly ever does,
although it has enough rows to expect it. A "stray" is one of the rare exceptions, which may be a
typing error. If both groups have equally many codes, it is a stop.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from itertools import permutations
from typing import Final

from ...readers.missing_values import as_number
from ...readers.text import fold_text, format_names
from ..findings import REMARK, STOP, Finding

CODES_MAX: Final = 10
"""The most distinct integers that a column may have to be suspected of holding codes."""
EXPECTED_ROWS_MIN: Final = 10
"""The expected number of rows with a value from which its absence at a site is hardly chance."""

_ROWS_PER_STRAY: Final = 50
"""A value that is this many times rarer than a site's other values may be a typing error."""
_EXAMPLES_MAX: Final = 3
_REMEDY: Final = (
    "if they mean the same, recode one site, or list the column under data.columns.drop"
)
_OUTCOME_REMEDY: Final = (
    "if they mean the same, recode one site, or group the values with data.label.positive"
)

Counts = Mapping[str, Mapping[str, int]]
"""By site, the number of rows with each value that occurs there."""


def compare_codes(name: str, counts: Counts, remedy: str = _REMEDY) -> Finding | None:
    """Name the sites that seem to have other codes for a column."""
    # A column that is constant at a site describes the site, so it is not compared.
    varied = {site: site_counts for site, site_counts in counts.items() if len(site_counts) > 1}
    odd_sites: dict[str, Mapping[str, int]] = {}
    usual_sites: list[str] = []
    while groups := _find_differently_coded_sites(varied):
        fewer, usual_sites = sorted(groups, key=len)
        odd_sites |= {site: varied.pop(site) for site in fewer}
    if not odd_sites:
        return None

    sites = ", ".join(odd_sites)
    odd_codes = _list_common(odd_sites.values())
    others = _list_common(varied[site] for site in usual_sites)
    odd_count, usual_count = (
        len({text for site in group for text in counts[site]}) for group in (odd_sites, usual_sites)
    )
    are_equally_many = len(odd_codes) == len(others) or odd_count == usual_count
    are_numbers = None not in map(as_number, (*odd_codes, *others))
    # Words may rightly differ between sites, as the names of wards do, unless several sites agree.
    are_synonyms = len(usual_sites) > 1 and {*map(fold_text, others)}.isdisjoint(
        map(fold_text, odd_codes)
    )
    return Finding(
        name,
        f"is {format_names(odd_codes)} at {sites}, but {format_names(others)} at {usual_sites[0]}"
        f"{' and others' if usual_sites[1:] else ''}: {remedy}",
        STOP if are_equally_many and (are_numbers or are_synonyms) else REMARK,
        cause=f"has other codes at {sites}: {remedy}",
    )


def _list_common(counts: Iterable[Mapping[str, int]]) -> list[str]:
    """List the values of some sites, without the very rare ones."""
    rows: Counter[str] = sum(map(Counter, counts), Counter())
    common = sum(count * _ROWS_PER_STRAY > rows.total() for count in rows.values())
    return sorted(text for text, _ in rows.most_common(max(common, 2)))


def compare_categories(name: str, counts: Counts) -> Finding | None:
    """Like `compare_codes`, and also for a site that shares no category with the others."""
    finding = compare_codes(name, counts)
    if finding is None or finding.effect != STOP:
        for text in warn_of_sites(counts):
            return Finding(name, f"{text}: {_REMEDY}")
    return finding


def _find_differently_coded_sites(counts: Counts) -> tuple[list[str], list[str]] | None:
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
        return expected >= EXPECTED_ROWS_MIN + _ROWS_PER_STRAY * strays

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


def compare_classes(name: str, classes: Counts) -> Finding | None:
    """Find sites that code the outcome differently: 0 and 1 here, 1 and 2 there."""
    sizes = {site: sum(class_counts.values()) for site, class_counts in classes.items()}
    # The largest site stands for its two classes; a small one may lack a third by chance.
    sites = {
        format_names(sorted(classes[site])): site
        for site in sorted(sizes, key=sizes.__getitem__)
        if len(classes[site]) == 2
    }
    if len(sites) < 2 or max(map(len, classes.values())) > 2:
        finding = compare_codes(name, classes, _OUTCOME_REMEDY)
        return finding if finding is not None and finding.effect == STOP else None
    largest = sorted(sites.items(), key=lambda entry: -sizes[entry[1]])[:2]
    codings = ", and ".join(f"{site} writes {codes}" for codes, site in sorted(largest))
    is_clear = all(sizes[site] >= EXPECTED_ROWS_MIN for _, site in largest)
    return Finding(name, f"{codings}: {_OUTCOME_REMEDY}", STOP if is_clear else REMARK)


def warn_of_sites(names: Counts) -> Iterator[str]:
    """Explain which sites use none of the categories of the others, in any spelling."""
    keys = {
        site: set(map(fold_text, categories)) for site, categories in names.items() if categories
    }
    site_counts = Counter(key for categories in keys.values() for key in categories)
    odd_sites = [
        site
        for site, categories in keys.items()
        if all(site_counts[key] == 1 for key in categories)
    ]
    if len(keys) < 2 or not odd_sites:
        return
    first, *further = odd_sites
    others = sorted(
        {name for site, categories in names.items() if site != first for name in categories}
    )
    text = f"{first} writes {format_names([*names[first]][:_EXAMPLES_MAX])}"
    text += f", and the others write {format_names(others[:_EXAMPLES_MAX])}"
    if further and len(keys) > 2:
        text += f"; no other site shares the values of {format_names(further)} either"
    yield text
