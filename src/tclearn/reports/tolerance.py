"""The result of `tclearn threshold` as a table, with advice."""

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final

from tclearn.formatting.humanize import (
    abbreviate_names,
    join_names,
    percent_of_one,
    plural,
)
from tclearn.formatting.parts import Facts, Part, Table, Text, bad, unsure
from tclearn.formatting.shell import command_line, quote_word
from tclearn.studies.tolerance.attacks import ADAPTIVE
from tclearn.studies.tolerance.result import (
    FAILURES,
    DefenceTrial,
    FaultTolerance,
    ModelScores,
    Tolerance,
    ToleranceFacts,
)

from .address_space import explain_address_limit

PICTURE_FILE: Final = "threshold.svg"
PAGE_FILE: Final = "threshold.html"
NAMES_MAX: Final = 6
"""The most hospitals that a row of the table names."""
_EMPTY: Final = "\N{EN DASH}"


def tolerance_table(thresholds: Mapping[str, Tolerance]) -> Table:
    """One row for each way to fail; those that are not measured yet say so."""
    rows: list[tuple[Text, ...]] = []
    for name in FAILURES:
        each = thresholds.get(name)
        if each is None:
            rows.append((name, _EMPTY, _EMPTY, _EMPTY, unsure("not measured yet"), _EMPTY))
            continue
        has_theory = each.theory is not None or each.agrees is not None
        theory = _or_never(each.theory) if has_theory else _EMPTY
        tolerated = _EMPTY if each.tolerated is None else str(each.tolerated)
        rows.append(
            (
                name,
                tolerated + ("?" if each.provisional and each.is_measured else ""),
                _or_never(each.breaks) if each.is_measured else _EMPTY,
                bad(f"{theory}, differs") if each.agrees is False else theory,
                name_attack(each.attack) if each.attack else _EMPTY,
                _list_hospitals(each.hospitals),
            )
        )
    return Table(["failure", "tolerated", "breaks", "theory", "attack", "by"], rows)


def name_attack(attack: str) -> str:
    """The name of an attack for readers, which says if it knows the defence."""
    return f"{attack} (adaptive)" if attack in ADAPTIVE else attack


def tolerance_parts(result: FaultTolerance) -> Iterator[Part]:
    """Yield the table, the evidence, the files, and last the weakest point with its advice."""
    scenario = result.scenario
    yield f"{scenario.name}: malicious hospitals of {len(scenario.hospitals)}"
    yield from (tolerance_table(result.thresholds), "")
    rows = list(describe_evidence(result, result.path))
    if scenario.faults:
        rows.append(("faults", "the scenario's own were left out"))
    studies = (quote_word(str(result.path / f"{name}.yaml")) for name in ("ledger", "model"))
    rows.append(("studies", ", ".join(studies)))
    if obstacle := explain_address_limit():
        rows.append(("picture", obstacle))
    else:
        rows.append(("picture", str(result.path / PICTURE_FILE)))
        rows.append(("page", str(result.path / PAGE_FILE)))
    yield from (Facts(rows), "", describe_weakest(result))
    yield from advise(result).splitlines()


def describe_evidence(
    result: FaultTolerance | ToleranceFacts, folder: Path
) -> Iterator[tuple[str, str]]:
    """Yield the scores, the limits of each threshold and the forking run, each with a name."""
    yield from _describe_model(result.scores)
    yield from ((name, each.note) for name, each in result.thresholds.items() if each.note)
    yield from _describe_members(result.thresholds)
    halt = result.thresholds.get("halt")
    if halt is not None and halt.case is not None and not halt.members:
        replay = command_line(["--termination", "--case", halt.case])
        yield "replay", f"tclearn explore SCENARIO {replay}"
    if (run := result.fork_run) is not None:
        audit = command_line(["tclearn", "audit", str(folder / run.path.name)])
        culprits = join_names(run.culprits) if run.culprits else "nobody"
        outcome = "forks" if run.forked else "did not fork, although agreement alone does"
        yield "fork", f"a full run {outcome}; its audit convicts {culprits}: {audit}"


def describe_weakest(result: FaultTolerance) -> str:
    """The failures that take the fewest hospitals."""
    if not result.weakest:
        return "No attack that was tried breaks this coalition."
    first = result.thresholds[result.weakest[0]]
    effects = join_names([FAILURES[each] for each in result.weakest])
    cause = "without any attacker"
    if first.breaks:
        cause = f"with {plural(first.breaks, 'malicious hospital')}"
    # Any undecided row may hide a weaker point.
    is_certain = all(each.decided for each in result.thresholds.values())
    doubt = "" if is_certain else ", as far as these runs tell"
    return f"Weakest point{doubt}: {cause}, {effects}."


def advise(result: FaultTolerance) -> str:
    """The changes that help against the weakest point, with their effects; one on each line."""
    lines = []
    if "model" in result.weakest:
        lines.append(_describe_defence(result.defence))
    if (change := result.quorum_change) is not None:
        effect = f"with which the ledger tolerates {change.breaks - 1} in theory"
        lines.append(f"Try {change.purpose}, {effect}: {_as_options(change.settings)}")
    if not lines and result.weakest and (count := result.thresholds[result.weakest[0]].breaks):
        lines.append(f"Two-thirds quorums need {3 * count + 1} members to tolerate {count}.")
    return "\n".join(lines)


def _describe_defence(trial: DefenceTrial | None) -> str:
    if trial is None:
        return "No defence was tried: the others do not fit this scenario, or would need full runs."
    scores = f"from {percent_of_one(trial.before)} to {percent_of_one(trial.after)}"
    gain = _describe_points(trial.after - trial.before, trial.low, trial.high)
    effect = f"the attacked model's score on T {scores} under {name_attack(trial.attack)}"
    tried = plural(len(trial.tried), "defence")
    if trial.helps:
        return (
            f"Of {tried} tried, the best is {trial.best}. It raises {effect}, a gain of {gain}: "
            f"{_as_options(trial.settings)}"
        )
    if trial.after <= trial.before:
        return f"Of {tried} tried, none helped."
    return f"Of {tried} tried, none helped clearly. The best, {trial.best}, gains {gain}."


def _as_options(settings: Sequence[str]) -> str:
    return command_line([word for each in settings for word in ("--set", each)])


def _describe_model(scores: ModelScores | None) -> Iterator[tuple[str, str]]:
    if scores is None or scores.honest is None:
        yield "model", "not measured: the scenario has no score on T"
        return
    honest = f"on T {percent_of_one(scores.honest)} without attackers"
    margin = f"margin {scores.margin * 100:g} points"
    yield "model", f"{honest}; mean of {plural(scores.seeds, 'seed')}, {margin}"
    for drop in scores.drops:
        points = _describe_points(drop.value, drop.low, drop.high)
        attack = f"{name_attack(drop.attack)} by {_list_hospitals(drop.hospitals)}"
        yield f"with {len(drop.hospitals)}", f"a drop of {points} under {attack}"
    if scores.drops:
        attacks = plural(len(scores.tried), "attack")
        hospitals = plural(len(scores.tried_alone), "single hospital")
        yield "search", f"{attacks} and {hospitals} were tried, on other seeds"
        return
    # Release 0.3.0 stored only the mean scores.
    for count in sorted({count for each in scores.attacked.values() for count in each}):
        least = min(each[count] for each in scores.attacked.values() if count in each)
        yield f"with {count}", f"on T {percent_of_one(least)} under the worst attack"


def _describe_points(value: float, low: float | None, high: float | None) -> str:
    """A difference of scores with its interval: ``0.9 points (-1.2 to 3.0)``."""
    interval = "no interval"
    if low is not None and high is not None:
        interval = f"{low * 100:z.1f} to {high * 100:z.1f}"
    return f"{value * 100:z.1f} points ({interval})"


def _describe_members(thresholds: Mapping[str, Tolerance]) -> Iterator[tuple[str, str]]:
    """Yield which membership is the weakest for each failure, unless there is just one of all."""
    failures: dict[str, list[str]] = {}
    for name, each in thresholds.items():
        if each.members:
            failures.setdefault(each.members, []).append(name)
    for members, names in failures.items():
        yield "members", f"the weakest for {join_names(names)} are the {members}"


def _or_never(count: int | None) -> str:
    return "never" if count is None else str(count)


def _list_hospitals(names: tuple[str, ...]) -> str:
    """Names for a narrow cell: ``hospital-1, -2, -5``."""
    if not names:
        return _EMPTY
    return abbreviate_names(names, NAMES_MAX).replace(", hospital-", ", -")
