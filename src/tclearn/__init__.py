"""The Python API of tclearn, for notebooks and scripts, and the entry point of the command.

    import tclearn

    run = tclearn.run("quickstart", "runs/first")
    run.rounds
    tclearn.audit("runs/first").judgement

The command `tclearn` (or ``python -m tclearn``) does the same and more. Importing this module loads
nothing heavy. The functions are defined in `tclearn.api.functions`.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any, Final, Never

from . import startup
from .api.functions import (
    audit,
    check,
    compare,
    load_run,
    load_study,
    pack,
    quorums,
    replay,
    report,
    run,
    share,
    study,
    threshold,
)
from .errors import Error
from .version import __version__

if TYPE_CHECKING:
    from tclearn.config.errors import ScenarioError
    from tclearn.fl.errors import DataError
    from tclearn.ledger.errors import StoreError
    from tclearn.osutil.engines.engine import EngineError
    from tclearn.simulation.runs.errors import ReportError
    from tclearn.studies.errors import StudyError

__all__ = [
    "DataError",
    "EngineError",
    "Error",
    "ReportError",
    "ScenarioError",
    "StoreError",
    "StudyError",
    "__version__",
    "audit",
    "check",
    "compare",
    "load_run",
    "load_study",
    "pack",
    "quorums",
    "replay",
    "report",
    "run",
    "share",
    "study",
    "threshold",
]

_ERRORS: Final = {
    "DataError": "tclearn.fl.errors",
    "EngineError": "tclearn.osutil.engines.engine",
    "ReportError": "tclearn.simulation.runs.errors",
    "ScenarioError": "tclearn.config.errors",
    "StoreError": "tclearn.ledger.errors",
    "StudyError": "tclearn.studies.errors",
}
"""The modules of the errors that callers may catch; each error is an `Error`."""

startup.prepare_process()


def __getattr__(name: str) -> Any:
    """Import an error class on first use."""
    if name not in _ERRORS:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(_ERRORS[name]), name)


def main() -> Never:
    """Run the command line and exit."""
    from tclearn.cli import main as run_command

    run_command()
