"""The suffixes of data files."""

from pathlib import Path
from typing import Final

TEXT_SUFFIXES: Final = (".csv", ".tsv", ".tab", ".txt")
"""The suffixes of delimited text files."""

WORKBOOK_SUFFIXES: Final = (".xlsx", ".xlsm", ".xls")

STATISTICAL_FORMATS: Final = {
    ".dta": ("Stata", "read_dta"),
    ".sas7bdat": ("SAS", "read_sas7bdat"),
    ".xpt": ("SAS", "read_xport"),
    ".sav": ("SPSS", "read_sav"),
    ".zsav": ("SPSS", "read_sav"),
}
"""By suffix, the program that writes such files, and the function of pyreadstat that reads them."""

TABLE_SUFFIXES: Final = (*TEXT_SUFFIXES, *WORKBOOK_SUFFIXES, ".parquet", *STATISTICAL_FORMATS)
"""The suffixes of tables with named columns."""

HEART_SUFFIX: Final = ".data"
"""The suffix of the UCI heart disease files, whose columns are known."""

ARRAYS_SUFFIX: Final = ".npz"
"""The suffix of array files, which have no columns."""

DATA_SUFFIXES: Final = (*TABLE_SUFFIXES, ARRAYS_SUFFIX, HEART_SUFFIX)

FOLDER_SUFFIX: Final = "/"
"""The suffix of an image folder in a loaded scenario; a user may omit it."""

SOURCE_SUFFIXES: Final = (*DATA_SUFFIXES, FOLDER_SUFFIX)

VOLUME_SUFFIXES: Final = (".nii", ".nii.gz")

LATER_PICTURE_SUFFIXES: Final = (".jfif", ".tif", ".tiff", ".bmp")
"""The pictures that runs without `Semantics.uses_all_images` skipped."""

IMAGE_SUFFIXES: Final = (".png", ".jpg", ".jpeg", *LATER_PICTURE_SUFFIXES, *VOLUME_SUFFIXES)

UNREAD_SUFFIXES: Final = (
    *(".xlsb", ".ods", ".numbers", ".por", ".sas7bcat", ".rds", ".rda", ".rdata", ".feather"),
    *(".pkl", ".npy", ".h5", ".gz", ".zip"),
)
"""The suffixes of data files that must be converted first."""


def suffix_of(path: Path) -> str:
    """Return a file's suffix in lower case."""
    return path.suffix.lower()


def is_volume(path: Path) -> bool:
    """Whether an image file is NIfTI."""
    return path.name.lower().endswith(VOLUME_SUFFIXES)


def image_stem(path: Path) -> str:
    """Return the name of an image file without its suffix, which may have two parts."""
    return Path(path.stem).stem if suffix_of(path) == ".gz" else path.stem
