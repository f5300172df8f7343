"""Optional parts of a norm rule: the adaptive bound and the search for a poisoner.

    adaptive    {steps, factor, quantile}
    search      {after, rounds, tolerance}

Source: docs/spec/quiet-attackers.md; docs/spec/ledger-format.md.
"""

from dataclasses import dataclass
from typing import Annotated, Final

from .scalars import Positive

_MILLION: Final = 1_000_000

STEPS_MAX: Final = 1000
"""The maximum number of steps from the ceiling of an adaptive bound to its floor."""
DIRECTION_NORM_MAX: Final = 2048
"""The largest norm of a direction's integers, in the proof editions that truncate it to int8."""


@dataclass(frozen=True, slots=True)
class AdaptiveRule:
    """A norm bound that adapts to a quantile of the updates' norms.

    It starts at its *ceiling*, and at step k it is the ceiling divided by factor^k.

    Proofs are about integers and keep their bound B; a step changes the scale of the integers.
    """

    step_count: Annotated[int, "steps", range(1, STEPS_MAX + 1)]
    """The number of the last step, at which the bound reaches its floor."""
    factor_ppm: Annotated[int, "factor", range(_MILLION + 1, 10 * _MILLION + 1)]
    """The ratio of the bounds of two neighbouring steps, in millionths."""
    quantile_ppm: Annotated[int, "quantile", range(1, _MILLION)]
    """The share of updates that should be shorter than the bound, in millionths."""

    def step_after(self, step: int, short_count: int, author_count: int) -> int:
        """Return the bound's next step, if `short_count` authors reported an update below it."""
        surplus = short_count * _MILLION - author_count * self.quantile_ppm
        if surplus > 0:
            step += 1  # too many updates were short, so the bound falls
        elif surplus < 0:
            step -= 1
        return min(max(step, 0), self.step_count)

    def share_at(self, step: int) -> float:
        """The norm bound at a step, as a fraction of its ceiling; one exactly rounded division."""
        return float(_MILLION**step / self.factor_ppm**step)


@dataclass(frozen=True, slots=True)
class SearchRule:
    """When and how the coalition searches for a poisoner: see `ledger.poisoner_search`."""

    after: Positive
    """The number of consecutive rejected models that starts a search."""
    round_count: Annotated[Positive, "rounds"]
    """Rounds for which a suspect is suspended, or direction proofs are required."""
    tolerance_ppm: Annotated[int, "tolerance", range(_MILLION + 1)]
    """How far an update may go against the direction, in millionths of the norm bound."""

    def offset(self, bound: int, direction_norm: int) -> int:
        """The slack t in the condition <direction, update> + t >= 0, for an exact direction."""
        return self.tolerance_ppm * bound * direction_norm // _MILLION
