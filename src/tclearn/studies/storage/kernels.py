"""Checks that all workers compute alike, and records their numerical kernels in ``study.json``.

*Kernels* are the processor-dependent routines that determine floating-point rounding. Every worker
needs the software versions of the coordinator. A *portable* replication does not depend on the
kernels, and may come from any processor. All others must use the same kernels as the first of them,
also after the study is resumed or corrected. The coordinator trains nothing, so its own kernels
never count.
"""

from collections.abc import Mapping
from typing import Any, Final

from tclearn.osutil.engines.engine import EngineError, mark_unsuitable
from tclearn.osutil.engines.versions import check_versions

from ..execution.cell import BatchResult
from .identity import differences
from .store import SUMMARY_FILE, StudyDirectory, as_json

_KEY: Final = "kernels"


class KernelsDifferError(EngineError):
    """A worker rounds differently from those whose replications are saved."""


class KernelRecord:
    """Records the numerical kernels of a study's workers, and refuses incompatible workers."""

    def __init__(self, software: dict[str, str], directory: StudyDirectory | None) -> None:
        """Read the record of a directory; a study that has none yet starts empty."""
        self._software = software
        self.used: list[dict[str, str]] = []
        """The distinct kernel versions of the workers that have contributed results."""
        self.required: dict[str, str] = {}
        """The kernels that all processor-dependent replications must use; empty at first."""
        summary = None if directory is None else directory.summary()
        match (summary or {}).get(_KEY):
            case {"used": list(used), "required": dict(required)}:
                self.used = [kernels for kernels in used if isinstance(kernels, dict)]
                self.required = required
            case _:
                pass

    def check(self, result: BatchResult) -> None:
        """Check that a batch was computed with software and kernels compatible with earlier ones.

        Raises:
            EngineError: Its worker has other software, or other kernels where they matter.
        """
        try:
            check_versions("a worker", result.versions, self._software)
            self._check_kernels(result)
        except EngineError as error:
            mark_unsuitable(error, result.host)
            raise

    def _check_kernels(self, result: BatchResult) -> None:
        if result.is_portable or not self.required:
            return
        for name, before, now in differences(self.required, self._kernels_of(result)):
            raise KernelsDifferError(
                f"the worker {result.host} has {name} {now or 'unset'}, and the saved replications "
                f"have {before or 'unset'}; only built-in code with training.precision float64 "
                "runs on mixed processors, so use workers of the first kind"
            )

    def admit(self, result: BatchResult, directory: StudyDirectory | None = None) -> None:
        """Check a result, and record its kernels before it is stored; raises like `check`."""
        self.check(result)
        kernels = self._kernels_of(result)
        is_new = bool(kernels) and kernels not in self.used
        is_binding = not result.is_portable and not self.required
        if is_new:
            self.used.append(kernels)
        if is_binding:
            self.required = kernels
        if directory is not None and (is_new or is_binding):
            self.write(directory, directory.summary() or {})

    def write(self, directory: StudyDirectory, summary: Mapping[str, Any]) -> None:
        """Replace ``study.json`` with a summary, the environment and this record."""
        first_kernels = self.required or next(iter(self.used), {})
        content = {**summary, "environment": self._software | first_kernels}
        if self.used:
            content[_KEY] = {"used": self.used, "required": self.required}
        directory.write(SUMMARY_FILE, as_json(content))

    def _kernels_of(self, result: BatchResult) -> dict[str, str]:
        return {
            name: value for name, value in result.versions.items() if name not in self._software
        }
