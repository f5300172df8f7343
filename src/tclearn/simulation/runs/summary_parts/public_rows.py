"""The part of a run's summary on the patients whose rows every hospital holds.

G is the shared validation set.
"""

from dataclasses import dataclass
from typing import Final

from tclearn.formatting.humanize import abbreviate_names

from .part import Lines, StoppedRun

_NAMES_MAX: Final = 4


@dataclass(frozen=True, slots=True, kw_only=True)
class PublicRows:
    """Where G and the root set come from. No count is stated, as it could reveal a withdrawal."""

    drawn_ppm: int
    """The share of all patients that was drawn at random for G and the root set."""
    is_given: bool
    """Whether the data name the rows of G."""
    hospital_sites: tuple[str, ...] | None
    """The sites that have both public rows and rows at a hospital; None without sites."""
    shares_sums: bool | None = None
    """Whether the hospitals also share counts and sums of their training sets, for the
    preprocessing; None if the run does not say."""


def measure_public_rows(run: StoppedRun) -> PublicRows:
    """Return where the rows that all hospitals share (G and the root set) come from."""
    cohort, data = run.coalition.cohort, run.scenario.data
    is_given = "G" in cohort.given_sets
    global_ppm = 0 if is_given else data.global_fraction_ppm
    root_ppm = 0 if data.global_rows else data.root_fraction_ppm
    names = None
    if (sites := cohort.sites) is not None:
        public_sets = (samples for samples in (cohort.global_set, cohort.root_set) if len(samples))
        public = {site for samples in public_sets for site in sites[samples.source_rows].tolist()}
        held = {site for share in cohort.shares for site in sites[share.train.source_rows].tolist()}
        names = tuple(cohort.site_names[site] for site in sorted(public & held))
    return PublicRows(
        drawn_ppm=global_ppm + root_ppm,
        is_given=is_given,
        hospital_sites=names,
        shares_sums=cohort.shares_sums,
    )


def public_row_lines(public: PublicRows) -> Lines:
    """Yield the line that says whose rows every hospital holds."""
    yield "public", describe_public_rows(public)


def describe_public_rows(public: PublicRows) -> str:
    """Say whose rows every hospital holds."""
    origins = ["the rows that you chose for G"] if public.is_given else []
    if public.drawn_ppm:
        origins.append(f"the data of {public.drawn_ppm / 10_000:g} % of the patients")
    text = f"{' and '.join(origins)} are shared with every hospital"
    if public.is_given and public.hospital_sites:
        text += f"; some are from {abbreviate_names(public.hospital_sites, _NAMES_MAX)}"
    elif public.is_given and public.hospital_sites is not None:
        text += "; none are from a hospital's site"
    if public.shares_sums:
        text += "; each hospital also shares exact counts and sums of its training set"
    return text
