"""Models that leave a run: handed out, signed, marked, and traced when they turn up elsewhere."""

__all__ = [
    "data_files",
    "data_tracing",
    "errors",
    "handout",
    "keys",
    "models",
    "register",
    "serving",
]
