"""The lies that a poisoner tells in its score sheet: `false_scores`, or a custom `poison_scores`.

A lie depends only on the honest sheet, the round and the seed. Colluders can therefore foresee it,
and a resumed run repeats it.
"""

import math
from collections.abc import Sequence

import torch

from tclearn.config.faults import PluginAttack, Poison
from tclearn.config.rng import stream_seed
from tclearn.ledger.format.committee import Sheet

from ....adversaries import FaultTimeline
from ..combination.sheets import encode_scores
from ..plain_updates import PlainUpdate
from ..plugins import Lie, load_lie


def find_lie(faults: FaultTimeline, scorer: str, round_number: int) -> Lie | None:
    """How a hospital changes its scores in a round; None if it gives them honestly."""
    fault = faults.find(Poison, scorer, round_number)
    if fault is not None and fault.false_scores:
        return _favour_poisoned
    return load_lie(fault.file, fault.arguments) if isinstance(fault, PluginAttack) else None


def falsify_sheet(
    sheet: Sheet,
    updates: Sequence[PlainUpdate],
    faults: FaultTimeline,
    round_number: int,
    seed: int,
) -> Sheet:
    """Return the score sheet that a hospital signs: falsified if it lies, else unchanged."""
    lie = find_lie(faults, sheet.scorer, round_number)
    if lie is None:
        return sheet
    attackers = faults.find_by_hospital(Poison, round_number)
    poisoned = torch.tensor([update.author in attackers for update in updates], dtype=torch.bool)
    rng = torch.Generator().manual_seed(
        stream_seed(seed, sheet.scorer, "poison-scores", round_number)
    )
    return Sheet(sheet.scorer, encode_scores(lie(torch.tensor(sheet.scores), poisoned, rng)))


def _favour_poisoned(_: torch.Tensor, poisoned: torch.Tensor, __: torch.Generator) -> torch.Tensor:
    return torch.where(poisoned, math.inf, -math.inf)
