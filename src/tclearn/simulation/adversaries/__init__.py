"""Byzantine behaviour as data, applied between an unmodified node and its peers.

`timeline` says what the faults do at a moment, `interposer` carries out those of one hospital, and
`fault_log` notes which have acted. Read them in this order.

A *liar* is a Byzantine hospital. A *twin* is a second instance of one, which uses the same key. A
*split* is an attempt to fork the ledger with twins and a partition (`expansion`).
"""

from .expansion import SplitPlan, expand_faults, plan_split
from .fault_log import FaultLog
from .fault_model import lying_hospitals, stopping_hospitals
from .interposer import Interposer, build_interposer
from .timeline import FaultTimeline

__all__ = [
    "FaultLog",
    "FaultTimeline",
    "Interposer",
    "SplitPlan",
    "build_interposer",
    "expand_faults",
    "lying_hospitals",
    "plan_split",
    "stopping_hospitals",
]
