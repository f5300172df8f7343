"""A hospital's privacy budget: each update is booked on disk before it is signed or sent.

    records    {slot, update, patients}

The ledger cannot serve as this book, because it misses updates of rounds that were lost. The book
counts updates by patient and by block of data; `fl.privacy.accountant` turns a count into an
epsilon. Source: docs/spec/ledger-format.md.
"""

from collections import Counter
from collections.abc import Mapping, Set
from dataclasses import dataclass
from pathlib import Path
from typing import Annotated, Any

from tclearn.crypto.digest import Digest

from ..format.codec import codec
from .journal import CONTENT_SIZE_MAX
from .sign_state import Guard
from .stores import MemoryJournal

_FORMAT = "tclearn/budget/v1"

Patients = Mapping[int, Set[int]]
"""By block of data, the numbers of its patients. A patient has one number in all blocks."""

_Bitmaps = tuple[tuple[int, Annotated[bytes, range(CONTENT_SIZE_MAX + 1)]], ...]


@dataclass(frozen=True, slots=True)
class _Booking:
    """The record of one update, which counts against the budget because it may have been sent."""

    slot: int
    update: Digest
    patients: _Bitmaps | None = None
    """By data block, a bitmap of the patients that the update was trained on; None if they are
    those of the previous booking."""


_BOOKING = codec(_Booking)


class BudgetBook(Guard):
    """A hospital's journal of the updates that count against its privacy budget.

    Like `SignState`, it is closed by any error while writing.
    """

    def __init__(self, path: Path | MemoryJournal, *, durable: bool = True) -> None:
        """Open the file and read it; see `SignState`.

        Raises:
            StoreError: Another guard holds it, it is damaged, or it cannot be written.
        """
        self._bookings: dict[tuple[int, Digest], _Booking] = {}
        self._last: _Bitmaps = ()
        """The patients of the newest booking."""
        self._uses: Counter[_Bitmaps] = Counter()
        """For each set of patients, the number of updates that were trained on it."""
        super().__init__(path, _FORMAT, durable=durable)
        with self._journal.changing():
            self._journal.replay(self._restore)
            self._journal.rewrite(map(_BOOKING.write, self._bookings.values()))

    @property
    def update_count(self) -> int:
        """The number of updates that were booked."""
        return len(self._bookings)

    def spent(self) -> Counter[int]:
        """By patient, the number of updates that were trained on any of the patient's rows."""
        counts: Counter[int] = Counter()
        for bitmaps, count in self._uses.items():
            patients = {patient for _, bitmap in bitmaps for patient in _decode_bitmap(bitmap)}
            counts.update(dict.fromkeys(patients, count))
        return counts

    def book(self, slot: int, update: Digest, patients: Patients, updates_max: int) -> bool:
        """Book an update, unless a patient would exceed the budget; return whether it is booked.

        The same update again, as after a crash, costs nothing.

        Raises:
            StoreError: The booking could not be written to disk; the update must not be sent then.
        """
        self._journal.check_open()
        if (slot, update) in self._bookings:
            return True
        spent = self.spent()
        if any(spent[patient] >= updates_max for block in patients.values() for patient in block):
            return False
        bitmaps = tuple((block, _encode_bitmap(patients[block])) for block in sorted(patients))
        record = _BOOKING.write(_Booking(slot, update, None if bitmaps == self._last else bitmaps))
        with self._journal.changing():
            self._restore(record)
            self._journal.append(record)
        return True

    def _restore(self, value: Any) -> None:
        """Count a booking in memory, whether it is new or read from the file."""
        booking = _BOOKING.read(value)
        self._bookings[booking.slot, booking.update] = booking
        if booking.patients is not None:
            self._last = booking.patients
        self._uses[self._last] += 1


def _encode_bitmap(numbers: Set[int]) -> bytes:
    bits = bytearray(max(numbers, default=-1) // 8 + 1)
    for number in numbers:
        bits[number // 8] |= 1 << (number % 8)
    return bytes(bits)


def _decode_bitmap(bitmap: bytes) -> list[int]:
    return [
        8 * index + bit for index, byte in enumerate(bitmap) for bit in range(8) if byte >> bit & 1
    ]
