"""A hospital's storage: record segments, content-addressed files, and its signing state."""

__all__ = [
    "blobs",
    "budget",
    "durability",
    "frames",
    "guards",
    "opened_sums",
    "own_updates",
    "recent_blobs",
    "record_list",
    "salt_secrets",
    "segments",
    "stores",
]
