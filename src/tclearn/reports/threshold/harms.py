"""Describes the targeted harm that tolerated attackers can do: a missed class, or a backdoor."""

from collections.abc import Iterator, Mapping
from typing import Final

from tclearn.formatting.humanize import join_names, percent_of_one, plural
from tclearn.studies.threshold.aimed_harm import AimedHarm, NoBackdoor
from tclearn.studies.threshold.result import ModelScores

VICTIMS: Final = {
    "class": "'{}' cases missed",
    "backdoor": "inputs with the trigger misclassified as '{}'",
}
"""The description of each harm's error rate; `{}` stands for the class label."""
_HARM_PHRASES: Final = {"class": "make it miss '{}'", "backdoor": "plant a backdoor"}
_PLURALS: Final = {"backdoor": "backdoors", "class": "attacks on one class"}
_REASONS: Final[Mapping[NoBackdoor, str]] = {
    "no-classes": "the model does not predict one class for each patient",
    "no-attacker": "they are tried only if {} tolerated",
    "no-trigger": "the validation data offer no trigger for the test set",
}


def count_harming(scores: ModelScores | None) -> int | None:
    """Return the number of attackers in the first targeted harm that may be serious, or None."""
    harms = scores.aimed if scores else ()
    return next((len(harm.hospitals) for harm in harms if harm.may_be_serious), None)


def state_harms(scores: ModelScores | None, conjunction: str = "but") -> str:
    """Return a clause like ", but 2 attackers can plant a backdoor"; empty without serious harm."""
    serious = [harm for harm in scores.aimed if harm.may_be_serious] if scores else []
    deeds = []
    for harm in serious:
        verb = "can" if harm.is_serious and harm.finding == "shown" else "may"
        deeds.append(f"{verb} {_HARM_PHRASES[harm.kind].format(harm.label)}")
    count = count_harming(scores)
    return f", {conjunction} {plural(count, 'attacker')} {join_names(deeds)}" if count else ""


def describe_harms(scores: ModelScores, *, is_brief: bool = False) -> Iterator[tuple[str, str]]:
    """Yield a named line for each harm, with its rates with and without attackers."""
    for harm in scores.aimed:
        line = _describe_rates(harm)
        if harm.cut_off_rates and (not is_brief or (harm.kind == "class" and harm.is_serious)):
            honest, attacked = map(percent_of_one, harm.cut_off_rates)
            line += f"; at each run's own cut-off, {attacked} against {honest}"
        if harm.score_drop > scores.margin or not is_brief:
            runs = plural(harm.seeds, "run")
            line += (
                f"; in {runs}, this attack lowered the score by {harm.score_drop * 100:z.1f} points"
            )
        yield harm.kind, line


def describe_missing_harms(scores: ModelScores) -> Iterator[tuple[str, str]]:
    """Yield a named line on the harms that were not measured, with the reason if it is known."""
    measured = {harm.kind for harm in scores.aimed}
    if missing := [words for kind, words in _PLURALS.items() if kind not in measured]:
        reason = f", because {_REASONS[scores.no_backdoor]}" if scores.no_backdoor else ""
        fewest = len(scores.drops[0].hospitals) if scores.drops else 1
        who = "an attacker is" if fewest == 1 else f"{fewest} attackers are"
        yield "untried", join_names(missing) + reason.format(who)


def _describe_rates(harm: AimedHarm) -> str:
    decimals = 0 if harm.is_serious else 1
    honest = percent_of_one(harm.honest, decimals)
    victims = VICTIMS[harm.kind].format(harm.label)
    attacked = percent_of_one(harm.attacked, decimals)
    attackers = plural(len(harm.hospitals), "attacker")
    rates = f"{victims}: {attacked} with {attackers}, {honest} without"
    if harm.at_cut_off:
        rates += ", at each run's own cut-off"

    if harm.may_be_serious and not harm.is_serious and harm.high is not None:
        return f"{rates}; the rise is uncertain, and may be up to {harm.high * 100:.0f} points"
    match harm.finding:
        case "idle":
            return "not tested: the attackers never sent a poisoned update"
        case "untested":
            return f"not tested: {victims}: {honest} even without attackers"
        case "none":
            return f"{rates}; no rise found"
        case "possible":
            return f"{rates}; the rise may be due to chance"
        case "shown":
            return rates
