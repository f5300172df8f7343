"""The types in the signatures of the public functions, each imported on first use.

This lets `typing.get_type_hints` resolve them, although `import tclearn` loads none of them.
"""

from importlib import import_module
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from pandas import DataFrame as DataFrame

    from tclearn.analysis.quorums.report import QuorumAnalysis as QuorumAnalysis
    from tclearn.analysis.replay.comparison import Comparison as Comparison
    from tclearn.analysis.replay.replay_run import Replay as Replay
    from tclearn.config.overrides.python_overrides import Settings as Settings
    from tclearn.ledger.audit import AuditReport as AuditReport
    from tclearn.osutil.engines.engine import Scheduler as Scheduler
    from tclearn.reports.data.dictionary import DataDictionary as DataDictionary
    from tclearn.simulation.runs.reading.packing import PackedRun as PackedRun
    from tclearn.simulation.runs.reading.results import RunResult as RunResult
    from tclearn.simulation.runs.reading.sharing import SharedCopy as SharedCopy
    from tclearn.studies.results import StudyResults as StudyResults
    from tclearn.studies.threshold.result import FaultTolerance as FaultTolerance

_MODULES: Final = {
    "AuditReport": "tclearn.ledger.audit",
    "Comparison": "tclearn.analysis.replay.comparison",
    "DataDictionary": "tclearn.reports.data.dictionary",
    "DataFrame": "pandas",
    "FaultTolerance": "tclearn.studies.threshold.result",
    "PackedRun": "tclearn.simulation.runs.reading.packing",
    "QuorumAnalysis": "tclearn.analysis.quorums.report",
    "Replay": "tclearn.analysis.replay.replay_run",
    "RunResult": "tclearn.simulation.runs.reading.results",
    "Scheduler": "tclearn.osutil.engines.engine",
    "Settings": "tclearn.config.overrides.python_overrides",
    "SharedCopy": "tclearn.simulation.runs.reading.sharing",
    "StudyResults": "tclearn.studies.results",
}


def __getattr__(name: str) -> Any:
    if name not in _MODULES:
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module(_MODULES[name]), name)
