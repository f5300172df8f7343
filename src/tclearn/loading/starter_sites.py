"""Turns the data's sites into the hospitals of the scenario that `data check` proposes.

It merges sites that are too small for a hospital, or whose names differ only in spelling.

T is the test set.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain, count
from typing import Final

import numpy as np

from tclearn.config.names.site_names import NAME_MAX, hospital_name, name_hospitals_by_site
from tclearn.datasets.merged_sites import spell_site
from tclearn.fl.data import Dataset, Fractions
from tclearn.fl.data.dataset import FOR_T
from tclearn.fl.data.partition import SAMPLES_MIN
from tclearn.fl.data.splits import PROPOSED_MAX, count_site_patients
from tclearn.fl.errors import DataError, SplitError
from tclearn.text import format_names

from .data import fractions_of
from .starter_request import StarterRequest

Merge = Mapping[str, tuple[str, ...]]
"""A value of `data.merge`."""

Reread = Callable[[Merge], Dataset]
"""Reads the same data with another `data.merge`."""

_SMALL_SITES: Final = "small sites"
_NEED: Final = "a hospital needs {} patients outside G and T"


@dataclass(frozen=True, slots=True, eq=False)
class MergedSites:
    """A data set of which some sites may be merged."""

    dataset: Dataset
    merge: Merge
    """The value of `data.merge` that produces `dataset`."""
    remarks: tuple[str, ...] = ()
    """A warning for each merge beyond the user's own."""


def fit_sites(given: MergedSites, reread: Reread, fractions: Fractions, wards: int) -> MergedSites:
    """Merge sites until each can be a hospital.

    Raises:
        DataError: Merging would leave a single hospital, or the merged data cannot be read.
    """
    held_out = _find_test_sites(given.dataset)
    if held_out and len(given.dataset.hospital_sites) < 2:
        raise DataError(f"all rows of {format_names(held_out)} are in T, which leaves one hospital")
    sites = _merge_spellings(given, reread)
    sites = _merge_small_sites(sites, reread, fractions, SAMPLES_MIN * wards)
    remarks = list(sites.remarks)
    if _count_ids(sites.dataset) < _count_ids(given.dataset):
        remarks.append(
            "equal patient ids of merged sites count as one patient, and stay in one set"
        )
    if held_out:
        remarks.append(f"all rows of {format_names(held_out)} are in T; they do not train")
    return replace(sites, remarks=tuple(remarks))


def keeps_sites(request: StarterRequest, dataset: Dataset) -> bool:
    """Whether the sites can be the hospitals: each is large enough, and the user set no number."""
    try:
        sizes = count_site_patients(dataset, fractions_of(request.data)).values()
    except SplitError:
        return False
    return request.hospital_count is None and min(sizes) >= SAMPLES_MIN * request.data.wards


def name_hospitals(original: Dataset, merged: Dataset) -> dict[str, str]:
    """Return the hospital of each original site, given the same rows with merged sites."""
    if original.sites is None or merged.sites is None:
        return {}
    names = name_hospitals_by_site(merged.hospital_sites, 1)
    hospitals = dict(zip(merged.hospital_sites, names, strict=True))
    _, first_rows = np.unique(original.sites, return_index=True)
    homes = dict(zip(original.site_names, merged.sites[first_rows].tolist(), strict=True))
    return {site: hospitals[merged.site_names[homes[site]]] for site in original.hospital_sites}


def _merge_spellings(given: MergedSites, reread: Reread) -> MergedSites:
    """Merge the sites whose hospitals would have the same name, such as `North` and `north`."""
    groups: dict[str, list[str]] = {}
    for site in given.dataset.hospital_sites:
        groups.setdefault(hospital_name(site)[:NAME_MAX].rstrip("-") or site, []).append(site)
    merge, remarks = given.merge, []
    for members in groups.values():
        if len(members) > 1:
            merge = _add_group(merge, members[0], members)
            remarks.append(
                f"the sites {format_names(members)} differ in spelling only, so data.merge makes "
                "them one hospital"
            )
    return MergedSites(reread(merge), merge, tuple(remarks)) if remarks else given


def _merge_small_sites(
    given: MergedSites, reread: Reread, fractions: Fractions, patients_min: int
) -> MergedSites:
    """Merge the sites that are too small, and the next smallest as long as they need more.

    Each step reads the data again, because a merge can change who counts as one patient.
    """
    need = _NEED.format(patients_min)
    sites, name = given, ""
    members: list[str] = []
    while True:  # each step adds a member
        sizes = count_site_patients(sites.dataset, fractions)
        if min(sizes.values()) >= patients_min:
            return sites
        others = sorted((site for site in sizes if site != name), key=sizes.__getitem__)
        small = [site for site in others if sizes[site] < patients_min]
        added = others[: max(len(small), 1 if members else 2)]
        if added == others:
            if grouped := _group_all_sites(given, reread, fractions, patients_min):
                return grouped
            too_small = format_names([*members, *small])
            raise DataError(f"{need}, and merging {too_small} would leave only one hospital")
        members += added
        name = _name_group(members, given)
        merge = _add_group(given.merge, name, members)
        remark = f"{need}, so data.merge joins the smallest sites: {format_names(members)}"
        sites = MergedSites(reread(merge), merge, (*given.remarks, remark))


def _group_all_sites(
    given: MergedSites, reread: Reread, fractions: Fractions, patients_min: int
) -> MergedSites | None:
    """Group whole sites into a few hospitals of similar size; None if they do not fill two."""
    sizes = count_site_patients(given.dataset, fractions)
    for group_count in range(min(PROPOSED_MAX, len(sizes) - 1), 1, -1):
        groups: list[list[str]] = [[] for _ in range(group_count)]
        for site in sorted(sizes, key=sizes.__getitem__, reverse=True):
            smallest = min(groups, key=lambda group: sum(sizes[member] for member in group))
            smallest.append(site)
        merge = given.merge
        for members in groups:
            if len(members) > 1:
                name = _name_group(members, replace(given, merge=merge))
                merge = _add_group(merge, name, members)
        dataset = reread(merge)
        new_sizes = count_site_patients(dataset, fractions).values()
        if len(new_sizes) == group_count and min(new_sizes) >= patients_min:
            remark = (
                f"{_NEED.format(patients_min)}, so data.merge groups the {len(sizes)} sites into "
                f"{group_count} hospitals"
            )
            return MergedSites(dataset, merge, (*given.remarks, remark))
    return None


def _name_group(members: Sequence[str], given: MergedSites) -> str:
    """Return the user's name for a part of the group, or else one that no other site has."""
    for member in members:
        if member in given.merge:
            return member
    pair = [f"{members[1]} + {members[0]}"] if len(members) == 2 else []
    names = chain(pair, [_SMALL_SITES], (f"{_SMALL_SITES} {number}" for number in count(2)))
    used_names = {hospital_name(site) or site for site in (*given.dataset.site_names, *given.merge)}
    return next(
        name for name in names if len(name) <= NAME_MAX and hospital_name(name) not in used_names
    )


def _add_group(merge: Merge, name: str, members: Sequence[str]) -> Merge:
    """Add an entry to `data.merge`, replacing a member that is a group by its sites."""
    remaining = dict(merge)
    sites: list[str] = []
    for member in members:
        sites += remaining.pop(member, (spell_site(member),))
    return {**remaining, name: tuple(sites)}


def _find_test_sites(dataset: Dataset) -> list[str]:
    """Return the sites that are wholly reserved for T, as in an external validation."""
    if dataset.sites is None or dataset.reserved is None:
        return []
    numbers = np.setdiff1d(dataset.sites, dataset.sites[dataset.reserved != FOR_T])
    return [dataset.site_names[number] for number in numbers]


def _count_ids(dataset: Dataset) -> int:
    return 0 if dataset.patients is None else len(np.unique(dataset.patients))
