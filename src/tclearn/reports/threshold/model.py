"""Describes the evidence for the model's threshold: score losses, who is harmed, and attacks."""

import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from tclearn.config.parsing.yaml_loader import as_yaml
from tclearn.formatting.humanize import abbreviate_names, join_names, percent_of_one, plural
from tclearn.studies.estimation.sides import compare
from tclearn.studies.threshold.result import GroupDrop, MechanismKind, ModelScores, ScoreDrop

from .attack_words import label_poison, word_attack
from .harms import describe_harms, describe_missing_harms

NAMES_MAX: Final = 6
"""The most hospitals that a line names."""
_NUMBERED: Final = re.compile(r"hospital-([1-9]\d*)")
_MISS_PROBABILITY: Final = 0.05
"""The accepted probability that all seeds miss an attack that ruins only a few runs."""

_TEST_SETS: Final = {
    "split": ", each of which draws {patients} of the {total} patients for T",
    "given": ", all with the same {patients} test patients",
    "generated": ", each with {patients} newly generated test patients",
}
_MECHANISMS: Final[Mapping[MechanismKind, str]] = {
    "blocked": "training was {partly}blocked, and no poisoned model was accepted",
    "poisoned": "poisoned models were accepted",
    "both": "poisoned models were accepted, and training was partly blocked",
    "neither": "no poisoned model was accepted, and no round was lost",
}


def explain_unmeasured(scores: ModelScores | None) -> str:
    """Say why the model's threshold was not measured."""
    if scores is None:
        return "a run without attackers accepts no model"
    return "the scenario has no test score" if scores.seeds else "no attack had finished"


def describe_model(scores: ModelScores | None) -> Iterator[tuple[str, str]]:
    """Yield named lines on the model's scores; a line without a name continues the one before."""
    if scores is None or scores.honest is None:
        yield "model", f"not measured: {explain_unmeasured(scores)}"
        return

    seeds = plural(scores.seeds, "seed")
    if (test_set := scores.test_set) is not None:
        total = test_set.patients + test_set.other_patients
        seeds += _TEST_SETS.get(test_set.origin, "").format(patients=test_set.patients, total=total)
    score = f"{scores.metric or 'score'} {percent_of_one(scores.honest)}"
    yield "model", f"{score} on the test set T without attackers; {seeds}"

    for drop in scores.drops:
        yield plural(len(drop.hospitals), "attacker"), _describe_cost(drop, scores)
        yield from (("", line) for line in _describe_details(drop, scores))
    if not scores.drops:  # a stored result may have only the mean scores
        for count in sorted({count for by_count in scores.attacked.values() for count in by_count}):
            least = min(
                by_count[count] for by_count in scores.attacked.values() if count in by_count
            )
            yield plural(count, "attacker"), f"the lowest test score is {percent_of_one(least)}"

    yield from explain_silence(scores)
    yield "margin", f"a drop of more than {scores.margin * 100:g} points counts as a failure"
    yield from describe_harms(scores)
    yield from describe_missing_harms(scores)
    yield from _describe_limits(scores)


def explain_silence(scores: ModelScores) -> Iterator[tuple[str, str]]:
    """If silent attackers broke the model, say whether more rounds help, and what poison costs."""
    if (delay := scores.delay) is not None:
        verdict = {
            "below": "this only delays the training",
            "undecided": "this may be only a delay",
            "above": "more rounds do not undo the loss",
        }[compare(delay.value, delay.low, delay.high, scores.margin)]
        cost = describe_points(delay.value, delay.low, delay.high)
        wasted = f"silent leaders waste {plural(delay.wasted_rounds, 'round')}"
        longer = f"with {delay.rounds} rounds, the silence of {delay.attackers} costs {cost}"
        yield "delay", f"{wasted}; {verdict}: {longer}"
    if (poison := scores.poison_at_limit) is not None:
        cost = describe_points(poison.value, *poison.first_interval)
        line = f"the worst poisoning by {plural(len(poison.hospitals), 'attacker')} costs {cost}"
        line += f": {join_names([word_attack(label) for label in group_attackers(poison)])}"
        yield "poison", line + (", but an attacker never acted" if poison.untested else "")


def name_metric(scores: ModelScores | None) -> str:
    """The name of the score in a sentence."""
    metric = scores.metric if scores and scores.metric else "score"
    return metric.replace("auroc", "AUROC")


def list_framing(scores: ModelScores | None) -> list[ScoreDrop]:
    """Return the attack results that quarantine honest hospitals more often than honest runs do."""
    if scores is None or not scores.drops:
        return []
    usual = scores.quarantined_honest / scores.seeds
    return [
        drop
        for drop in scores.drops
        if drop.quarantined_honest / (drop.seeds or scores.seeds) > usual
    ]


def list_plans(scores: ModelScores | None) -> Iterator[tuple[str, str]]:
    """Yield a heading and YAML faults for each worst, targeted or quarantine-causing attack."""
    if scores is None:
        return
    breaking = [drop for drop in scores.drops if drop.value > scores.margin]
    for drop in breaking or scores.drops[-1:]:
        if drop.faults:
            attackers = plural(len(drop.hospitals), "attacker")
            yield f"The worst attack found with {attackers}", _write_faults(drop.faults)
    for drop in list_framing(scores):
        attackers = plural(len(drop.hospitals), "hospital")
        heading = f"The attack by {attackers} that quarantines an honest one"
        yield heading, _write_faults(drop.quarantine_faults)
    for harm in scores.aimed:
        yield f"The targeted attack ({harm.scenario_file or harm.kind})", _write_faults(harm.faults)


def group_attackers(drop: ScoreDrop) -> dict[str, list[str]]:
    """Group the attackers behind a score loss by the label of their attack."""
    by_attack: dict[str, list[str]] = {}
    for fault in drop.faults:
        if "attack" in fault:
            by_attack.setdefault(label_poison(fault), []).append(str(fault.get("hospital")))
    return by_attack or {drop.attack: list(drop.hospitals)}


def describe_attack(drop: ScoreDrop) -> str:
    """Name each attack with its hospitals, such as ``scaled updates by hospital-1``."""
    teams = group_attackers(drop)
    if drop.by_size:
        attacks = join_names([word_attack(label) for label in teams])
        clauses = [f"{attacks} by {name_attackers(drop)}"]
    else:
        roles = [f"{word_attack(label)} by {list_hospitals(team)}" for label, team in teams.items()]
        clauses = [join_names(roles)]
    if any(fault.get("false_scores") for fault in drop.faults):
        clauses.append("giving false scores")
    if any(fault.get("kind") == "hide" for fault in drop.faults):
        clauses.append("omitting honest updates as leader")
    tactics = {f"'{tactic}'" for fault in drop.faults for tactic in fault.get("tactics", ())}
    if tactics:
        clauses.append(f"with the tactic {join_names(sorted(tactics))}")
    return ", ".join(clauses)


def describe_mechanism(drop: ScoreDrop) -> Iterator[str]:
    """Yield whether an attack blocked training or got poison accepted, and the seats it won."""
    if (mechanism := drop.mechanism) is None:
        return
    runs = plural(drop.seeds or 0, "run")
    counts = (
        f"in {runs}, {mechanism.accepted} of {plural(mechanism.rounds, 'round')} accepted a model"
    )
    counts += f" ({mechanism.accepted_without_attackers} without attackers)"
    if mechanism.accepted_poisoned:
        counts += f", {mechanism.accepted_poisoned} of them with a poisoned update"
        if any(fault.get("waits") for fault in drop.faults):
            counts += " or an honest one of a waiting attacker"
    if not mechanism.accepted:
        counts += ", so the score is that of the untrained model"
    elif mechanism.untrained_runs:
        counts += f"; the model stayed untrained in {plural(mechanism.untrained_runs, 'run')}"
    if mechanism.kind == "neither":
        counts += "; poison that is left out can still shift a median, or displace honest data"
    words = _MECHANISMS[mechanism.kind].format(partly="partly " if mechanism.accepted else "")
    yield f"{words}: {counts}"

    seats = {
        "at least half of the seats whose scores counted": mechanism.captured_scorers,
        "enough voters' seats to block a model": mechanism.blocking_voters,
        "a quorum of the voters": mechanism.captured_voters,
    }
    if held := [f"{what} in {plural(count, 'round')}" for what, count in seats.items() if count]:
        yield f"the attackers held {join_names(held)}, out of {mechanism.rounds}"


def name_attackers(drop: ScoreDrop) -> str:
    """Name the attackers behind a score loss; by size, if they differ from seed to seed."""
    if not drop.by_size:
        return list_hospitals(drop.hospitals)
    count = len(drop.hospitals)
    return "the largest hospital" if count == 1 else f"the {count} largest hospitals"


def describe_points(value: float, low: float | None, high: float | None) -> str:
    """A difference of scores with its interval: ``0.9 points (-1.2 to 3.0)``."""
    return f"{value * 100:z.1f} points ({describe_interval(low, high)})"


def list_hospitals(names: Sequence[str]) -> str:
    """Names for a narrow cell: ``hospitals 1 to 3``, ``hospitals 1 and 5`` or ``bonn, ghent``."""
    numbers = sorted(int(found[1]) for name in names if (found := _NUMBERED.fullmatch(name)))
    if len(names) < 2 or len(numbers) < len(names):
        return abbreviate_names(names, NAMES_MAX)
    if len(numbers) > 2 and numbers == list(range(numbers[0], numbers[0] + len(numbers))):
        return f"hospitals {numbers[0]} to {numbers[-1]}"
    listed = [str(number) for number in numbers]
    if len(listed) > NAMES_MAX:
        return f"hospitals {abbreviate_names(listed, NAMES_MAX)}"
    return f"hospitals {join_names(listed)}"


def _describe_cost(drop: ScoreDrop, scores: ModelScores) -> str:
    cost = f"the worst attack found costs {describe_points(drop.value, *drop.first_interval)}"
    if scores.test_set is None:
        return cost
    if scores.test_set.origin == "generated":
        return f"{cost} on this generator's patients"
    # If all seeds agree on a given T, only the interval for other patients exists.
    is_for_others = drop.low_here is None and drop.low is not None
    return cost + (" on these or other test patients" if is_for_others else " on these patients")


def _describe_details(drop: ScoreDrop, scores: ModelScores) -> Iterator[str]:
    runs = plural(drop.seeds or scores.seeds, "run")
    attack = describe_attack(drop)
    if drop.runs_over_margin is not None:
        attack += f"; over the margin in {drop.runs_over_margin} of {runs}"
    yield attack
    yield from describe_mechanism(drop)
    if drop.untested:
        yield "this does not count as tolerated, because an attacker never acted"
    if (site := drop.worst_site) is not None:
        patients = plural(site.patients or 0, "test patient")
        yield f"worst site: {site.name} {_describe_loss(site)}, with {patients}"
    if (label := drop.worst_class) is not None:
        yield f"worst class: the recall of '{label.name}' {_describe_loss(label)}"
    if drop.quarantined_honest:
        plan = "this attack" if drop.quarantine_faults == drop.faults else "another attack"
        yield (
            f"an honest hospital is quarantined in {drop.quarantined_honest} of {runs} "
            f"under {plan}, and in {scores.quarantined_honest} of {scores.seeds} without attackers"
        )


def _describe_loss(group: GroupDrop) -> str:
    return f"loses {describe_points(group.value, group.low, group.high)} under this attack"


def _describe_limits(scores: ModelScores) -> Iterator[tuple[str, str]]:
    """Yield caveats on the measured losses: other patients, rare failures, and other attacks."""
    drops = scores.drops
    if scores.test_set is not None and any(drop.low_here is not None for drop in drops):
        intervals = join_names([describe_interval(drop.low, drop.high) for drop in drops])
        subject = "the interval is" if len(drops) == 1 else "the intervals are"
        whom = "test patients" if scores.test_set.origin == "given" else "patients"
        yield "sample", f"allowing for a different sample of {whom}, {subject} {intervals}"
    if scores.global_patients is not None:  # the vote and most defences rest on them
        size = f"the shared validation set G has {scores.global_patients:,} patients"
        yield "G", f"{size}, and a smaller one may miss more attacks"

    # The frequency at which all seeds together still miss a failure with `_MISS_PROBABILITY`.
    tolerated = [drop for drop in drops if drop.searched and drop.value <= scores.margin]
    if tolerated:
        seed_count = min(drop.seeds or scores.seeds for drop in tolerated)
        share = percent_of_one(1 - _MISS_PROBABILITY ** (1 / seed_count), 0)
        seeds = plural(seed_count, "seed")
        yield "rare", f"{seeds} may miss an attack that ruins fewer than {share} of the runs"

    if drops:
        counts = [
            f"{plural(drop.plans, 'attack')} with {plural(len(drop.hospitals), 'attacker')}"
            for drop in drops
            if drop.plans
        ]
        tried = join_names(counts) if counts else plural(len(scores.tried), "attack")
        yield "search", f"tried {tried}, on separate seeds; other attacks or data may do more harm"
    if scores.confirmed is not None:
        outcome = "the same score" if scores.confirmed else "another score, so do not rely on these"
        yield ("sums", f"updates were added in plaintext; a run with encryption gave {outcome}")
    if scores.not_tried:
        yield "not run", "; ".join(scores.not_tried)


def describe_interval(low: float | None, high: float | None) -> str:
    """An interval of score differences, in points."""
    if low is None or high is None:
        return "no interval"
    return f"{low * 100:z.1f} to {high * 100:z.1f}"


def _write_faults(faults: Sequence[Mapping[str, Any]]) -> str:
    return as_yaml({"faults": [dict(fault) for fault in faults]}, compact=True)
