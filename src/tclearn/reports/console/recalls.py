"""The rollbacks of a replica as text and JSON."""

from collections.abc import Iterable, Iterator
from dataclasses import asdict
from typing import Any, Final

from tclearn.formatting.humanize import abbreviate_names, percent, plural, seconds
from tclearn.formatting.parts import Facts, Output, Part, bold
from tclearn.ledger.format.recall import CHECKED, TRUSTED, RecallEvidence, RecallGround
from tclearn.simulation.runs.stored.recalls import Rollback

_MEASURES: Final = {
    RecallGround.BACKDOOR: "effect of the trigger on G",
    RecallGround.GLOBAL_HARM: "accuracy on G",
    RecallGround.LOCAL_HARM: "accuracy on the requester's L",
}
_VOTES: Final = {CHECKED: "confirmed by", TRUSTED: "trusted by"}
_HEIGHTS_MAX: Final = 12


def recalls_output(rollbacks: Iterable[Rollback]) -> Output:
    """Show each request for a rollback with its evidence, its outcome and the members concerned."""
    parts: list[Part] = []
    data = []
    for rollback in rollbacks:
        decision = "accepted" if rollback.accepted else "rejected"
        title = f"Height {rollback.height}: back to height {rollback.notice.height}, {decision}"
        parts += ["", bold(title), Facts(list(_facts(rollback)))]
        data.append(_data(rollback))
    return Output(parts[1:] or ["this ledger contains no rollbacks"], data)


def describe_evidence(evidence: RecallEvidence | None) -> str:
    """Describe the evidence for a recall, and say whether other members can reproduce it."""
    if evidence is None:
        return "none recorded"
    if evidence.measured is None:
        measurement = f"the requester disowns its update at height {evidence.tested}"
    else:
        change = " -> ".join(map(percent, evidence.measured))
        measurement = f"{_MEASURES[evidence.ground]} {change} at height {evidence.tested}"
    who = "every member can check it" if evidence.ground.is_checkable else "others cannot verify it"
    return f"{measurement}; {who}"


def _facts(rollback: Rollback) -> Iterator[tuple[str, str]]:
    notice = rollback.notice
    yield "requested by", notice.author
    yield "reason", notice.reason or "-"
    yield "evidence", describe_evidence(notice.recall)
    for basis, nodes in rollback.votes.items():
        yield _VOTES.get(basis, basis), ", ".join(nodes)
    if not rollback.withdrawn:
        return
    heights = abbreviate_names([str(model.height) for model in rollback.withdrawn], _HEIGHTS_MAX)
    yield "withdrawn", f"the models at {heights}; {plural(rollback.rounds_lost, 'round')} lost"
    records = (f"{node} ({count})" for node, count in rollback.records.items())
    yield "trained on", f"the records of {', '.join(records)}"
    yield "held by", ", ".join(rollback.users)
    since = seconds(rollback.withdrawn[0].time_us)
    yield "patients", f"review those assessed from {since} until their hospital recorded this block"
    yield "new keys", ", ".join(rollback.new_keys) or "none"
    if notice.recall is not None and notice.recall.trigger is not None:
        limit = percent(notice.recall.trigger.limit)
        yield "from now on", f"a candidate is rejected if the trigger's effect exceeds {limit}"


def _data(rollback: Rollback) -> dict[str, Any]:
    notice = rollback.notice
    evidence = rollback.notice.recall
    return {
        "height": rollback.height,
        "time_us": rollback.time_us,
        "accepted": rollback.accepted,
        "author": notice.author,
        "reason": notice.reason,
        "back_to": notice.height,
        "evidence": evidence and asdict(evidence) | {"checkable": evidence.ground.is_checkable},
        "votes": rollback.votes,
        "withdrawn": [
            {"height": model.height, "time_us": model.time_us} for model in rollback.withdrawn
        ],
        "rounds_lost": rollback.rounds_lost,
        "records": rollback.records,
        "held_by": rollback.users,
        "new_keys": rollback.new_keys,
    }
