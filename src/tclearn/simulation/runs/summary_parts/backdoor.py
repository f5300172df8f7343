"""The summary part on a backdoor: its success on the test set T, compared with a control.

The control is the `pooled` baseline, which never saw the trigger. All rates are in millionths.
"""

from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

from tclearn.formatting.humanize import percent

from .part import Lines, StoppedRun

if TYPE_CHECKING:
    from tclearn.fl.attacks.attack import Target

    from ...coalition.evaluation import HeldOutScores
    from ...coalition.held_out import HeldOutModel

_UNTESTED_PPM: Final = 900_000
"""If a trigger works this often on the control, its success rate says nothing about the attack."""


def measure_success(run: StoppedRun) -> int | None:
    """Return the success rate of the best trigger; None without a backdoor."""
    on_test = run.outcome.on_test
    return None if on_test is None else on_test.triggered


def measure_control(run: StoppedRun) -> int | None:
    """Return the best trigger's success on the unattacked `pooled` baseline, if both exist."""
    on_test = run.outcome.on_test
    if on_test is None or not on_test.triggers:
        return None
    control = _find_control(on_test)
    return None if control is None else control.triggers[_find_best(on_test.triggers)]


def measure_at_cut_off(run: StoppedRun) -> tuple[int, int | None] | None:
    """Return the trigger's success on the final and the pooled model, each at its own threshold."""
    on_test = run.outcome.on_test
    if on_test is None or not on_test.triggers_at_cut_off:
        return None
    best = _find_best(on_test.triggers_at_cut_off)
    control = _find_control(on_test)
    control_ppm = None if control is None else control.triggers_at_cut_off.get(best)
    return on_test.triggers_at_cut_off[best], control_ppm


def backdoor_rows(
    success_ppm: int | None, control_ppm: int | None, at_cut_off: tuple[int, int | None] | None
) -> Lines:
    """Yield the line with the success rate of a backdoor, if the run has one."""
    if success_ppm is not None:
        control = describe_control(control_ppm, at_cut_off)
        yield "backdoor", f"attack success rate {percent(success_ppm)} on T, {control}"


def describe_control(control_ppm: int | None, at_cut_off: tuple[int, int | None] | None) -> str:
    """Say how often a trigger works on an unattacked model, and give both rates at the cut-off."""
    text = "without a control"
    if control_ppm is not None:
        text = f"against {percent(control_ppm)} for the unattacked pooled baseline"
        if control_ppm >= _UNTESTED_PPM:
            text += ", so this rate is uninformative"
    if at_cut_off is not None:
        rates = (percent(rate) for rate in at_cut_off if rate is not None)
        text += f"; at the cut-off, {' against '.join(rates)}"
    return text


def _find_control(on_test: "HeldOutScores") -> "HeldOutModel | None":
    models = (on_test.baselines or {}).get("pooled")
    return models[0] if models else None


def _find_best(rates: "Mapping[Target, int]") -> "Target":
    return max(rates, key=rates.__getitem__)
