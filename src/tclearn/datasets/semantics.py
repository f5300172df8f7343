"""How earlier releases read and prepared data, which is needed to use the models that they stored.

Runs up to 0.8.0 stored no preprocessing, so it is fitted again from their data. Runs of any release
need their split again for the cut-off of an earlier model, a watermark or a screening. Models of
0.9.0 to 0.13.0 read new rows as their runs did.

Every switch is on in new runs, and its docstring says what they do, and then what old runs did.
Nothing else of an earlier release is repeated: training, votes and simulation have one form.
"""

from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True, slots=True, kw_only=True)
class Semantics:
    """The ways of reading data in which releases differ; the defaults are those of new runs."""

    number: int
    """The value of `data.semantics` in a scenario, and of `semantics` in a genesis."""

    # Tables
    knows_lettered_missing: bool = True
    """Stata's `.a` and SAS's `.U` are missing values. Old runs read them as category names."""
    reads_codes_as_text: bool = True
    """Ids and codes such as 1.1 and 1.10 differ. Old runs read them as the same number."""
    pools_rare_categories: bool = True
    """Free text and the categories of very few patients share one unnamed feature. Old runs gave
    each its own."""
    hides_rare_numbers: bool = True
    """No statistic is fitted on the numbers of very few patients. Old runs scaled every column."""
    stratifies_by_rarest: bool = True
    """A split ranks alphabetical classes by size, and draws a patient with several classes by the
    rarest. Old runs kept the order of the classes, and drew by the last."""
    counts_g_outside_t: bool = True
    """The check of a split counts G among the patients who are not reserved for T. Old runs counted
    it among all patients."""
    checks_merges_of_arrays: bool = True
    """`data.merge` finds the sites of an `.npz` file as it does those of a table. Old runs ignored
    a name that the file does not have."""
    merges_whole_sites: bool = True
    """A table's sites `4` and `4.0` stay one under `data.merge`. Old runs merged only the rows with
    the spelling that the scenario names."""
    prefers_exact_names: bool = True
    """A declared name such as 1.1 means only itself if the data also have 1.10. In old runs it
    meant every spelling of its number."""
    reads_columns_strictly: bool = True
    """No single cell changes how a column is read; models store this as `ColumnRule.is_strict`. In
    old runs, one cell could set or overrule the separators, and a date or a limit such as `>999`
    could pass for the marker with its number."""
    keeps_zeros_in_markers: bool = True
    """The missing-value marker `99` does not match the code `099`. In old runs it did."""
    matches_date_markers_by_day: bool = True
    """A marker that is a date matches that day in an outcome column. Old runs did not compare
    days."""
    fills_merged_cells: bool = True
    """A workbook's merged cell holds for all its rows. Old runs filled only the first."""
    numbers_patients_by_site: bool = True
    """Patient ids that restart at each site stay apart if `data.merge` joins their sites. Old runs
    took them for one patient."""
    names_sites_before_merging: bool = True
    """The site `1.0` is always called `1`. Old runs called it so only without `data.merge`."""
    pairs_hospitals_by_name: bool = True
    """A hospital that is named after a site gets that site. In old runs, it did only if all
    hospitals were named so."""
    unifies_typed_cells: bool = True
    """Typed cells, such as booleans, are spelt alike in the files of all sites. Old runs kept each
    file's spelling."""
    allows_empty_class: bool = True
    """An empty label is a class if `positive` or `negative` lists it. In old runs it was
    missing."""
    uses_codebooks: bool = True
    """The value labels of all files form one codebook for each column, which the model stores. Old
    runs looked only at the labels in use, and stored none."""
    keeps_scores_numeric: bool = True
    """A target with several labelled grades keeps its numbers. Old runs could replace them by their
    labels."""
    keeps_decimals_per_file: bool = True
    """A file keeps the decimal separator that it shows, if `data.decimal` is meant for another
    site's file. Old runs applied `data.decimal` to all."""
    decodes_statistical_text: bool = True
    """tclearn decodes the text of SPSS, Stata and SAS files itself where the reader would get it
    wrong. Old runs left all decoding to the reader."""
    keeps_long_durations: bool = True
    """A duration in a statistical file may exceed a day. In old runs it wrapped at 24 hours."""
    keeps_missing_ranges: bool = True
    """A model stores the ranges that its training files declare as missing. Old models have
    none."""
    keeps_doubtful_codes: bool = True
    """A code with a label such as "Not performed" keeps its value. Old runs read it as missing."""
    keeps_second_class: bool = True
    """A code such as 0 = "Not done" is a class if the outcome has only one other. Old runs read it
    as missing."""
    refuses_joined_markers: bool = True
    """Several missing-value markers in one text are refused. Old runs took the text for one marker,
    which matched nothing."""
    empties_outlying_codes: bool = True
    """A code such as 999 = "Not tested" is missing if it lies far outside its column's values. Old
    runs read it as a measurement."""
    empties_low_codes: bool = True
    """A positive code below its column's values, such as 9 = "Not tested" for sodium, is missing.

    Models store this as `ColumnRule.empties_low_codes`. Old runs read it as a measurement.
    """
    reads_cells_as_shown: bool = True
    """Workbooks and old Stata files are read as their programs show them; models store this in
    their `file_options`. Old runs kept escapes such as `_x000D_`, took a formula without a result
    for a missing value, a long duration in `.xls` for a date, and old Stata text for cp1252."""
    reads_exact_decimals: bool = True
    """A Parquet decimal is the nearest float; models store this in their `file_options`. Up to
    0.16.0, 999 could become 999.0000000000001, which the models of those runs still expect."""
    keeps_long_decimals: bool = True
    """Whole decimals that a float would round keep every digit; models store this in their
    `file_options`. Up to 0.17.0, long codes could merge, which the models of those runs expect."""

    # Images
    pairs_masks_anywhere: bool = True
    """Masks are found in every known folder layout. Old runs looked only in a neighbouring
    folder."""
    skips_split_folders: bool = True
    """Folders such as `train` and `test` are not classes. In old runs they were."""
    follows_dataset_json: bool = True
    """`dataset.json` declares channels, regions and the background. Old runs took only the names of
    the labels from it."""
    reads_masks_as_shown: bool = True
    """A mask's palette and transparency count. Old runs took each stored value for a label."""
    compares_mask_affines: bool = True
    """A mask must have the affine of its image. Old runs compared only the size."""
    limits_padding: bool = True
    """Volumes are refused if their common size would be mostly padding. Old runs padded them."""
    refuses_oversized_masks: bool = True
    """A huge mask among small ones is refused before it is decoded. Old runs decoded it."""
    compares_images: bool = True
    """Images are compared with each other to find copies and doubtful labels. Old runs did not
    compare them."""
    uses_all_images: bool = True
    """TIFF and BMP files are read, and other image formats and masks without an image are refused.
    Old runs skipped them all."""

    # Models
    verifies_custom_modules: bool = True
    """A custom module is constructed once, and tested against plain PyTorch on real rows. Old runs
    tried it only on zeros."""


CURRENT_SEMANTICS: Final = Semantics(number=14)
"""The rules of new runs."""

# The first numbers of `data.semantics` with which stored files have some property.
FIRST_WITH_SIBLING_DIGESTS: Final = 3
FIRST_WITH_COX_CHECK: Final = 3
FIRST_WITH_STEP_LIMIT: Final = 5
FIRST_WITH_AUTO_TIMEOUTS: Final = 6
FIRST_WITH_MERGING_AXES: Final = 14

LAST_WITH_PAST_RULES: Final = "0.14.1"
"""The last release that could still compute by the rules of all earlier releases."""
