"""The settings that let a quorum train although hospitals are absent, and what each gives up.

A defence or an encrypted sum may need more updates than a quorum has members. The ledger then goes
on, but every round of the outage is lost. So is every round without the holder of a single key.
"""

import json
from collections.abc import Collection, Iterable, Iterator
from itertools import product
from typing import NamedTuple

from tclearn.config.faults import Crash, Fault, Silence
from tclearn.config.faults.windows import Span
from tclearn.config.scenario import Scenario
from tclearn.ledger.format.selection import count_tolerated


class Remedy(NamedTuple):
    """A change that lets training go on."""

    words: str
    """An explanation of why there were too few updates, and of the change's drawback."""
    settings: tuple[str, ...]
    """The change, as ``--set`` takes it; empty if no setting helps."""


def count_absent_at_once(missing: Collection[str], faults: Iterable[Fault]) -> int:
    """Count the most `missing` hospitals that were down at the same time.

    A hospital without any known outage always counts as down.
    """
    outages = [fault for fault in _list_outages(faults) if fault.hospital in missing]
    unexplained = set(missing) - {outage.hospital for outage in outages}
    # The overlap is largest where some outage begins, in rounds and in time.
    starts = product(
        {outage.rounds.first for outage in outages}, {outage.period.start_us for outage in outages}
    )
    moments = (Span(round_number, time_us, time_us) for round_number, time_us in starts)
    absent = ({outage.hospital for outage in outages if outage.meets(moment)} for moment in moments)
    return len(unexplained) + max(map(len, absent), default=0)


def remedy_rule(scenario: Scenario, absent_count: int) -> Remedy:
    """Return the mildest change that lets the rule or filter work with the available updates."""
    count = len(scenario.founders)
    tolerated = count_tolerated(count)
    if absent_count <= tolerated and (settings := tuple(_relax_defence(scenario, absent_count))):
        return Remedy(f"with other settings, the defence can do without {absent_count}", settings)
    return Remedy(
        f"the defence allows at most {tolerated} of {count} hospitals to be absent, and one more "
        "for every three that join; without it any quorum can train, but only the votes and a "
        "norm bound limit poison",
        tuple(_remove_defence(scenario)),
    )


def remedy_sum(scenario: Scenario, absent_count: int) -> Remedy:
    """The change that lets the hospitals that are present form a masked or encrypted sum."""
    from tclearn.simulation.coalition.learning.combination.sum_sizes import count_encrypted_min

    count = len(scenario.founders)
    protection = scenario.protection
    present_count = count - absent_count
    terms_min = count_encrypted_min(scenario)
    drawbacks = []
    settings = []
    if protection is not None and protection.encrypts and present_count >= terms_min:
        if (protection.openers or 0) > present_count:
            drawbacks.append("fewer decryptors suffice, but withstand fewer colluders")
            settings.append(f"protection.openers={present_count}")
        if scenario.has_guide and absent_count > count_tolerated(count):
            drawbacks.append(
                "without the reference update fewer suffice, but poison does more harm"
            )
            settings += _remove_defence(scenario)
    words = "; ".join(drawbacks) or "a smaller sum would expose its updates, so more must take part"
    return Remedy(words, tuple(settings))


def remedy_key(scenario: Scenario, faults: Iterable[Fault]) -> Remedy | None:
    """The change that opens sums without the holder of a single key; None if it had no outage."""
    from tclearn.simulation.coalition.learning.combination.sum_sizes import find_key_holder

    protection = scenario.protection
    if protection is None or protection.aggregation != "he-single-key":
        return None
    holder = find_key_holder(scenario)
    if all(outage.hospital != holder for outage in _list_outages(faults)):
        return None
    words = f"only {holder} has the key, and it was absent; a shared key needs no single hospital"
    # `--set` cannot remove `holder` alone, so the whole section is replaced.
    section = protection.model_dump(mode="json", exclude_defaults=True, exclude={"holder"})
    section["aggregation"] = "he-threshold"
    return Remedy(words, (f"protection={json.dumps(section)}",))


def _list_outages(faults: Iterable[Fault]) -> list[Crash | Silence]:
    return [fault for fault in faults if isinstance(fault, Crash | Silence)]


def _relax_defence(scenario: Scenario, absent_count: int) -> Iterator[str]:
    """Yield settings for a defence that asks for more than its minimum of updates."""
    present_count = len(scenario.founders) - absent_count
    outnumbered_max = (present_count - 1) // 2
    if scenario.training.is_sampled:
        yield "training.fraction=100 %"
    if scenario.selection is not None and (scenario.selection.leave_out or 0) > outnumbered_max:
        yield f"selection.leave_out={outnumbered_max}"
    if (combination := scenario.combination) is None:
        return
    total = len(scenario.hospitals)
    faulty_count = min(combination.declared_faulty, outnumbered_max)
    while faulty_count and combination.count_updates_min(total, faulty_count) > present_count:
        faulty_count -= 1
    if faulty_count < combination.declared_faulty:
        yield f"combination.declared_faulty={faulty_count}"


def _remove_defence(scenario: Scenario) -> Iterator[str]:
    for section in ("selection", "admission", "combination"):
        if getattr(scenario, section) is not None:
            yield f"{section}=none"
    if scenario.proof is not None and scenario.has_guide:
        yield "proof.guide=none"
        yield f"proof.norm_bound={scenario.proof.norm_bound:g}"  # only a guide has a default
