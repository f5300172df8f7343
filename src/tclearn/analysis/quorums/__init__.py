"""Trust graphs: read from files and scenarios, merged, described and drawn."""

__all__ = [
    "core_scenario",
    "errors",
    "files",
    "graph",
    "inputs",
    "probabilities",
    "report",
    "scenario",
    "suggest",
    "words",
]
