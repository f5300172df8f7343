"""The scheme of each adversary, as Byzantine and network faults of a scenario.

Sources: Bano et al., Twins: BFT Systems Made Robust (OPODIS 2021); Winter et al., Randomized
Testing of Byzantine Fault Tolerant Algorithms (ByzzFuzz, OOPSLA 2023): rounds in which messages are
lost across a cut, and rounds in which those of liars are changed.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import lru_cache
from itertools import pairwise
from typing import Any, Final, TypeAlias

import numpy as np
from pydantic import TypeAdapter

from tclearn.config.faults import Fault, Partition
from tclearn.config.user_code.plugin_refs import is_plugin
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.adversaries.expansion import add_to_first_side, plan_split, plan_splitting
from tclearn.simulation.adversaries.splitting import SEARCH_MAX, minimal_splittings

from .arena import AttackContext

Scheme: TypeAlias = Callable[[AttackContext, int, np.random.Generator], tuple[Fault, ...]]
"""A function that returns the faults of an attack, given its context, turn and random generator."""

_FAULTS: Final[TypeAdapter[tuple[Fault, ...]]] = TypeAdapter(tuple[Fault, ...])

_CUTS_MAX: Final = 4
"""The most partitions that follow each other in one attack."""

_LONGEST_MS: Final = 4000
"""The longest duration of a partition, which exceeds the first timeouts of every protocol."""


def split(arena: AttackContext, turn: int, rng: np.random.Generator) -> tuple[Fault, ...]:
    """Attack with each minimal splitting set in turn, or come closest if the liars are too few.

    The first use of each split is permanent. Later ones heal at a random time, and may drop
    messages.
    """
    deletion = arena.trial.protocol == "scp"
    sets = tuple((name, arena.sets[name]) for name in sorted(arena.sets.keys() - arena.down))
    splittings = _find_splits(sets, arena.faulty, deletion)
    if not splittings:
        return twins(arena, turn, rng)
    faults = add_to_first_side(splittings[turn % len(splittings)], arena.down)
    if turn < len(splittings):
        return faults
    healing = {
        "heal_us": 1000 * int(rng.integers(1, _LONGEST_MS)),
        "drop": rng.random() < 0.3,
    }
    return tuple(e.model_copy(update=healing) if isinstance(e, Partition) else e for e in faults)


@lru_cache(maxsize=8)
def _find_splits(
    sets: tuple[tuple[NodeId, QuorumSet], ...], faulty: int, deletion: bool
) -> Sequence[tuple[Fault, ...]]:
    """The faults of each split that `faulty` liars can cause, or else of their best attempt."""
    trusted = dict(sets)
    if not faulty:
        return ()
    if len(set(trusted.values())) > 1 and len(trusted) <= SEARCH_MAX:
        splittings = minimal_splittings(trusted, deletion=deletion)
        few = [each for each in splittings if len(each.liars) <= faulty]
        if few:
            return [plan_splitting(each, trusted, None, deletion=deletion).faults for each in few]
    return [plan_split(trusted, faulty, deletion=deletion).faults]


def twins(arena: AttackContext, turn: int, rng: np.random.Generator) -> tuple[Fault, ...]:
    """Attack by running each liar twice, under a few random partitions that then heal."""
    liars = arena.liars(turn, rng)
    fault_entries = [{"kind": "twin", "hospital": liar} for liar in liars]
    return _parse_faults(
        [*fault_entries, *_draw_partitions(arena.instances(liars), rng, drop=False)]
    )


def equivocation(arena: AttackContext, turn: int, rng: np.random.Generator) -> tuple[Fault, ...]:
    """Attack by telling half of the peers another value, in one kind of statement or in all."""
    liars = arena.liars(turn, rng)
    kinds = ("statement", *arena.phases)
    what = kinds[turn // max(1, len(arena.placements)) % len(kinds)]
    fault_entries = [{"kind": "equivocate", "hospital": liar, "what": what} for liar in liars]
    cuts = _draw_partitions(arena.hospitals, rng, drop=False) if rng.random() < 0.5 else []
    return _parse_faults([*fault_entries, *cuts])


def mutation(arena: AttackContext, turn: int, rng: np.random.Generator) -> tuple[Fault, ...]:
    """Attack by changing one field in some of the liars' messages."""
    percent = (10, 30, 100)[int(rng.integers(3))]
    fault_entries = _mutations(arena.liars(turn, rng), percent)
    cuts = _draw_partitions(arena.hospitals, rng, drop=False) if rng.random() < 0.5 else []
    return _parse_faults([*fault_entries, *cuts])


def schedules(arena: AttackContext, turn: int, rng: np.random.Generator) -> tuple[Fault, ...]:
    """Attack by dropping messages across successive partitions, and changing those of liars."""
    liars = arena.liars(turn, rng)
    fault_entries = _mutations(liars, int(rng.integers(1, 60)))
    if rng.random() < 0.5:
        fault_entries += [{"kind": "twin", "hospital": liar} for liar in liars]
        return _parse_faults(
            [*fault_entries, *_draw_partitions(arena.instances(liars), rng, drop=True)]
        )
    return _parse_faults([*fault_entries, *_draw_partitions(arena.hospitals, rng, drop=True)])


def choose_scheme(name: str) -> Scheme:
    """The scheme of an adversary: one of `SCHEMES`, or liars who say what a user's file says."""
    if not is_plugin(name):
        return SCHEMES[name]

    def own(arena: AttackContext, turn: int, rng: np.random.Generator) -> tuple[Fault, ...]:
        liars = arena.liars(turn, rng)
        fault_entries = [{"kind": name, "hospital": liar} for liar in liars]
        cuts = _draw_partitions(arena.hospitals, rng, drop=False) if rng.random() < 0.5 else []
        return _parse_faults([*fault_entries, *cuts])

    return own


SCHEMES: Final[Mapping[str, Scheme]] = {
    "split": split,
    "twins": twins,
    "equivocation": equivocation,
    "mutation": mutation,
    "schedules": schedules,
}
"""The scheme of each built-in adversary, by its name."""


def _parse_faults(fault_entries: Sequence[Mapping[str, Any]]) -> tuple[Fault, ...]:
    return _FAULTS.validate_python(tuple(fault_entries))


def _mutations(liars: Sequence[NodeId], percent: int) -> list[dict[str, Any]]:
    return [{"kind": "mutate", "hospital": liar, "probability": f"{percent} %"} for liar in liars]


def _draw_partitions(
    instances: Sequence[str], rng: np.random.Generator, *, drop: bool
) -> list[dict[str, Any]]:
    """Draw a few successive partitions with two sides each; the network heals after the last."""
    count = int(rng.integers(1, _CUTS_MAX + 1))
    longest = _LONGEST_MS if rng.random() < 0.5 else _LONGEST_MS // 20
    ends = np.cumsum([0, *rng.integers(1, longest, size=count)])
    partitions = []
    for start, end in pairwise(map(int, ends)):
        sides = rng.integers(0, 2, size=len(instances))
        groups = [
            [each for each, side in zip(instances, sides, strict=True) if side == wanted]
            for wanted in (0, 1)
        ]
        if all(groups):
            cut = {"groups": groups, "start": f"{start} ms", "heal": f"{end} ms", "drop": drop}
            partitions.append({"kind": "partition", **cut})
    return partitions
