"""Derives hospital names from the sites of the data.

Names appear in ledgers, paths and tables, and consist of lower-case letters, digits and hyphens.
Accents are removed. A site that cannot be written this way, such as `Αθήνα`, gets a number.
"""

import re
import unicodedata
from collections.abc import Sequence
from typing import Final

from ..errors import ScenarioError

NAME_MAX: Final = 64
"""The most characters of a hospital's name."""

_LETTERS: Final = str.maketrans(
    {"ß": "ss", "æ": "ae", "œ": "oe", "ø": "o", "ł": "l", "đ": "d", "ð": "d", "þ": "th"}
    | {"\u0131": "i"}  # without a dot, as in Turkish
)
"""Latin letters that do not decompose into a base letter and an accent."""


def name_hospitals_by_site(sites: Sequence[str], wards: int) -> tuple[str, ...]:
    """Name a hospital after each site, or each of its wards.

    Raises:
        ScenarioError: Two sites would get one name.
    """
    longest = NAME_MAX if wards == 1 else NAME_MAX - len(f"-{wards}")
    transliterated = [hospital_name(site)[:longest].rstrip("-") for site in sites]
    seen: dict[str, str] = {}
    for site, name in zip(sites, transliterated, strict=True):
        if name and name in seen:
            raise ScenarioError(
                f"the sites '{seen[name]}' and '{site}' would be one hospital, '{name}'; merge "
                f"them under data.merge, or rename one"
            )
        seen[name] = site
    free = (
        name for number in range(1, 2 * len(sites) + 1) if (name := f"site-{number}") not in seen
    )
    names = [name or next(free) for name in transliterated]
    if wards == 1:
        return tuple(names)
    return tuple(f"{name}-{ward}" for name in names for ward in range(1, wards + 1))


def hospital_name(site: str) -> str:
    """Transliterate a site into a hospital's name; empty if that is not possible."""
    plain = unicodedata.normalize("NFKD", site.lower().translate(_LETTERS))
    plain = "".join(letter for letter in plain if not unicodedata.combining(letter))
    if any(letter.isalnum() and not letter.isascii() for letter in plain):
        return ""
    name = re.sub(r"[^a-z0-9]+", "-", plain).strip("-")
    return name if name[:1].isalpha() or not name else f"site-{name}"
