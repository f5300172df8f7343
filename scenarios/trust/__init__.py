"""Trust graphs: read from files and scenarios, merged, described and drawn."""

__all__ = [
    "chances",
    "core_scenario",
    "errors",
    "files",
    "graph",
    "inputs",
    "picture",
    "report",
    "scenario",
    "suggest",
    "words",
]
