"""Which faulty hospitals halt, outvote or split a coalition.

With quorums of q among n hospitals, n - q + 1 halt it, q outvote the others, and 2q - n split it.
A hospital that is down lowers n, but not q.
"""

from collections.abc import Mapping, Set
from fractions import Fraction
from functools import cached_property, lru_cache
from itertools import combinations
from math import comb, floor
from typing import Final, Literal, TypeAlias

from tclearn.config.scenario import Scenario
from tclearn.config.schema.quorum_sets import DEFAULT
from tclearn.config.schema.sections import ProtocolSection, QuorumSetSection
from tclearn.config.voters import list_first_voters
from tclearn.simulation.engine.network import find_relay_graph

from .formula import AtLeast, blocking, fewest, overlap, satisfies, satisfying_counts, without
from .search import SUBSETS_MAX, Subsets, least_overlap

Power: TypeAlias = Literal["halt", "cut", "outvote", "split"]
"""An attack that faulty hospitals may be able to carry out against a coalition.

They `halt` it if the others contain no quorum, `outvote` it if they contain one themselves, and
`split` it if two quorums share no honest hospital. Crashed relays `cut` it if they halt it, or
leave a hospital no route to any of its running quorums.
"""

Links: TypeAlias = tuple[tuple[str, str], ...]
"""The pairs of hospitals that are linked directly."""

_SHARES: Final = {"majority": "1/2", "two-thirds": "2/3"}

_TRIED_MAX: Final = 50_000
"""The maximum number of sets of faulty hospitals to enumerate."""


class Quorums:
    """The quorums of a coalition."""

    def __init__(self, trust: Mapping[str, AtLeast], *, deletion: bool, links: Links = ()) -> None:
        """Store each hospital's quorum set.

        With `deletion`, a Byzantine node may claim any other quorum set, as in SCP. The `links` are
        only needed for the `cut` power.
        """
        self._links = links
        self._trust = trust
        self._deletion = deletion
        declared = set(trust.values())
        self.common = declared.pop() if len(declared) == 1 else None
        """The quorum set of all hospitals; None if they differ."""

    @property
    def hospitals(self) -> Set[str]:
        """The hospitals that are not down."""
        return self._trust.keys()

    @property
    def has_equal_votes(self) -> bool:
        """Whether all hospitals share one plain quorum set of the form "any q of the n"."""
        common = self.common
        return common is not None and common == AtLeast(common.threshold, frozenset(self._trust))

    def can(self, power: Power, faulty: Set[str]) -> bool | None:
        """Whether the faulty hospitals can halt, outvote or split the coalition.

        The answer is None if the coalition is too large to tell.
        """
        faulty = self.hospitals & faulty
        match power:
            case "halt":
                return not self._count_deciding(self._trust.keys() - faulty)
            case "cut":
                running = self._trust.keys() - faulty
                reached = sum(map(self._count_deciding, self._list_islands(running)))
                return not reached or reached < self._count_deciding(running)
            case "outvote":
                return bool(self._count_deciding(faulty))
            case "split":
                if self.common is None:
                    return None if self._subsets is None else self._subsets.split_by(faulty)
                return self._leaves_two(len(faulty)) and satisfies(faulty, overlap(self.common))

    def share_that_can(self, power: Power, count: int) -> float | None:
        """The share of all sets of `count` hospitals that can do the attack.

        The result is None if there are too many sets to try.
        """
        if self.is_halted:
            return float(power in ("halt", "cut"))
        total = comb(len(self._trust), count)
        if power == "split" and not self._leaves_two(count):
            return 0.0
        if power != "cut" and (common := self.common) is not None:
            formula = {"halt": blocking(common), "outvote": common, "split": overlap(common)}[power]
            return satisfying_counts(formula, len(self._trust))[count] / total
        if total > _TRIED_MAX:
            return None
        outcomes = [self.can(power, set(subset)) for subset in combinations(self._trust, count)]
        return None if None in outcomes else outcomes.count(True) / total

    @cached_property
    def is_halted(self) -> bool:
        """Whether so many hospitals are down that the common quorum set cannot be satisfied."""
        return self.common is not None and not satisfies(self.hospitals, self.common)

    @cached_property
    def fewest_splitting(self) -> int | None:
        """The size of the smallest splitting set; n + 1 if there is none, and None if unknown."""
        never = len(self._trust) + 1
        if self.common is not None:
            needed = fewest(overlap(self.common))
            return needed if self._leaves_two(needed) and not self.is_halted else never
        if self._subsets is None:
            return least_overlap(self._trust, deletion=self._deletion)
        return next((size for size in range(never) if self.share_that_can("split", size)), never)

    @cached_property
    def fewest_blocking(self) -> int:
        """The size of the smallest set that is v-blocking for some hospital."""
        return min(fewest(blocking(formula)) for formula in set(self._trust.values()))

    @cached_property
    def _subsets(self) -> Subsets | None:
        small = 2 ** len(self._trust) <= SUBSETS_MAX
        return Subsets(self._trust, deletion=self._deletion) if small else None

    def _leaves_two(self, liar_count: int) -> bool:
        """Whether at least two hospitals are honest, since a fork needs one on each side."""
        return len(self._trust) - liar_count >= 2

    def _count_deciding(self, hospitals: Set[str]) -> int:
        """The size of the greatest quorum among some hospitals."""
        while hospitals:
            satisfied = {
                hospital for hospital in hospitals if satisfies(hospitals, self._trust[hospital])
            }
            if satisfied == hospitals:
                break
            hospitals = satisfied
        return len(hospitals)

    def _list_islands(self, running: Set[str]) -> set[frozenset[str]]:
        """The groups of running hospitals that can reach each other."""
        islands = {name: frozenset({name}) for name in running}
        for first, second in self._links:
            if first in running and second in running:
                joined = islands[first] | islands[second]
                islands.update(dict.fromkeys(joined, joined))
        return set(islands.values())


def quorum_size(rule: str, hospital_count: int) -> int:
    """The quorum size of a rule that needs more than a share of n: floor(share * n) + 1."""
    return floor(Fraction(_SHARES.get(rule, rule)) * hospital_count) + 1


def quorums_of(scenario: Scenario, down: Set[str] = frozenset()) -> Quorums:
    """The quorums that a scenario declares, among the hospitals that are not `down`.

    If it draws voters, they are the first block's. Each later block has bounds of the same size.
    """
    protocol = scenario.protocol
    names = frozenset(list_first_voters(scenario))
    trust = tuple(
        (name, without(_declared(protocol, name, names), down))
        for name in scenario.hospitals
        if name not in down
    )
    graph = find_relay_graph(scenario)
    links = () if graph is None else tuple(graph.edges)
    return _shared(trust, protocol.announces_quorum_sets, links)


@lru_cache(maxsize=16)
def _shared(trust: tuple[tuple[str, AtLeast], ...], deletion: bool, links: Links) -> Quorums:
    """Return the same `Quorums` for equal quorum sets, so that its searches run only once."""
    return Quorums(dict(trust), deletion=deletion, links=links)


def _declared(protocol: ProtocolSection, hospital: str, names: frozenset[str]) -> AtLeast:
    if protocol.authority is not None:
        return AtLeast(1, frozenset({protocol.authority}))
    if protocol.rule == "quorum-sets":
        return _formula(protocol.quorum_sets.get(hospital) or protocol.quorum_sets[DEFAULT])
    return AtLeast(protocol.quorum or quorum_size(protocol.rule, len(names)), names)


def _formula(section: QuorumSetSection) -> AtLeast:
    inner = tuple(map(_formula, section.inner_sets))
    return AtLeast(section.threshold, frozenset(section.validators), inner)
