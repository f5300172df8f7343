"""Names and orders the sites of tables, folders and arrays, and applies `data.merge`."""

from collections.abc import Mapping, Sequence
from typing import Final

from tclearn.fl.errors import DataError
from tclearn.text import format_names

from .cells.codes import match_name, plain_code, sort_codes, sort_groups
from .cells.names import Names, rename_names
from .semantics import Semantics

_WHERE: Final = "the sites"


def name_sites(
    sites: Names, merge: Mapping[str, Sequence[str]], semantics: Semantics, *, of_table: bool
) -> Names:
    """Return the sites in order, under the names that a run prints.

    `semantics` selects the behaviour of the release that made a run, so that stored runs can be
    replayed. `of_table` says that the sites come from a table's column, not from folders or arrays.

    Raises:
        DataError: A site to merge does not occur, or two spellings may be one site.
    """
    if not semantics.names_sites_before_merging:
        return _name_after_merging(sites, merge, semantics, of_table=of_table)
    # Leading zeros are kept, because scenarios refer to hospitals by names such as `site-001`.
    return sort_groups(_WHERE, _merge(sort_codes(sites), merge), as_numbers=False)


def _name_after_merging(
    sites: Names, merge: Mapping[str, Sequence[str]], semantics: Semantics, *, of_table: bool
) -> Names:
    """Merge sites first and normalise their names afterwards, as some stored runs did."""
    if of_table and merge and semantics.merges_whole_sites:
        plain = {site: plain_code(site) for site in sites.texts if plain_code(site) in sites.texts}
        sites = rename_names(sites, plain)
    as_numbers = not (of_table and semantics.reads_codes_as_text)
    return sort_groups(_WHERE, _merge(sites, merge), as_numbers=as_numbers)


def _merge(sites: Names, merge: Mapping[str, Sequence[str]]) -> Names:
    new_names: dict[str, str] = {}
    for new_name, members in merge.items():
        for member in members:
            new_names |= dict.fromkeys(_find_spellings(member, sites.texts), new_name)
    return rename_names(sites, new_names)


def spell_site(site: str) -> str:
    """Return a site as a scenario can name it: with escapes for line breaks and the like."""
    return "".join(sign if sign.isprintable() else repr(sign)[1:-1] for sign in site)


def _find_spellings(name: str, sites: Sequence[str]) -> list[str]:
    if name in sites:
        return [name]
    escaped = [site for site in sites if spell_site(site) == name]
    if spellings := escaped or match_name(name, sites):
        return spellings
    known = f"; found {format_names(sorted(sites))}" if any(sites) else ""
    raise DataError(f"data.merge: there is no site {name!r}{known}")
