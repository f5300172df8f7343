"""The `sabotage` fault: hospitals that exploit secure aggregation to make its rounds fail.

Each class replaces an honest one while the fault is active, so honest code knows no tactic. Start
with `saboteur`, which all of them share. Source: docs/spec/secure-aggregation.md, sabotage.
"""

from .epochs import SabotagedExchange
from .saboteur import is_sabotaging
from .unmasking import SabotagedUnmasking
from .updates import SabotagedEncryption, SabotagedMasking

__all__ = [
    "SabotagedEncryption",
    "SabotagedExchange",
    "SabotagedMasking",
    "SabotagedUnmasking",
    "is_sabotaging",
]
