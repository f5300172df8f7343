"""The output folder of `tclearn threshold`, and the record that ``--resume`` checks."""

import shutil
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any, Final

from pydantic import TypeAdapter, ValidationError

from tclearn.config.errors import sanitise_input
from tclearn.config.scenario import Scenario
from tclearn.config.user_code.plugin_dependencies import describe_dependencies
from tclearn.ledger.errors import StoreError
from tclearn.loading.pinned_files import checkpoints_unchanged
from tclearn.loading.scenario import read_plugin_sources
from tclearn.osutil.directories import Fit, ResultDirectory, advise_other_directory
from tclearn.simulation.runs.reading.anchoring import ANCHOR_SUFFIX
from tclearn.simulation.runs.stored.same_work import digest_weights, digest_work

from ..errors import StudyError
from ..execution.cell import software_versions
from ..storage.identity import differences
from ..storage.store import THRESHOLD_FILE, read_json
from .result import FaultTolerance

RECORD_FILE: Final = "measurement.json"
"""The scenario's digest, the options and the versions on which a measurement depends."""
FORK_FOLDER: Final = "fork"


def describe_measurement(
    scenario: Scenario, margin: str, seeds: int | None, attackers: int | None, *, quick: bool
) -> dict[str, Any]:
    """Return the content of `RECORD_FILE`. Files count by their contents, not by their paths."""
    with checkpoints_unchanged():
        identity = digest_work(scenario, digest_weights(scenario))
        dependencies = describe_dependencies(read_plugin_sources(scenario))
    return {
        "environment": software_versions("learning"),
        "margin": float(margin.removesuffix("%")),
        "seeds": seeds,
        "attackers": attackers,
        "quick": quick,
        "scenario": identity.hex(),
        "imports": dependencies,
    }


class ThresholdDirectory(ResultDirectory):
    """The output folder of `tclearn threshold`, which may hold a measurement to resume."""

    kind = "threshold"
    refusal = StudyError
    first_file = RECORD_FILE

    def occupied(self, entry: str) -> Exception:
        """Return the error for a directory that is not empty."""
        if (self.path / THRESHOLD_FILE).exists() and not self.has_begun():
            return StudyError(
                f"{self.path} contains a threshold of an earlier release, which cannot be "
                f"continued; {advise_other_directory()}"
            )
        return super().occupied(entry)

    def has_begun(self) -> bool:
        """Whether the folder holds a measurement that can be recognised."""
        return "scenario" in (read_json(self.path / RECORD_FILE) or ())

    def compare(self, record: Mapping[str, Any]) -> Fit | str:
        """Return `Fit.EQUAL` if the folder holds this measurement, or else what differs."""
        for key, before, now in differences(read_json(self.path / RECORD_FILE) or {}, record):
            name = sanitise_input(key.removeprefix("environment."))
            what = f"{name} {sanitise_input(str(before))}, and this is {now}"
            if key == "scenario":
                what = "another scenario, seed or input file"
            elif key.startswith("imports."):
                what = f"another version of the module {name.removeprefix('imports.')}"
            elif key in ("seeds", "attackers", "quick"):
                what = f"another choice of --{key}"
            return f"a threshold that was measured with {what}"
        return Fit.EQUAL

    def read_finished(self, scenario: Scenario) -> FaultTolerance | None:
        """Return the stored result; None if the measurement has not finished.

        Raises:
            StoreError: The result is damaged.
        """
        file = self.path / THRESHOLD_FILE
        stored = read_json(file)
        if stored is None or stored.get("extent") == "stopped":
            return None
        try:
            fields = {**stored, "scenario": scenario, "path": self.path}
            result = TypeAdapter(FaultTolerance).validate_python(fields)
        except ValidationError:
            raise StoreError(f"{file} is damaged; remove it, and --resume writes it anew") from None
        # Texts list the rows in the order of their measurement. The folder may have moved.
        rows = dict(sorted(result.thresholds.items(), key=lambda row: row[0] == "model"))
        fork_run = result.fork_run and replace(result.fork_run, path=self.path / FORK_FOLDER)
        return replace(result, thresholds=rows, fork_run=fork_run)

    def clear_fork(self) -> Path:
        """Delete any fork run that an interrupted measurement left; return the folder's path."""
        path = self.path / FORK_FOLDER
        with self.writing():
            if path.exists():
                shutil.rmtree(path)
            path.with_name(FORK_FOLDER + ANCHOR_SUFFIX).unlink(missing_ok=True)
        return path
