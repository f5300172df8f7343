"""Who sees what in a run: its traffic as bytes, opened with the keys that each observer holds."""

__all__ = ["matrix", "members", "years"]
