"""The rules of earlier releases: for each one, the switches of `semantics.py` that are off.

Each row starts from that of the next release, so a new switch is turned off only in the first row.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from .semantics import CURRENT_SEMANTICS, Semantics

_RELEASE_0_14: Final = replace(
    CURRENT_SEMANTICS,
    number=13,
    reads_cells_as_shown=False,
    reads_exact_decimals=False,
    keeps_long_decimals=False,
    uses_all_images=False,
    hides_rare_numbers=False,
)
_RELEASE_0_13: Final = replace(
    _RELEASE_0_14,
    number=12,
    empties_low_codes=False,
)
_RELEASE_0_12: Final = replace(
    _RELEASE_0_13,
    number=11,
    empties_outlying_codes=False,
)
_RELEASE_0_11: Final = replace(
    _RELEASE_0_12,
    number=10,
    keeps_missing_ranges=False,
    keeps_doubtful_codes=False,
    keeps_second_class=False,
    refuses_joined_markers=False,
)
_RELEASE_0_10: Final = replace(
    _RELEASE_0_11,
    number=9,
    uses_codebooks=False,
    keeps_scores_numeric=False,
    keeps_decimals_per_file=False,
    decodes_statistical_text=False,
    keeps_long_durations=False,
)
_RELEASE_0_9: Final = replace(
    _RELEASE_0_10,
    number=8,
    unifies_typed_cells=False,
    allows_empty_class=False,
    skips_split_folders=False,
)
_RELEASE_0_8: Final = replace(
    _RELEASE_0_9,
    number=7,
    prefers_exact_names=False,
    reads_columns_strictly=False,
    keeps_zeros_in_markers=False,
    matches_date_markers_by_day=False,
    fills_merged_cells=False,
    numbers_patients_by_site=False,
    names_sites_before_merging=False,
    pairs_hospitals_by_name=False,
)
_RELEASE_0_7: Final = replace(
    _RELEASE_0_8,
    number=6,
    checks_merges_of_arrays=False,
    merges_whole_sites=False,
    counts_g_outside_t=False,
)
_RELEASE_0_6: Final = replace(
    _RELEASE_0_7,
    number=5,
    stratifies_by_rarest=False,
)
_RELEASE_0_5: Final = replace(
    _RELEASE_0_6,
    number=4,
    pools_rare_categories=False,
    verifies_custom_modules=False,
)
_RELEASE_0_4: Final = replace(
    _RELEASE_0_5,
    number=3,
    knows_lettered_missing=False,
    refuses_oversized_masks=False,
)
_RELEASE_0_3: Final = replace(
    _RELEASE_0_4,
    number=2,
    pairs_masks_anywhere=False,
    follows_dataset_json=False,
    reads_masks_as_shown=False,
    compares_mask_affines=False,
    limits_padding=False,
    compares_images=False,
)
FIRST_SEMANTICS: Final = replace(
    _RELEASE_0_3,
    number=1,
    reads_codes_as_text=False,
)
"""The data-reading rules of releases up to 0.2.0, whose runs record no `data.semantics`."""

SEMANTICS: Final[Mapping[int, Semantics]] = {
    semantics.number: semantics
    for semantics in (
        FIRST_SEMANTICS,
        _RELEASE_0_3,
        _RELEASE_0_4,
        _RELEASE_0_5,
        _RELEASE_0_6,
        _RELEASE_0_7,
        _RELEASE_0_8,
        _RELEASE_0_9,
        _RELEASE_0_10,
        _RELEASE_0_11,
        _RELEASE_0_12,
        _RELEASE_0_13,
        _RELEASE_0_14,
        CURRENT_SEMANTICS,
    )
}
"""The rules of all releases and of new runs, by number."""
SEMANTICS_OF_RELEASES: Final = {
    **{f"0.{minor}.0": minor - 1 for minor in range(2, 16)},
    "0.14.1": 13,
    "0.15.1": 14,
    "0.15.2": 14,
    "0.16.0": 14,
    "0.17.0": 14,
}
"""The default of `data.semantics` in each release."""
