"""Describes how a run ended, for both the terminal and the HTML report.

An attacker is *convicted* only if its own signatures prove misconduct, so a hospital that merely
poisons is not. *Intact* is SCP's term for the hospitals to which its guarantees still apply.
"""

from collections import defaultdict
from collections.abc import Iterator
from typing import Final

from tclearn.analysis.ending.run_ending import LedgerStatus, RunEnding
from tclearn.analysis.history.reasons import join_hospitals
from tclearn.analysis.history.run_slots import explain_halt
from tclearn.config.faults import Poison, Silence, twin_of
from tclearn.formatting.humanize import plural
from tclearn.simulation.adversaries.expansion import splits_committee
from tclearn.simulation.runs.reading.results import RunResult

from .accounts_part import expand_acted_faults
from .poisoning import describe_attacks, name_or_count

_LEDGER_WORDS: Final = {
    LedgerStatus.COMPLETE: "the ledger reached its end",
    LedgerStatus.FORKED: "the ledger forked",
    LedgerStatus.HALTED: "the ledger halted",
    LedgerStatus.BLOCKED: "no proposal passes any more",
    LedgerStatus.UNFINISHED: "the simulated time ran out",
    LedgerStatus.INTERRUPTED: "the run did not finish",
    LedgerStatus.UNKNOWN: "a fork is not ruled out",
}
_ATTACK_PHRASES: Final = {
    "silence": "fell silent",
    "twin": "ran a second node (a twin) with the same key",
    "equivocate": "sent contradictory messages",
    "bias": "voted regardless of the model",
    "collude": "colluded",
    "ignore-consent": "trained on withdrawn records",
}


def describe_ledger_status(ending: RunEnding) -> str:
    """Say in a clause what became of the ledger."""
    words = _LEDGER_WORDS[ending.ledger]
    rounds = ending.rounds
    if ending.left_behind:
        return f"a quorum finished and left {name_or_count(ending.left_behind, 'hospital')} behind"
    if rounds is not None and ending.ledger in (LedgerStatus.HALTED, LedgerStatus.UNFINISHED):
        if rounds.decided == rounds.planned:
            return f"{words} after the last round, before the end block"
        return f"{words} after {rounds.decided} of {plural(rounds.planned, 'round')}"
    return words


def describe_disagreement(run: RunResult) -> Iterator[str]:
    """Yield a sentence on who was misled and whether the intact hospitals agree, if any differ."""
    disagreement = run.facts.disagreement
    if disagreement is None:
        return
    if (
        disagreement.is_recorded
        and not disagreement.intact
        and not run.scenario.protocol.quorum_sets
    ):
        return  # under one threshold for all, the two quorums of the fork say everything

    clauses = []
    if disagreement.misled:
        verb = "was" if len(disagreement.misled) == 1 else "were"
        clauses.append(
            f"{join_hospitals(disagreement.misled)} {verb} misled into deciding another block"
        )
    if disagreement.intact is None:
        clauses.append("the search for intact hospitals reached its limit")
    elif disagreement.intact:
        verb = "agree" if disagreement.do_intact_agree else "disagree"
        clauses.append(f"the intact hospitals ({join_hospitals(disagreement.intact)}) {verb}")
        if not disagreement.do_intact_agree:
            clauses.append("their agreement is guaranteed only if all quorums intersect")
    else:
        clauses.append("no hospital is intact, so agreement is not guaranteed")
    yield "; ".join(clauses)


def explain_waits(run: RunResult, ending: RunEnding) -> tuple[str, ...]:
    """Say why hospitals still waited when the run stopped, as far as its trace tells."""
    if ending.ledger in (LedgerStatus.HALTED, LedgerStatus.UNFINISHED) or ending.left_behind:
        return explain_halt(run)
    return ()


def describe_attacker_actions(run: RunResult, ending: RunEnding) -> Iterator[str]:
    """Yield a clause for each kind of attack that took place."""
    yield from describe_attacks(run.facts, ending, _find_impersonated(run))
    for kind, names in _group_attackers(run).items():
        if kind not in ("poison", "hide"):  # `describe_attacks` tells their outcome too
            deed = _ATTACK_PHRASES.get(kind, f"broke the protocol ({kind})")
            yield f"{name_or_count(list(names), 'hospital')} {deed}"


def describe_silences(run: RunResult) -> Iterator[str]:
    """Yield a clause on the hospitals that only fell silent, which is an outage and no attack."""
    silent = (fault.hospital for fault in expand_acted_faults(run) if isinstance(fault, Silence))
    attackers = list_attackers(run)
    if run.facts.accounts and (names := [name for name in silent if name not in attackers]):
        yield f"{name_or_count(list(dict.fromkeys(names)), 'hospital')} fell silent"


def describe_convictions(run: RunResult, ending: RunEnding) -> Iterator[str]:
    """Yield a clause on the convicted hospitals, and say why other attackers are not."""
    if ending.convicted:
        yield f"signed evidence convicts {name_or_count(ending.convicted, 'hospital')}"
    yield from _explain_unconvicted(run, ending)


def _explain_unconvicted(run: RunResult, ending: RunEnding) -> Iterator[str]:
    """Yield clauses that say why some attackers are not convicted."""
    if owners := _find_impersonated(run):
        yield f"a thief signed poison with the key of {name_or_count(sorted(owners), 'hospital')}"
    unconvicted = [name for name in list_attackers(run) if name not in ending.convicted]
    poisoners = [name for name in unconvicted if _only_poisons(run, name)]
    if poisoners:
        who = name_or_count(poisoners, "hospital")
        yield f"{who} validated honestly, and a bad update proves no misconduct"
    if others := [name for name in unconvicted if name not in poisoners]:
        yield f"no signed evidence implicates {name_or_count(others, 'hospital')}"


def list_attackers(run: RunResult) -> list[str]:
    """Return the hospitals that did attack, except those whose stolen key merely signed poison."""
    victims = {name for name in _find_impersonated(run) if _only_poisons(run, name)}
    acting = dict.fromkeys(name for names in _group_attackers(run).values() for name in names)
    return [name for name in acting if name not in victims]


def _find_impersonated(run: RunResult) -> set[str]:
    faults = expand_acted_faults(run)
    return {fault.hospital for fault in faults if isinstance(fault, Poison) and fault.stolen_key}


def _only_poisons(run: RunResult, hospital: str) -> bool:
    faults = (fault for fault in expand_acted_faults(run) if hospital in fault.subjects)
    return not any(fault.lies or fault.kind in _ATTACK_PHRASES for fault in faults)


def _group_attackers(run: RunResult) -> dict[str, dict[str, None]]:
    """The hospitals whose attacks have acted, in order, by the kind of fault."""
    by_kind = defaultdict[str, dict[str, None]](dict)
    accounts = run.facts.accounts
    for fault in expand_acted_faults(run) if accounts and accounts.faults else ():
        if fault.lies or fault.kind in ("poison", *_ATTACK_PHRASES):
            by_kind[fault.kind] |= dict.fromkeys(fault.subjects)
    if accounts and splits_committee(run.scenario):  # a dormant twin has no account
        twins = [name for name in by_kind.pop("twin", ()) if twin_of(name) in accounts.hospitals]
        by_kind |= {"twin": dict.fromkeys(twins)} if twins else {}
    silent = by_kind.pop("silence", {})  # alone, that is an outage
    attacking = [name for name in silent if any(name in names for names in by_kind.values())]
    return by_kind | ({"silence": dict.fromkeys(attacking)} if attacking else {})
