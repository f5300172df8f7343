"""The digest that identifies a source of data: a file, a folder, or a table with its images."""

from collections.abc import Iterable
from functools import partial
from pathlib import Path
from typing import Final

from tclearn.config.inputs.input_files import hash_file
from tclearn.config.inputs.pinning import Input, InputKey, file_input
from tclearn.config.schema.data_section import DataSection
from tclearn.crypto.digest import Digest, digest, sha256
from tclearn.datasets.semantics import CURRENT_SEMANTICS, Semantics

_SPLIT_FIELDS: Final = frozenset(
    {"partition", "alpha", "wards", "prepare", "random_salts"}
    | {f"{name}_fraction_ppm" for name in ("global", "test", "root", "local", "expert")}
)
"""The keys that do not affect reading."""


def describe_reading(data: DataSection) -> str:
    """Return a cache key that is equal for `data` sections which read the same data alike."""
    unread = dict.fromkeys([*_SPLIT_FIELDS, "sha256"], True)
    return data.model_dump_json(exclude={**unread, "arrivals": {"used"}})


def source_digest(data: DataSection, path: Path) -> Digest:
    """Return the digest of one of `data.files`, wherever it lies now: of a file, its SHA-256.

    A table of images is identified together with the files that it names. A command gets the
    digest that it saw first.

    Raises:
        DataError: A folder has no known layout, or a table names a missing image.
        ScenarioError: A file cannot be read, or is too large.
    """
    return source_input(data, path).pin()


def salt_digest(plain: Digest, salt: str | None) -> Digest:
    """Salt a digest of patients' data, if there is a `salt`, so that it confirms no guess."""
    return plain if salt is None else digest("tclearn/salted/v1", [salt, plain])


def source_input(data: DataSection, path: Path) -> Input:
    """Return the `Input` that hashes and guards one of `data.files`, with any images it names."""
    if data.folders:
        return folder_input(path, data.behaviour)
    if data.image is None:
        return file_input(path)
    list_files = partial(_list_table, data, path)
    return Input(
        InputKey(str(path), describe_reading(data)),
        list_files,
        lambda: digest("tclearn/image-table/v1", _hash_files(list_files())),
    )


def folder_input(folder: Path, semantics: Semantics = CURRENT_SEMANTICS) -> Input:
    """Return the `Input` of an image folder; it hashes names and contents of the files read."""
    from tclearn.datasets.images.folders import list_folder, relative_name  # loads numpy

    def list_paths() -> list[Path]:
        files = list_folder(folder, semantics).files
        # Only its folder shows that a file was added and removed again.
        return [*files, *dict.fromkeys(file.parent for file in files)]

    def compute_digest() -> Digest:
        files = list_folder(folder, semantics).files
        names = "\0".join(relative_name(folder, file) for file in files)
        return digest("tclearn/image-folder/v1", [sha256(names.encode()), _hash_files(files)])

    return Input(InputKey(str(folder), f"semantics {semantics.number}"), list_paths, compute_digest)


def _list_table(data: DataSection, path: Path) -> list[Path]:
    """The file of a table, and the images and masks that it names."""
    from tclearn.datasets.images.sources import read_paths  # loads numpy
    from tclearn.datasets.sources import read_table

    from .table_spec import build_table_spec

    spec = build_table_spec(data)
    table, columns = read_table(path, spec), filter(None, (data.image, data.mask))
    return [path, *(file for column in columns for file in read_paths(table, column, spec))]


def _hash_files(files: Iterable[Path]) -> Digest:
    return sha256(b"".join(map(hash_file, files)))
