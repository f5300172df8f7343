"""What a hospital keeps on its disk: segments of records, files by their digest, what it signed."""

__all__ = [
    "blobs",
    "budget",
    "durability",
    "frames",
    "guards",
    "opened_sums",
    "record_list",
    "segments",
    "stores",
]
