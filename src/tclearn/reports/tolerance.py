"""The result of `tclearn threshold` as a table, with advice."""

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final

from tclearn.config.errors import ScenarioError
from tclearn.config.load import parse, resolved_yaml
from tclearn.config.scenario import Scenario
from tclearn.formatting.humanize import (
    abbreviate_names,
    join_names,
    or_dash,
    percent_of_one,
    plural,
)
from tclearn.formatting.parts import Facts, Part, Table, Text, bad, unsure
from tclearn.formatting.shell import command_line, quote_word
from tclearn.studies.tolerance.result import FAILURES, FaultTolerance, Tolerance, ToleranceFacts

from .address_space import explain_address_limit

PICTURE_FILE: Final = "threshold.svg"
PAGE_FILE: Final = "threshold.html"
NAMES_MAX: Final = 6
"""The most hospitals that a row of the table names."""

_MODEL_CHANGES: Final = (
    ("a check of each update", ("admission={}",)),
    ("a check of each update, in place of proofs", ("admission={}", "proof=none")),
    ("a search for poisoners in masked sums", ("protection.search={}",)),
    ("a robust rule", ("combination.rules=[median]",)),
    ("a vote that learns from earlier candidates", ("validation.conformal={}",)),
)
_QUORUM_CHANGES: Final = (
    ("two-thirds quorums", ("protocol.rule=two-thirds",)),
    ("two-thirds quorums", ("protocol.rule=two-thirds", "protocol.quorum_sets=none")),
)
"""Purpose and settings of what may raise a threshold, the most promising first."""


def tolerance_table(thresholds: Mapping[str, Tolerance]) -> Table:
    """One row for each way to fail; those that are not measured yet say so."""
    rows: list[tuple[Text, ...]] = []
    for name in FAILURES:
        each = thresholds.get(name)
        if each is None:
            rows.append((name, "", "", "", unsure("not measured yet"), ""))
            continue
        theory = "" if each.agrees is None else "never" if each.theory is None else str(each.theory)
        rows.append(
            (
                name,
                or_dash(each.tolerated) + ("?" if each.provisional else ""),
                "never" if each.breaks is None else str(each.breaks),
                bad(f"{theory}, differs") if each.agrees is False else theory,
                each.attack or "",
                _list_hospitals(each.hospitals),
            )
        )
    return Table(["failure", "tolerated", "breaks", "theory", "attack", "by"], rows)


def tolerance_parts(result: FaultTolerance) -> Iterator[Part]:
    """Yield the table, the evidence, the files, and last the weakest point."""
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


def describe_evidence(
    result: FaultTolerance | ToleranceFacts, folder: Path
) -> Iterator[tuple[str, str]]:
    """Yield the scores, the limits of each threshold and the forking run, each with a name."""
    yield "model", _describe_scores(result)
    yield from ((name, each.note) for name, each in result.thresholds.items() if each.note)
    if (run := result.fork_run) is not None:
        audit = command_line(["tclearn", "audit", str(folder / run.path.name)])
        culprits = join_names(run.culprits) if run.culprits else "nobody"
        outcome = "forks" if run.forked else "did not fork, although agreement alone does"
        yield "fork", f"a full run {outcome}; its audit convicts {culprits}: {audit}"


def describe_weakest(result: FaultTolerance) -> str:
    """One line with the failures that take the fewest hospitals, and the setting to try next."""
    if not result.weakest:
        return "No attack that was tried breaks this coalition."
    first, count = result.weakest[0], result.thresholds[result.weakest[0]].breaks or 0
    effects = join_names([FAILURES[each] for each in result.weakest])
    cause = f"with {plural(count, 'malicious hospital')}" if count else "without any attacker"
    return f"Weakest point: {cause}, {effects}. {advise(first, result.scenario)}"


def advise(failure: str, scenario: Scenario) -> str:
    """The first change for a failure that the scenario allows and does not have yet."""
    count = len(scenario.hospitals)
    larger = count + 3 - (count - 1) % 3  # the next n = 3f + 1
    changes = _MODEL_CHANGES if failure == "model" else _QUORUM_CHANGES
    for purpose, settings in changes:
        if _is_new(scenario, settings):
            options = command_line([word for each in settings for word in ("--set", each)])
            return f"Try {purpose}: {options}"
    if failure == "model":
        return "Try more honest hospitals or a larger G."
    return f"Try {larger} hospitals, of which two-thirds quorums tolerate one more."


def _is_new(scenario: Scenario, settings: Sequence[str]) -> bool:
    """Whether the settings give a valid scenario, and another one."""
    text = resolved_yaml(scenario.model_copy(update={"faults": ()}))
    try:
        changed = parse(text, scenario.name, overrides=settings)
    except ScenarioError:
        return False
    return resolved_yaml(changed) != text


def _describe_scores(result: FaultTolerance | ToleranceFacts) -> str:
    scores, model = result.scores, result.thresholds.get("model")
    if scores is None or model is None or scores.honest is None:
        return "not measured: the scenario has no score on T"
    means = [f"{percent_of_one(scores.honest)} without attackers"]
    for count in filter(None, (model.tolerated, model.breaks)):
        measured = [each[count] for each in scores.attacked.values() if count in each]
        means += [f"{percent_of_one(min(measured))} with {count}"] if measured else []
    return (
        f"on T {', '.join(means)}; worst of {plural(len(scores.attacked), 'attack')}, mean of "
        f"{plural(scores.seeds, 'seed')}, margin {scores.margin * 100:g} points"
    )


def _list_hospitals(names: tuple[str, ...]) -> str:
    """Names for a narrow cell: ``hospital-1, -2, -5``."""
    if not names:
        return ""
    return abbreviate_names(names, NAMES_MAX).replace(", hospital-", ", -")
