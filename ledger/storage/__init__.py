"""A hospital's storage: record segments, content-addressed files, and its signing state."""

__all__ = [
    "blobs",
    "budget",
    "decryption_log",
    "durability",
    "frames",
    "own_updates",
    "recent_blobs",
    "record_list",
    "salt_secrets",
    "segments",
    "sign_state",
    "stores",
]
