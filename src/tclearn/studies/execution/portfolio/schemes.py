"""Generates the Byzantine and network faults with which each adversary attacks.

A scheme is a function that turns the attack's number and a random generator into a list of faults.
*Liars* are the Byzantine hospitals, and a *cut* is a network partition.

Sources: Bano et al., Twins: BFT Systems Made Robust (OPODIS 2021); Winter et al., Randomized
Testing of Byzantine Fault Tolerant Algorithms (ByzzFuzz, OOPSLA 2023): rounds in which messages are
lost across a cut, and rounds in which those of liars are changed.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import lru_cache
from itertools import pairwise
from typing import Any, Final, TypeAlias

import numpy as np

from tclearn.config.faults import Fault, Partition
from tclearn.config.user_code.plugin_refs import is_plugin
from tclearn.consensus.quorums.sets import QuorumSet
from tclearn.crypto.keys.identity import NodeId
from tclearn.simulation.adversaries.expansion import add_to_first_side, plan_split, plan_splitting
from tclearn.simulation.adversaries.splitting import SEARCH_MAX, minimal_splittings

from ..task import parse_faults
from .arena import AttackContext

Scheme: TypeAlias = Callable[[AttackContext, int, np.random.Generator], tuple[Fault, ...]]
"""A function that returns the faults of an attack, given its context, turn and random generator."""


_CUTS_MAX: Final = 4
"""The most partitions that follow each other in one attack."""

_LONGEST_MS: Final = 4000
"""The longest duration of a partition, which exceeds the first timeouts of every protocol."""


def split(context: AttackContext, turn: int, rng: np.random.Generator) -> tuple[Fault, ...]:
    """Attack with each minimal splitting set in turn, or come closest if the liars are too few.

    The first use of each split is permanent. Later ones heal at a random time, and may drop
    messages.
    """
    deletion = context.trial.protocol == "scp"
    sets = tuple((name, context.sets[name]) for name in sorted(context.sets.keys() - context.down))
    splittings = _find_splits(sets, context.faulty, deletion)
    if not splittings:
        return twins(context, turn, rng)
    faults = add_to_first_side(splittings[turn % len(splittings)], context.down)
    if turn < len(splittings):
        return faults
    healing = {
        "heal_us": 1000 * int(rng.integers(1, _LONGEST_MS)),
        "drop": rng.random() < 0.3,
    }
    return tuple(
        fault.model_copy(update=healing) if isinstance(fault, Partition) else fault
        for fault in faults
    )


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
        feasible = [splitting for splitting in splittings if len(splitting.liars) <= faulty]
        if feasible:
            return [
                plan_splitting(splitting, trusted, None, deletion=deletion).faults
                for splitting in feasible
            ]
    return [plan_split(trusted, faulty, deletion=deletion).faults]


def twins(context: AttackContext, turn: int, rng: np.random.Generator) -> tuple[Fault, ...]:
    """Attack by running each liar twice, under a few random partitions that then heal."""
    liars = context.liars(turn, rng)
    fault_entries = [{"kind": "twin", "hospital": liar} for liar in liars]
    return parse_faults(
        [*fault_entries, *_draw_partitions(context.instances(liars), rng, drop=False)]
    )


def equivocation(context: AttackContext, turn: int, rng: np.random.Generator) -> tuple[Fault, ...]:
    """Attack by telling half of the peers another value, in one kind of statement or in all."""
    liars = context.liars(turn, rng)
    kinds = ("statement", *context.phases)
    what = kinds[turn // max(1, len(context.placements)) % len(kinds)]
    fault_entries = [{"kind": "equivocate", "hospital": liar, "what": what} for liar in liars]
    cuts = _draw_partitions(context.hospitals, rng, drop=False) if rng.random() < 0.5 else []
    return parse_faults([*fault_entries, *cuts])


def mutation(context: AttackContext, turn: int, rng: np.random.Generator) -> tuple[Fault, ...]:
    """Attack by changing one field in some of the liars' messages."""
    percent = (10, 30, 100)[int(rng.integers(3))]
    fault_entries = _mutations(context.liars(turn, rng), percent)
    cuts = _draw_partitions(context.hospitals, rng, drop=False) if rng.random() < 0.5 else []
    return parse_faults([*fault_entries, *cuts])


def schedules(context: AttackContext, turn: int, rng: np.random.Generator) -> tuple[Fault, ...]:
    """Attack by dropping messages across successive partitions, and changing those of liars."""
    liars = context.liars(turn, rng)
    fault_entries = _mutations(liars, int(rng.integers(1, 60)))
    if rng.random() < 0.5:
        fault_entries += [{"kind": "twin", "hospital": liar} for liar in liars]
        return parse_faults(
            [*fault_entries, *_draw_partitions(context.instances(liars), rng, drop=True)]
        )
    return parse_faults([*fault_entries, *_draw_partitions(context.hospitals, rng, drop=True)])


def choose_scheme(name: str) -> Scheme:
    """Return an adversary's fault generator: one of `SCHEMES`, or one for a custom adversary."""
    if not is_plugin(name):
        return SCHEMES[name]

    def custom_scheme(
        context: AttackContext, turn: int, rng: np.random.Generator
    ) -> tuple[Fault, ...]:
        liars = context.liars(turn, rng)
        fault_entries = [{"kind": name, "hospital": liar} for liar in liars]
        cuts = _draw_partitions(context.hospitals, rng, drop=False) if rng.random() < 0.5 else []
        return parse_faults([*fault_entries, *cuts])

    return custom_scheme


SCHEMES: Final[Mapping[str, Scheme]] = {
    "split": split,
    "twins": twins,
    "equivocation": equivocation,
    "mutation": mutation,
    "schedules": schedules,
}
"""The scheme of each built-in adversary, by its name."""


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
            [instance for instance, side in zip(instances, sides, strict=True) if side == wanted]
            for wanted in (0, 1)
        ]
        if all(groups):
            cut = {"groups": groups, "start": f"{start} ms", "heal": f"{end} ms", "drop": drop}
            partitions.append({"kind": "partition", **cut})
    return partitions
