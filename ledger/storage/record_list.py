"""The private file that lists the records behind a hospital's newest data commitment.

With each update, a hospital publishes only a salted Merkle root over the records that it trained
on. This file lists those records and salts, so that an auditor can recompute the root.

    hospitals/<hospital>/records.json

The folder is private: it has the ids of patients. Each commitment replaces the file, and with it
the salts of the one before. Source: docs/reference/governance.md.
"""

import json
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from tclearn.crypto.digest import DIGEST_SIZE, Digest

from ..errors import StoreError
from ..format.data_blocks import SALT_SIZE
from .durability import read_regular

HOSPITALS_FOLDER: Final = "hospitals"
"""Holds the private folder of each hospital."""
RECORDS_FILE: Final = "records.json"
SIZE_MAX: Final = 2**28

_FORMAT: Final = "tclearn/records/v1"


@dataclass(frozen=True, slots=True, repr=False)
class RecordList:
    """The records behind one update, and the hospital's register of withdrawals at that time."""

    round_number: int
    records: tuple[tuple[Digest, str], ...]
    """The digest and the patient id of each record."""
    salts: bytes
    """`SALT_SIZE` bytes for each record."""
    withdrawn: Mapping[str, int]
    """By patient, the first round without consent."""


def encode_record_list(listed: RecordList) -> bytes:
    """The content of the file."""
    document = {
        "format": _FORMAT,
        "round": listed.round_number,
        "withdrawn": listed.withdrawn,
        "records": [[record.hex(), patient] for record, patient in listed.records],
        "salts": listed.salts.hex(),
    }
    return json.dumps(document).encode()


def read_record_list(file: Path) -> RecordList:
    """Read the file.

    Raises:
        StoreError: The file is unreadable or damaged. The message quotes none of it.
    """
    try:
        document = json.loads(read_regular(file, SIZE_MAX))
        records = tuple(
            # Encoding an id refuses one that is no text, or has a surrogate.
            (Digest(bytes.fromhex(record)), patient.encode().decode())
            for record, patient in document["records"]
        )
        record_list = RecordList(
            document["round"], records, bytes.fromhex(document["salts"]), document["withdrawn"]
        )
        is_valid = (
            document["format"] == _FORMAT
            and all(
                type(number) is int
                for number in (record_list.round_number, *record_list.withdrawn.values())
            )
            # Otherwise bytes could move between salt, digest and id without changing a leaf.
            and all(len(record) == DIGEST_SIZE for record, _ in records)
            and len(record_list.salts) == SALT_SIZE * len(records)
        )
    except OSError as error:
        raise StoreError(f"cannot read {file.name}: {error.strerror}") from None
    except ValueError, KeyError, TypeError, AttributeError, RecursionError:
        is_valid = False
    if not is_valid:
        raise StoreError(f"{file.name} is damaged")
    return record_list
