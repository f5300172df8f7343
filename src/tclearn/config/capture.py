"""The chance that attackers capture a committee that is drawn by lot.

The number of attackers among k voters is hypergeometric, and every block has a new draw. With a
quorum of q, k - q + 1 attackers halt a committee, 2q - k who control the network fork it, and q
are a quorum by themselves. Elections, stake and convictions change the draw, and so the chances.
"""

import math
from dataclasses import dataclass, replace
from itertools import accumulate
from typing import Final

from .scenario import Scenario
from .schema.quorum_sets import count_quorum

RISK_MAX: Final = 0.01
"""The chance of a failed run below which a committee counts as large enough."""

LOT_ONLY: Final = "elections and stake can change these chances"
"""The caveat that goes with every chance from this module."""


@dataclass(frozen=True, slots=True)
class Lottery:
    """The parameters of a run's committee draws.

    For each block, `voters` of the `hospitals` are drawn with equal chances.
    """

    hospitals: int
    voters: int
    quorum: int
    rounds: int

    @property
    def halting(self) -> int:
        """The fewest voters whose silence leaves no quorum."""
        return self.voters - self.quorum + 1

    @property
    def forking(self) -> int:
        """The fewest voters that two quorums share; 0 if a partition alone can fork the ledger."""
        return max(0, 2 * self.quorum - self.voters)


@dataclass(frozen=True, slots=True)
class Chance:
    """The probability that attackers have enough seats for one kind of failure."""

    block: float
    """The probability for the committee of one block."""
    run: float
    """The probability for at least one committee of the run."""


@dataclass(frozen=True, slots=True)
class Capture:
    """The probabilities that a given number of attackers halt, fork or control a committee.

    The attackers are chosen without looking at the draws.
    """

    attackers: int
    halt: Chance
    """The chance that attackers leave a committee without a quorum; `run` counts the end block."""
    fork: Chance
    """The chance that attackers who control the network can have two blocks decided in a round."""
    quorum: Chance
    """The chance that attackers are a quorum of a committee, and so can have any model accepted."""

    @property
    def risk(self) -> float:
        """The larger of the run's chances of a halt and of a fork."""
        return max(self.halt.run, self.fork.run)


@dataclass(frozen=True, slots=True)
class CaptureRisks:
    """The risks of a scenario's committees. The index of each tuple is the number of attackers."""

    lottery: Lottery
    chances: tuple[Capture, ...]
    safe_committees: tuple[Lottery | None, ...]
    """The smallest committee with a risk below 1 %; None if not even all hospitals are enough."""


def make_lottery(scenario: Scenario) -> Lottery | None:
    """Return the draws of a scenario, or None if all hospitals vote."""
    protocol, names = scenario.protocol, scenario.hospitals
    if protocol.voters is None:
        return None
    return Lottery(len(names), protocol.voters, count_quorum(protocol, names), scenario.rounds)


def compute_capture(lottery: Lottery, attackers: int) -> Capture:
    """Return the chances that `attackers` hospitals capture a committee.

    A crashed hospital keeps its seats, so it counts as an attacker for a halt.
    """
    others = lottery.hospitals - attackers
    own_ways, other_ways = _list_binomials(attackers), _list_binomials(others)
    ways = {
        seats: own_ways[seats] * other_ways[lottery.voters - seats]
        for seats in range(max(0, lottery.voters - others), min(lottery.voters, attackers) + 1)
    }
    total = sum(ways.values())

    def reach(needed: int) -> Chance:
        block = sum(count for seats, count in ways.items() if seats >= needed) / total
        # This is 1 - (1 - block) ** rounds, without rounding a tiny chance to 0.
        run = 1.0 if block == 1 else abs(math.expm1(lottery.rounds * math.log1p(-block)))
        return Chance(block, run)

    # A silent leader leaves the slot of the end block empty, and another committee is drawn.
    halt = reach(lottery.halting)
    led = sum(seats * count for seats, count in ways.items() if seats < lottery.halting)
    at_end = min(1.0, halt.block / (1 - led / (lottery.voters * total)))
    halt = replace(halt, run=halt.run + (1 - halt.run) * at_end)

    fork = reach(lottery.forking) if others >= 2 else Chance(0.0, 0.0)  # one honest on each side
    return Capture(attackers, halt, fork, reach(lottery.quorum))


def list_capture_risks(scenario: Scenario) -> CaptureRisks | None:
    """Return the risks for every number of attackers, or None if all hospitals vote."""
    lottery = make_lottery(scenario)
    if lottery is None:
        return None
    counts = range(lottery.hospitals + 1)

    # More attackers never make a committee safer, so one pass over the sizes serves all numbers.
    safe_committees: list[Lottery | None] = []
    candidates = (_resize(lottery, scenario, voters) for voters in counts[1:])
    candidate = next(candidates, None)
    for attackers in counts:
        while candidate is not None and compute_capture(candidate, attackers).risk >= RISK_MAX:
            candidate = next(candidates, None)
        safe_committees.append(candidate)

    chances = tuple(compute_capture(lottery, attackers) for attackers in counts)
    return CaptureRisks(lottery, chances, tuple(safe_committees))


def _resize(lottery: Lottery, scenario: Scenario, voters: int) -> Lottery:
    """Return the lottery for another committee size, with the quorum that the rule then gives.

    An explicit `protocol.quorum` keeps its share of the voters.
    """
    if scenario.protocol.quorum is None:
        protocol = scenario.protocol.model_copy(update={"voters": voters})
        quorum = count_quorum(protocol, scenario.hospitals)
    else:
        quorum = math.ceil(lottery.quorum * voters / lottery.voters)
    return replace(lottery, voters=voters, quorum=quorum)


def _list_binomials(count: int) -> list[int]:
    """A row of Pascal's triangle, which is much faster than `math.comb` for each entry."""
    return list(accumulate(range(count), lambda ways, k: ways * (count - k) // (k + 1), initial=1))
