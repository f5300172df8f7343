"""Exports, signs, watermarks and traces the models of a run."""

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
