"""Analysis of quorum sets: which nodes can halt a network, and which can split it.

Build an ``Fbas`` from the quorum sets, then ask whether two disjoint quorums exist
(``disjoint_quorums``), which sets can agree alone (``minimal_quorums``), which halt the rest by
crashing (``minimal_blocking_sets``), and which split it if they are Byzantine
(``minimal_splitting_sets``). Families are given as orbits of interchangeable nodes with exact
counts. Every search checks a ``Deadline``; on expiry a ``SetFamily`` is marked incomplete, and a
``Minimum`` has proven bounds. All answers are exact; solvers (extra ``solvers``) only make them
faster. Byzantine nodes can announce false quorum sets, as in SCP, unless the ``Fbas`` is built with
``has_fixed_sets``.

Each question is about the network as given. ``satisfiable(fbas)`` restricts it to the nodes that
some quorum contains, and ``core(fbas)`` to the components that contain a quorum. Only splitting
sets differ between the three.

Start with `fbas.py`, which turns sets of nodes into bit masks, and `symmetry.py`, which divides the
nodes into classes. The search in `quorums.py` is the pattern of the others. In all of them, a
``part`` is the mask of a class, and a ``take`` is the mask of its first k nodes.
"""

from .blocking import minimal_blocking_sets, minimum_blocking_set
from .clusters import ClosedForm, common_form, flat
from .deadline import Deadline, never
from .engine import Engine, missing_solvers
from .errors import SolverMissingError, UndecidedError
from .fbas import Fbas, restrict_fbas
from .graph import core, satisfiable
from .grouped import GroupAnalysis, analyse_groups, can_split, minimal_splitting_groups
from .intactness import disjoint_quorums_despite, intact, is_dispensable
from .intersection import disjoint_quorums
from .minimum import Minimum
from .quorums import minimal_quorums, minimum_quorum
from .splitting import minimal_splitting_sets, minimum_splitting_set
from .symmetry import Choice, Orbit, SetFamily
from .unconvinced import find_unconvinced

__all__ = [
    "Choice",
    "ClosedForm",
    "Deadline",
    "Engine",
    "Fbas",
    "GroupAnalysis",
    "Minimum",
    "Orbit",
    "SetFamily",
    "SolverMissingError",
    "UndecidedError",
    "analyse_groups",
    "can_split",
    "common_form",
    "core",
    "disjoint_quorums",
    "disjoint_quorums_despite",
    "find_unconvinced",
    "flat",
    "intact",
    "is_dispensable",
    "minimal_blocking_sets",
    "minimal_quorums",
    "minimal_splitting_groups",
    "minimal_splitting_sets",
    "minimum_blocking_set",
    "minimum_quorum",
    "minimum_splitting_set",
    "missing_solvers",
    "never",
    "restrict_fbas",
    "satisfiable",
]
