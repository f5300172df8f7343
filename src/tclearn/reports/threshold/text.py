"""The details of `tclearn threshold`: a table of the ways to fail, their evidence, and advice."""

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final

from tclearn.config.scenario import Scenario
from tclearn.config.user_code.permission import code_is_allowed
from tclearn.formatting.humanize import join_names, percent_of_one, plural
from tclearn.formatting.parts import Span, Table, Text, bad, strip_styles
from tclearn.formatting.shell import command_line
from tclearn.studies.threshold.attacks import SABOTAGE
from tclearn.studies.threshold.designs import change_scenario
from tclearn.studies.threshold.ledger_thresholds import ATTACKS, FAILURES_ASSUMING_UNANIMITY
from tclearn.studies.threshold.result import (
    FAILURES,
    Certainty,
    DefenceTrial,
    FaultTolerance,
    ForkRun,
    ModelScores,
    Tolerance,
    ToleranceFacts,
)

from .answer import word_tolerated
from .attack_words import word_attack
from .harms import count_harming
from .model import describe_model, describe_points, group_attackers, list_hospitals, name_attackers

PICTURE_FILE: Final = "threshold.svg"
PAGE_FILE: Final = "threshold.html"
UNANIMITY: Final = "* Assumes that every honest hospital judges the model correctly."
"""The footnote of the failures that are caused by votes."""
COLUMN_MEANINGS: Final = (
    "'breaks' is the fewest attackers that caused the failure, and 'theory' is the number that the "
    "quorum sets predict. A '?' marks a number that more runs could change."
)
_EMPTY: Final = "\N{EN DASH}"
_DEFENCE_NAMES: Final = {
    "selection": "loss-based filtering",
    "selection among averaged updates": "fedavg with loss-based filtering",
    "a check of each update": "the anomaly filter",
    "robust rules after a check of each update": "robust rules after the anomaly filter",
    "a guide": "a reference update",
}
"""The manual's terms for some defences, by the labels under which results store them."""


def tolerance_table(
    thresholds: Mapping[str, Tolerance], hospital_count: int, scores: ModelScores | None = None
) -> Table:
    """Tabulate each kind of failure with the attackers that it tolerates and that cause it."""
    lines: list[tuple[Text, ...]] = []
    for name in filter(thresholds.get, FAILURES):
        row = thresholds[name]
        is_uncertain = row.certainty in (Certainty.OPEN, Certainty.UNTESTED)
        theory = str(row.theory)
        if row.theory is None:
            theory = _EMPTY if row.agrees is None else "never"
        attack = row.attack
        attackers = list_hospitals(row.hospitals)
        if name == "model":
            attack, attackers = _name_model_attack(row, scores)
        line = (
            name,
            name_failure(name, row),
            word_tolerated(row) + ("?" if is_uncertain else ""),
            _describe_breaks(row, _count_members(row, hospital_count)),
            bad(f"{theory}, differs") if row.agrees is False else theory,
            attack or _EMPTY,
            attackers or _EMPTY,
        )
        lines.append(line)
    columns = "failure", "", "tolerated", "breaks", "theory", "attack", "by"
    return Table(columns, lines, key="thresholds")


def name_failure(name: str, row: Tolerance) -> str:
    """A kind of failure in words, with an asterisk if `UNANIMITY` applies."""
    failure = "a hospital is cut off" if row.stranded else FAILURES[name]
    return f"{failure}*" if name in FAILURES_ASSUMING_UNANIMITY else failure


def _name_model_attack(model: Tolerance, scores: ModelScores | None) -> tuple[str, str]:
    """The attacks that broke the model and their hospitals, in words; empty if none did."""
    breaking = None if scores is None else scores.find_drop(model.breaks)
    labels = [model.attack] if breaking is None else group_attackers(breaking)
    attackers = list_hospitals(model.hospitals) if breaking is None else name_attackers(breaking)
    return ", ".join(word_attack(label) for label in labels if label), attackers


def describe_evidence(
    result: FaultTolerance | ToleranceFacts, folder: Path
) -> Iterator[tuple[str, str]]:
    """Yield the scores, the limits of each threshold and the forking run, each with a name."""
    yield from describe_model(result.scores)
    yield from _list_caveats(result)
    yield from _describe_replay(result.thresholds["halt"])
    if (run := result.fork_run) is not None:
        yield "fork", _describe_fork(run, folder)
    yield from _describe_repeat(result.thresholds, folder)


def _describe_replay(halt: Tolerance) -> Iterator[tuple[str, str]]:
    """Yield the `explore` command that replays a halt's exact message schedule, if there is one."""
    if halt.case is not None and not halt.members:
        options = command_line(["--termination", "--case", halt.case, *_permission()])
        yield "replay", f"tclearn explore SCENARIO {options}"


def _permission() -> list[str]:
    return ["--allow-code"] if code_is_allowed() else []


def _describe_repeat(
    thresholds: Mapping[str, Tolerance], folder: Path
) -> Iterator[tuple[str, str]]:
    """Yield the command that reproduces the failure with the fewest attackers.

    It also names the other failures that have a scenario file.
    """
    files = {name: file for name in FAILURES if (file := thresholds[name].scenario_file)}
    if not files:
        return
    weakest = min(files, key=lambda name: thresholds[name].breaks or 0)
    command = command_line(["tclearn", "run", str(folder / files.pop(weakest)), *_permission()])
    yield "see", f"{command} (that folder also has {', '.join(files)})" if files else command


def describe_extent(result: FaultTolerance | ToleranceFacts) -> Iterator[tuple[str, str]]:
    """Yield why the search is incomplete: a fixed attacker count, --quick, or an interruption."""
    if (count := result.thresholds["model"].attackers) is not None:
        yield "attackers", f"the model was attacked by {count}, and by no other number"
    if result.quick:
        yield "quick", "--quick tries few attacks and runs, so it may miss worse ones"
    if result.extent == "stopped":
        yield "stopped", "the measurement was interrupted"


def _list_caveats(result: FaultTolerance | ToleranceFacts) -> Iterator[tuple[str, str]]:
    """Yield the caveats of the thresholds; one that several kinds of failure share appears once."""
    yield from describe_extent(result)
    rows_by_note: dict[str, list[str]] = {}
    for name in FAILURES:
        if note := result.thresholds[name].note:
            rows_by_note.setdefault(note, []).append(name)
        if members := result.thresholds[name].members:
            rows_by_note.setdefault(f"the weakest are the {members}", []).append(name)
    for note, names in rows_by_note.items():
        yield "ledger" if len(names) > 3 else ", ".join(names), note
    if (count := result.revealing_colluders) is not None:
        yield "masks", f"{plural(count, 'colluding member')} can reveal a masked update, in theory"


def _describe_fork(run: ForkRun, folder: Path) -> str:
    """The outcome of the forking run, with the command that audits it."""
    audit = command_line(["tclearn", "audit", str(folder / run.path.name)])
    culprits = join_names(run.culprits) if run.culprits else "nobody"
    outcome = "forks" if run.forked else "did not fork, although a consensus-only run did"
    return f"a full run {outcome}; its audit convicts {culprits}: {audit}"


def compare_with_third(
    thresholds: Mapping[str, Tolerance], hospital_count: int, scores: ModelScores | None = None
) -> str:
    """Say which failures or targeted harms fewer than one third of the hospitals caused."""
    early = {name: r for name, r in thresholds.items() if breaks_below_third(r, hospital_count)}
    clauses = [
        f"{name_failure(name, row).rstrip('*')} with {plural(row.breaks or 0, 'attacker')}"
        + (" (undecided)" if row.may_tolerate_break else "")
        for name, row in early.items()
    ]
    if clauses:
        verb = "may be" if all(row.may_tolerate_break for row in early.values()) else "are"
        return f"Fewer than one third of the hospitals {verb} enough: {join_names(clauses)}."
    if (count := count_harming(scores)) is not None and 3 * count < hospital_count:
        return "The targeted attack used fewer than one third of the hospitals."
    undecided = [
        name_failure(name, row).rstrip("*")
        for name, row in thresholds.items()
        if not row.certainty.is_settled or row.attackers is not None
    ]
    if undecided:
        condition = "With fewer than one third of the hospitals attacking"
        return f"{condition}, it is undecided whether {' or '.join(undecided)}."
    return "No failure occurred while fewer than one third of the hospitals attacked."


def breaks_below_third(row: Tolerance, hospital_count: int) -> bool:
    """Whether fewer than a third of the hospitals in a failure's measurement caused it."""
    return row.breaks is not None and 3 * row.breaks < (_count_members(row, hospital_count) or 0)


def advise(result: FaultTolerance) -> str:
    """The lines of `list_advice` as plain text."""
    return "\n".join(map(strip_styles, list_advice(result)))


def list_advice(result: FaultTolerance, *, is_brief: bool = False) -> list[Text]:
    """The changes that help against the weakest point, with their effects, as lines."""
    # A coalition that fails without any attacker needs no defence yet.
    if "reject" in result.weakest and result.thresholds["reject"].breaks == 0:
        return ["Try longer timeouts or a better network; 'tclearn run' shows what is late."]

    lines = list(_advise_against_delay(result.scores))
    if result.extent != "complete":
        # The weakest point is not known yet, or the trial of its remedies may be missing.
        if not is_brief:
            lines.append(
                "For the full search and its advice, let the command finish without --quick."
            )
        return lines

    if "model" in result.weakest:
        if result.weakest == ("model",):
            lines += _describe_defence(result.defence, is_brief=is_brief)
        if result.thresholds["model"].attack == SABOTAGE:
            lines.append(_advise_rounds(result.scenario))
    if (change := result.quorum_change) is not None:
        effect = f"with which the ledger tolerates {change.breaks - 1} in theory"
        lines.append((f"Try {change.purpose}, {effect}: ", _as_options(change.settings)))

    # If no setting helps, only another network or more members can.
    if not lines and result.weakest and (count := result.thresholds[result.weakest[0]].breaks):
        if result.thresholds[result.weakest[0]].attack == ATTACKS["cut"]:
            return ["Add links to network.graph, so that messages can bypass these hospitals."]
        if not is_brief:
            who = "members" if result.capture is None else "voters"
            lines.append(f"Two-thirds quorums need {3 * count + 1} {who} to tolerate {count}.")
    return lines


def _advise_against_delay(scores: ModelScores | None) -> Iterator[Text]:
    if scores is not None and scores.delay is not None and scores.delay.value <= scores.margin:
        yield "Make up for silent leaders: ", _as_options([f"rounds={scores.delay.rounds}"])


def _advise_rounds(scenario: Scenario) -> Text:
    advice = "These attackers waste rounds, so more may help"
    settings = (f"rounds={2 * scenario.rounds}",)
    if change_scenario(scenario, settings) is None:
        return f"{advice}."
    return f"{advice}: ", _as_options(settings)


def _describe_defence(trial: DefenceTrial | None, *, is_brief: bool) -> Iterator[Text]:
    if trial is None:
        yield "No defence was tried: the others do not fit this scenario, or would need full runs."
        return

    gain = describe_points(trial.after - trial.before, trial.low, trial.high)
    name = _DEFENCE_NAMES.get(trial.best, trial.best)
    tried = plural(len(trial.tried), "defence")
    score = percent_of_one(trial.after)
    options = _as_options(trial.settings)
    if trial.helps and is_brief:
        yield f"Try {name}, which scored {score} under a few attacks: ", options
    elif trial.helps:
        yield (
            f"Of {tried} tried, {name} is recommended. "
            f"With it, the model scores {score} "
            f"under {word_attack(trial.attack)}, the worst of a few attacks. "
            f"Undefended, it scores {percent_of_one(trial.before)} under the worst attack found, "
            f"so the gain is {gain}."
        )
        caveat = "The full search was not run against this defence."
        yield f"{caveat} To find its threshold, repeat the command with ", options
    elif trial.after <= trial.before:
        yield f"Of {tried} tried, {name} was chosen, but it did not help."
    else:
        yield f"Of {tried} tried, {name} was chosen, but its gain is unclear: {gain}."


def _as_options(settings: Sequence[str]) -> Span:
    words = [word for setting in settings for word in ("--set", setting)]
    return Span(command_line(words), code=True)


def _describe_breaks(tolerance: Tolerance, size: int | None) -> str:
    """Format the fewest attackers that caused a failure, with their share; "?" marks doubt."""
    if tolerance.certainty is Certainty.UNMEASURED:
        return _EMPTY
    least, most = tolerance.tolerated_here or (None, None)
    if tolerance.breaks is None:
        return "never" if least == most and tolerance.attackers is None else "not found"
    doubt = "?" if tolerance.may_tolerate_break else ""
    share = f" ({percent_of_one(tolerance.breaks / size, 0)})" if size else ""
    return f"{tolerance.breaks}{doubt}{share}"


def _count_members(tolerance: Tolerance, hospital_count: int) -> int | None:
    """The number of hospitals among which a threshold was measured; None if it was not recorded."""
    return tolerance.member_count if tolerance.members else hospital_count
