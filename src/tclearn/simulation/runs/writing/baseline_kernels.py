"""Records the kernels that have fitted a run's linear baselines, and compares them later.

These fits use OpenBLAS and NumPy, which choose kernels by the processor and cannot be pinned once
they are loaded. Many steps of a fit amplify their rounding. No block depends on a baseline, so the
kernels are recorded with the results, and not in the launch.

A *kernel* is a numerical routine that is written for one type of processor.
"""

from dataclasses import replace
from typing import Final

from tclearn.config.provenance import environment
from tclearn.config.scenario import Scenario
from tclearn.formatting.humanize import printable
from tclearn.osutil.engines.local import LocalEngine

from ...coalition.bootstrap import Coalition
from ...coalition.workers import Workers
from ..summary import Summary

KERNELS_KEY: Final = "baseline kernels"
"""The key under which a summary's `environment` records the kernels."""
_SOLVERS: Final = ("numpy", "scipy")
_UNKNOWN: Final = "those of a cluster"


def with_baseline_kernels(
    summary: Summary, scenario: Scenario, coalition: Coalition, workers: Workers
) -> Summary:
    """Record in a summary which processor-specific routines fitted its linear baselines, if any."""
    kernels = _describe_kernels(scenario, coalition, workers)
    if kernels is None:
        return summary
    return replace(summary, environment={**(summary.environment or {}), KERNELS_KEY: kernels})


def find_other_kernels(
    stated: Summary, scenario: Scenario, coalition: Coalition, workers: Workers
) -> list[str]:
    """The reasons why baselines may differ here from those of a stored run, if there are any."""
    here = _describe_kernels(scenario, coalition, workers)
    stated_environment = stated.environment or {}
    there = stated_environment.get(KERNELS_KEY)
    if here is None or there is None:
        return []
    if here == there != _UNKNOWN:
        solvers = (name for name in _SOLVERS if stated_environment.get(name) != environment()[name])
        return [f"another version of {name}, which fits linear baselines" for name in solvers]
    return [f"the kernels of linear baselines ({printable(there)} there and {here} here)"]


def _describe_kernels(scenario: Scenario, coalition: Coalition, workers: Workers) -> str | None:
    from tclearn.fl.training.arithmetic import describe_linear_arithmetic

    if scenario.training.baselines == "none" or not coalition.plan.model.is_linear:
        return None
    is_local = workers.engine is None or isinstance(workers.engine, LocalEngine)
    return describe_linear_arithmetic() if is_local else _UNKNOWN
