"""How much hospitals promise to give away of their patients, and how much they gave away."""

import math
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from tclearn.fl.accountant import epsilon_of, noise_for
from tclearn.fl.cohort import Cohort
from tclearn.fl.errors import SpecError
from tclearn.fl.model import ModelSpec, parameter_count
from tclearn.fl.private import Level, Privacy, step_count

from ...errors import MisfitError
from ...scenario.faults import hospital_of
from ...scenario.learning_sections import PrivacySection
from ...scenario.scenario import Scenario
from .norms import Norm
from .update_log import UpdateRow


@dataclass(frozen=True, slots=True)
class PrivacyLoss:
    """What updates say, at most, of each row of a hospital, or of the hospital."""

    level: Level
    """Which of the two."""
    delta: float
    """The chance that it is more."""
    epsilon: Mapping[str, float]
    """By hospital, for those that handed in an update."""


def privacy_of(
    scenario: Scenario, model: ModelSpec, cohort: Cohort, norm: Norm | None
) -> Privacy | None:
    """What hides rows or hospitals, if the scenario asks for it.

    Raises:
        MisfitError: It cannot be had with these data or this bound of norms.
    """
    section = scenario.privacy
    if section is None:
        return None
    sampling, steps = 1.0, 1
    if section.level == "record":
        sampling = section.sampling_ppm / 1_000_000
        steps = step_count(scenario.training.epochs, sampling)
    turns = scenario.rounds
    if scenario.training.scheme == "sequential":
        turns = -(-turns // len(scenario.hospitals))
    try:
        noise = noise_for(section.epsilon, sampling, turns * steps, section.delta)
    except SpecError as error:
        raise MisfitError(("privacy",), str(error)) from None
    found = Privacy(section.level, section.clip, noise, section.delta, sampling, steps)
    _check_reach(section, found, turns * steps, parameter_count(model), cohort)
    if norm is not None and section.level == "hospital":
        longest = found.longest(parameter_count(model))
        if norm.quantizer.clip < longest:
            what = f"expected at least {longest:.3g}, the length of a noised update"
            path = ("proof", "norm_bound")
            raise MisfitError(path, f"{what}, found {norm.quantizer.clip:g}")
    return found


def _check_reach(
    section: PrivacySection, found: Privacy, steps: int, parameters: int, cohort: Cohort
) -> None:
    """Check that noise does not drown whatever the rows of the smallest hospital can say."""
    fewest = min(len(share.train) for share in cohort.shares)
    noise = found.noise * math.sqrt(parameters * steps)
    if section.level == "record" and noise > found.sampling * fewest * steps:
        needed = f"epsilon {section.epsilon:g} needs noise {found.noise:.3g} times the clip"
        why = f"at {fewest} rows, which is longer than all that they can teach"
        raise MisfitError(("privacy", "epsilon"), f"{needed} {why}; allow more, or merge hospitals")


def given_away(privacy: Privacy | None, updates: Iterable[UpdateRow]) -> PrivacyLoss | None:
    """What the updates that were handed in say of patients; None where nothing is noised."""
    if privacy is None:
        return None
    turns = Counter(hospital_of(row.instance) for row in updates)
    return PrivacyLoss(
        privacy.level,
        privacy.delta,
        {
            hospital: epsilon_of(
                privacy.noise, privacy.sampling, count * privacy.steps, privacy.delta
            )
            for hospital, count in sorted(turns.items())
        },
    )
