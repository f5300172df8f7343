"""What `tclearn threshold` prints: the answer on one screen, or with all its evidence."""

from collections.abc import Iterator, Mapping
from itertools import takewhile
from typing import Final

from tclearn.formatting.humanize import percent_of_one, plural
from tclearn.formatting.parts import Facts, Part, Span, bold
from tclearn.formatting.shell import quote_word
from tclearn.studies.threshold.result import FaultTolerance, ModelScores, Tolerance

from ..charts.address_space import explain_address_limit
from .model import describe_attack, describe_interval, describe_model, describe_risk, list_plans
from .text import (
    PAGE_FILE,
    PICTURE_FILE,
    UNANIMITY,
    advise,
    compare_with_third,
    describe_evidence,
    describe_fork,
    describe_repeat,
    describe_replay,
    describe_weakest,
    list_caveats,
    tolerance_table,
)
from .votes import tabulate_counts, tabulate_shares

_OWN_FAULTS: Final = "the scenario's faults other than poison were left out"
_STUDIES: Final = ("ledger", "model", "votes")


def tolerance_parts(result: FaultTolerance, *, verbose: bool = False) -> Iterator[Part]:
    """Yield the answer, the thresholds, the real votes, and then the evidence."""
    rows, count = result.thresholds, len(result.scenario.hospitals)
    yield bold(f"{result.scenario.name}: {state_answer(rows, count)}.")
    yield from (compare_with_third(rows, count), "")
    yield tolerance_table(rows, count, result.scores, names_attackers=verbose)
    yield from (UNANIMITY, "")
    if result.votes is not None:
        yield from ((tabulate_counts if verbose else tabulate_shares)(result.votes), "")
    yield from (f"note: {note}" for note in result.notes)
    if verbose:
        yield from _list_details(result)
    else:
        yield Facts(list(_summarise(result)))


def state_answer(thresholds: Mapping[str, Tolerance], hospital_count: int) -> str:
    """What the ledger and the model tolerate, as two clauses."""
    ledger = [each for name, each in thresholds.items() if name != "model"]
    least = min(ledger, key=lambda each: -1 if each.tolerated is None else each.tolerated)
    if least.breaks == 0:
        of_ledger = "the ledger fails without any attacker"
    elif least.tolerated is None:
        of_ledger = "the ledger's threshold is undecided"
    else:
        verb = "may tolerate" if any(each.provisional for each in ledger) else "tolerates"
        hospitals = plural(least.tolerated, "malicious hospital")
        of_ledger = f"the ledger {verb} {hospitals} of {least.member_count or hospital_count}"
    return f"{of_ledger}; {_state_model(thresholds['model'])}"


def _state_model(model: Tolerance) -> str:
    if model.tolerated is None:
        return "the model was not measured"
    if model.is_void:
        return "the model's threshold is unknown"
    least, most = model.tolerated_here or (model.tolerated, model.tolerated)
    if model.decided and least < most:
        return f"on these data, the model tolerates at least {least}"
    if model.decided:
        return f"on these data, the model tolerates {model.tolerated or 'none'}"
    if least == most:
        return f"on these data, the model may tolerate {least or 'none'}"
    return f"on these data, the model may tolerate {least} to {most}"


def _summarise(result: FaultTolerance) -> Iterator[tuple[str, str]]:
    """The harm to the model, all that went wrong or limits a row, and the next step."""
    yield from _summarise_model(result.scores)
    yield from list_caveats(result)
    if (run := result.fork_run) is not None and not (run.forked and run.culprits):
        yield "fork", describe_fork(run, result.path)
    if result.thresholds["halt"].scenario_file is None:
        yield from describe_replay(result.thresholds["halt"])
    yield from describe_repeat(result.thresholds, result.path)
    yield from (("next", line) for line in advise(result, is_brief=True).splitlines())
    page = explain_address_limit() or f"See {result.path / PAGE_FILE}, or use --verbose."
    limit = "Worse attacks may exist"
    if any(each.kind != "poison" for each in result.scenario.faults):
        limit += f"; {_OWN_FAULTS}"
    yield "more", f"{limit}. {page}"


def _summarise_model(scores: ModelScores | None) -> Iterator[tuple[str, str]]:
    if scores is None or scores.honest is None or not scores.drops:
        yield from describe_model(scores)
        return
    drop = next((each for each in scores.drops if each.value > scores.margin), scores.drops[-1])
    change = f"from {percent_of_one(scores.honest)} to {percent_of_one(scores.honest - drop.value)}"
    metric = scores.metric or "score"
    seeds = plural(scores.seeds, "seed")
    yield "model", f"{metric} on T goes {change} ({seeds}) under {describe_attack(drop)}"
    # The answer rests on the most attackers that are tolerated or, without any, on the first.
    fewer = takewhile(lambda drop: drop.searched and drop.value <= scores.margin, scores.drops)
    *_, decisive = scores.drops[0], *fewer
    yield "model", describe_risk(decisive, scores)
    if decisive.low_here is not None:
        interval = describe_interval(decisive.low, decisive.high)
        yield "others", f"for other patients, the interval is {interval}"
    framing = [e for e in scores.drops if e.quarantined_honest > scores.quarantined_honest]
    if framing:
        attackers = plural(len(framing[0].hospitals), "attacker")
        yield "model", f"{attackers} can have an honest hospital quarantined"
    if scores.confirmed is False:
        yield "model", "an encrypted run gave another score, so do not rely on this row"


def _list_details(result: FaultTolerance) -> Iterator[Part]:
    """The evidence, the files, the plans, and the weakest point with advice."""
    rows = list(describe_evidence(result, result.path))
    if result.scenario.faults:
        rows.append(("faults", _OWN_FAULTS))
    files = (result.path / f"{name}.yaml" for name in _STUDIES)
    studies = (quote_word(str(file)) for file in files if file.exists())
    rows.append(("studies", ", ".join(studies)))
    if obstacle := explain_address_limit():
        rows.append(("picture", obstacle))
    else:
        rows.append(("picture", str(result.path / PICTURE_FILE)))
        rows.append(("page", str(result.path / PAGE_FILE)))
    yield from (Facts(rows), "")
    for heading, faults in list_plans(result.scores):
        yield f"{heading}, to repeat in a scenario:"
        yield from (Span(line, code=True) for line in faults.splitlines())
        yield ""
    yield describe_weakest(result)
    yield from advise(result).splitlines()
