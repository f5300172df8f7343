"""Exports, signs, watermarks and traces the models of a run."""

__all__ = [
    "cards",
    "data_files",
    "data_tracing",
    "errors",
    "keys",
    "models",
    "register",
    "serving",
]
