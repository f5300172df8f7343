"""Level L5 for the step limit: reruns the calibration on the shared validation set G.

The *step limit* bounds how far one round may move the model. It is calibrated before the run by a
short training on G (the *trial*), and recorded in the genesis block.
"""

import math
from functools import partial
from typing import Final

from tclearn.config.schema.units import PPM
from tclearn.ledger.audit.finding import Finding
from tclearn.ledger.codes import Code
from tclearn.ledger.format.step_limit import StepLimit
from tclearn.simulation.coalition.learning.setup.step_trial import find_step_limit
from tclearn.simulation.engine.directory import SCENARIO_FILE
from tclearn.simulation.runs.reading.inputs import RunInputs

from .differences import ROUNDING, innocent_causes
from .report import Progress, ReplayReportBuilder

_LAST_DIGIT: Final = 0.1
"""The limit has two significant digits, so rounding can change it by up to this fraction."""


def repeat_step_trial(inputs: RunInputs, tally: ReplayReportBuilder, progress: Progress) -> None:
    """Recalibrate the step limit, and report it if the genesis records a different one."""
    coalition = inputs.coalition
    watch = partial(progress, "recalibrating the step limit on G")
    ours = find_step_limit(inputs.scenario, coalition.plan, coalition.first_cohort, watch)
    recorded = coalition.plan.step_limit
    if ours == recorded:
        return
    causes = innocent_causes(inputs)
    needed_ppm = math.inf
    if _differ_in_last_digit(ours, recorded):
        needed_ppm = 0
        if tally.tolerates(needed_ppm):
            tally.note_tolerated()
            return
        causes.append(ROUNDING)
    expected = f"{_describe(ours)}, as calibration on G gives"
    actual = f"{_describe(recorded)} in the genesis"
    if causes:
        tally.not_reproduced(f"{actual}, instead of {expected}", causes, needed_ppm)
    else:
        tally.add(
            Finding(Code.STEP_LIMIT_DIFFERS, "L5", None, 0, SCENARIO_FILE, None, expected, actual)
        )


def _differ_in_last_digit(ours: StepLimit | None, recorded: StepLimit | None) -> bool:
    if ours is None or recorded is None:
        return False
    pairs = zip(ours.in_round(1), recorded.in_round(1), strict=True)
    return all(abs(own - stated) <= _LAST_DIGIT * own for own, stated in pairs)


def _describe(limit: StepLimit | None) -> str:
    if limit is None:
        return "no step limit"
    statistics = f" ({limit.statistics / PPM:g} for statistics)" if limit.statistics > 1 else ""
    return f"a step limit of {limit.weights / PPM:g}{statistics}"
