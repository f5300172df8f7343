"""The suffixes of data files."""

from pathlib import Path
from typing import Final

TEXT_SUFFIXES: Final = (".csv", ".tsv", ".tab", ".txt")
"""Of delimited text files."""

WORKBOOK_SUFFIXES: Final = (".xlsx", ".xlsm")

TABLE_SUFFIXES: Final = (*TEXT_SUFFIXES, *WORKBOOK_SUFFIXES, ".parquet")
"""Of tables whose columns have names."""

HEART_SUFFIX: Final = ".data"
"""Of the files of the UCI heart disease data, whose columns are known."""

ARRAYS_SUFFIX: Final = ".npz"
"""Of arrays, which have no columns."""

DATA_SUFFIXES: Final = (*TABLE_SUFFIXES, ARRAYS_SUFFIX, HEART_SUFFIX)

FOLDER_SUFFIX: Final = "/"
"""Of a folder of images, once a scenario is loaded; a user may leave it out."""

SOURCE_SUFFIXES: Final = (*DATA_SUFFIXES, FOLDER_SUFFIX)

VOLUME_SUFFIXES: Final = (".nii", ".nii.gz")

IMAGE_SUFFIXES: Final = (".png", ".jpg", ".jpeg", *VOLUME_SUFFIXES)

UNREAD_SUFFIXES: Final = (
    *(".xls", ".xlsb", ".ods", ".numbers", ".sav", ".dta", ".sas7bdat", ".rds", ".feather"),
    *(".pkl", ".npy", ".h5", ".gz", ".zip"),
)
"""Of data files that must be converted first."""


def suffix_of(path: Path) -> str:
    """Return how a file's name ends; `.CSV` is `.csv`."""
    return path.suffix.lower()


def is_volume(path: Path) -> bool:
    """Whether an image file is NIfTI."""
    return path.name.lower().endswith(VOLUME_SUFFIXES)


def image_stem(path: Path) -> str:
    """Return the name of an image file without its suffix, which may have two parts."""
    return Path(path.stem).stem if suffix_of(path) == ".gz" else path.stem
