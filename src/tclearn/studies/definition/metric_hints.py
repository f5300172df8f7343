"""Says what to write instead of a metric that a study cannot measure."""

from collections.abc import Iterable
from typing import Final, get_args

from tclearn.config.errors import sanitise_input
from tclearn.config.parsing.hints import explain, find_fitting, offer, suggest_known, suggestion

from ..measures import FAILURES, MEASURES, Fidelity, measures_of
from .source import StudyFile, list_asked

_MEANINGS: Final = {
    **{failure: f"{name.capitalize()} is violated" for failure, name in FAILURES.items()},
    **{
        name: measure.detail if measure.heading.isalpha() and measure.detail else measure.heading
        for name, measure in MEASURES.items()
    },
}

_WITHOUT_TRAINING: Final = {
    "accepted": "accepted_rate",
    "accused": "culprits",
    "adopted_rate": "accepted_rate",
    "containment": "judgement",
    "poisoned_accepted": "accepted_rate",
    "rejected": "accepted_rate",
    "simulated_us": "end_us",
}
"""The nearest metric of the fidelity `protocol`."""


def find_meant(typed: str) -> list[str]:
    """The metrics and failures that an unknown name may stand for."""
    return [] if explain("of", typed) else find_fitting(typed, _MEANINGS)


def describe_unknown(typed: str, fidelity: Fidelity) -> str:
    """Word the refusal of a name that is no metric."""
    problem = f"unknown metric: '{sanitise_input(typed)}'"
    if explanation := explain("of", typed):
        return f"{problem}; {explanation}"
    known = suggest_known(typed, [*FAILURES, *measures_of(fidelity)], _MEANINGS)
    advice = suggestion(typed, _MEANINGS, _MEANINGS) or f"; {known}"
    return problem + advice


def describe_unmeasured(name: str, file: StudyFile) -> str:
    """Word the refusal of another fidelity's metric, with advice that suits the whole study."""
    study = file.study
    problem = f"no metric of fidelity '{study.fidelity}': '{name}'"
    asked = {FAILURES.get(of, of) for of in (name, *list_asked(study, file.axes))} & MEASURES.keys()
    fidelity = _find_cheapest(asked)
    if fidelity is None:
        apart = f"ask for it in another study, with 'fidelity: {_find_cheapest([name])}'"
        return f"{problem}; no fidelity has all of {', '.join(sorted(asked))}, so {apart}"
    if study.verdicts is None and study.calibration is None:
        return f"{problem}; write 'fidelity: {fidelity}'"

    stated = "verdicts" if study.verdicts else "calibration"
    training = f"train real models, remove '{stated}' and write 'fidelity: {fidelity}'"
    if nearest := _WITHOUT_TRAINING.get(name):
        return f"{problem}; {offer({nearest: _MEANINGS[nearest]})} To {training}"
    return f"{problem}; to {training}"


def _find_cheapest(names: Iterable[str]) -> Fidelity | None:
    wanted = set(names)
    return next((name for name in get_args(Fidelity) if wanted <= {*measures_of(name)}), None)
