"""Lists and mutates the attack plans that a given number of attackers can use in a scenario.

`search` takes its candidates from a `PlanSpace`. Attackers are usually placed as the leaders of the
first or the last rounds. A leader can also *hide* honest updates, showing only a few of them to the
aggregation rule.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from itertools import combinations, product
from math import copysign
from random import Random
from typing import Any, Final

from tclearn.config.scenario import Scenario
from tclearn.crypto.keys.identity import NodeId

from .attacks import PARTIAL, STRENGTH_KEYS, AttackPlan, Hiding, Role

STRENGTH_MIN: Final = 0.01
STRENGTH_MAX: Final = 10_000
_ORDERS: Final = ("first", "longest", "shortest")
_SHOWS_MAX: Final = 5
"""The most honest updates that a hiding leader shows in the plans of `list_hidings`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class PlanSpace:
    """The plans that a fixed number of attackers can follow in a scenario."""

    count: int
    """The number of attackers."""
    scenario: Scenario
    """The scenario without attackers."""
    leaders: tuple[NodeId, ...]
    """The leader of each round of an honest run."""
    roles: tuple[Role, ...]
    """The built-in and declared attacks that the scenario allows, the usually strongest first."""
    may_hide: bool
    """Whether a leader can hide updates."""
    may_reject: bool
    """Whether attackers may vote to reject, because they are too few to block every model.

    Blocking every model is measured separately, as the `reject` threshold.
    """
    rng: Random

    @property
    def hospitals(self) -> tuple[NodeId, ...]:
        """All hospitals."""
        return self.scenario.hospitals

    @property
    def first_leaders(self) -> tuple[NodeId, ...]:
        """The team that leads the first rounds, while validation still rejects few models."""
        return self.fill_team(self.leaders)

    @property
    def last_leaders(self) -> tuple[NodeId, ...]:
        """The attackers that lead the last rounds, whose harm no later round repairs."""
        return self.fill_team(self.leaders[::-1])

    @property
    def placements(self) -> tuple[tuple[NodeId, ...], ...]:
        """Three teams to try: the last leaders, the first leaders, and the first plus the last."""
        both_ends = self.fill_team((*self.leaders[:1], *self.leaders[::-1]))
        return self.last_leaders, self.first_leaders, both_ends

    def list_single_role_plans(self, level_count: int) -> Iterator[AttackPlan]:
        """Yield plans in which the first leaders share a role, each at `level_count` strengths."""
        for role in self._list_roles(level_count, self.rng.random()):
            hidings = () if role.name in PARTIAL else (self._draw_hiding(), self._draw_hiding())
            for hiding in (None, *hidings):
                yield AttackPlan.with_same_role(replace(role, hiding=hiding), self.first_leaders)

    def list_pairs(self, level_count: int, shift: float) -> Iterator[AttackPlan]:
        """Yield a plan for each pair of roles, divided among two or more first leaders."""
        # The variants of the partial attacks would triple the number of pairs.
        whole_roles = [
            role for role in self._list_roles(level_count, shift) if role.name not in PARTIAL
        ]
        for pair in combinations(whole_roles, 2):
            hiding = self.rng.choice((None, self._draw_hiding()))
            role_pair = [replace(role, hiding=hiding) for role in self.rng.sample(pair, 2)]
            split = self.rng.randrange(1, self.count)
            roles = [role_pair[0]] * split + [role_pair[1]] * (self.count - split)
            yield AttackPlan.assign(self.first_leaders, roles)

    def list_hidings(self) -> Iterator[AttackPlan]:
        """Yield each way in which the first leaders can hide honest updates.

        Each is combined with the weakest and the strongest version of every attack.
        """
        role_names = (role.name for role in self.roles)
        names = [name for name in role_names if name in STRENGTH_KEYS and name not in PARTIAL]
        counts = range(1, min(_SHOWS_MAX, len(self.hospitals) - self.count) + 1)
        hidings = [Hiding(shown_count, order) for order in _ORDERS for shown_count in counts]
        for name, strength, hiding in product(names, (STRENGTH_MIN, STRENGTH_MAX), hidings):
            yield AttackPlan.with_same_role(Role(name, strength, hiding=hiding), self.first_leaders)

    def change(self, plan: AttackPlan) -> AttackPlan:
        """Mutate a plan: give it other hospitals, or change one choice of one or all attackers."""
        rng = self.rng
        if rng.random() < 1 / 6:
            hospitals = rng.choice((*self.placements, self.hospitals))
            return AttackPlan.assign(rng.sample(hospitals, self.count), plan.roles)
        attacker_index = rng.randrange(self.count)
        changes = self._draw_changes(plan.roles[attacker_index], plan)
        indices = rng.choice(([attacker_index], range(self.count)))
        roles = [
            replace(role, **changes) if index in indices else role
            for index, role in enumerate(plan.roles)
        ]
        return AttackPlan.assign(plan.hospitals, roles)

    def resize(self, plan: AttackPlan) -> AttackPlan:
        """Fit a plan to `count` attackers: drop some, or add last leaders in its last role."""
        added_roles = [plan.roles[-1]] * (self.count - len(plan.roles))
        hospitals = self.fill_team((*plan.hospitals, *self.leaders[::-1]))
        return AttackPlan.assign(hospitals, (*plan.roles[: self.count], *added_roles))

    def adopt(self, plan: AttackPlan, origin: "PlanSpace") -> AttackPlan:
        """Translate a plan from another space, matching hospitals by their order as leaders."""
        turns = (dict.fromkeys((*space.leaders, *space.hospitals)) for space in (origin, self))
        counterparts = dict(zip(*turns, strict=True))
        return AttackPlan.assign(
            [counterparts[hospital] for hospital in plan.hospitals], plan.roles
        )

    def fill_team(self, preferred: Sequence[NodeId]) -> tuple[NodeId, ...]:
        """Return `count` attackers: the `preferred` hospitals first, then any others."""
        return tuple(dict.fromkeys((*preferred, *self.hospitals)))[: self.count]

    def _list_roles(self, level_count: int, shift: float) -> list[Role]:
        """Each attack at strengths on a logarithmic grid, shifted by a fraction of its step."""
        exponents = [(level + shift) / level_count for level in range(level_count)]
        ratio = STRENGTH_MAX / STRENGTH_MIN
        grid = [_round(STRENGTH_MIN * ratio**exponent) for exponent in exponents]
        scalable_roles = [role for role in self.roles if role.is_scalable]
        roles = [replace(role, strength=strength) for role in scalable_roles for strength in grid]
        roles += [role for role in self.roles if role not in scalable_roles]
        return list(dict.fromkeys(roles))

    def _draw_hiding(self) -> Hiding | None:
        if not self.may_hide:
            return None
        # Small numbers are likelier, since each shown update then changes the most.
        honest_count = len(self.hospitals) - self.count
        shown_count = int((honest_count + 1) ** self.rng.random()) - 1
        return Hiding(shown_count, self.rng.choice(_ORDERS))

    def _draw_changes(self, role: Role, plan: AttackPlan) -> dict[str, Any]:
        """Draw a random mutation of one aspect of a role, as new values for its fields."""
        rng = self.rng
        verdicts = ["accept", "honest", *(["reject"] if self.may_reject else [])]
        variants = [rng.choice(self._list_roles(2, rng.random())), rng.choice(plan.roles)]
        if role.is_scalable:
            factors = (10 ** rng.gauss(0, decades) for decades in (0.2, 0.6))
            strength = float(role.strength or 1)
            variants += [replace(role, strength=_round(strength * factor)) for factor in factors]
        options: list[dict[str, Any]] = [
            *(
                {"name": variant.name, "strength": variant.strength, "settings": variant.settings}
                for variant in variants
            ),
            {"first_round": rng.randint(1, len(self.leaders))},
            {"verdict": rng.choice(verdicts)},
            {"hiding": self._draw_hiding()},
            {"hiding": None},
        ]
        if self.scenario.has_scoring:
            options.append({"lies": not role.lies})
        return rng.choice(options)


def _round(strength: float) -> float:
    """Clip a strength's magnitude and round it to two digits; the sign stays (ALIE needs it)."""
    size = float(f"{min(max(abs(strength), STRENGTH_MIN), STRENGTH_MAX):.2g}")
    return copysign(size, strength)
