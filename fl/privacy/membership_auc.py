"""The AUC of the strongest of several membership inference attacks, and its confidence interval.

A member is compared only with others of its stratum, such as its class and site. Otherwise an
attack that recognises a hospital's mix of patients would seem to recognise the patients.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from math import hypot, pi, sqrt
from typing import Final, NamedTuple

import numpy as np

from ..data.dataset import Labels, Measurements

_Z: Final = 1.96
_CHOICE_FACTOR: Final = sqrt(1 + 1 / pi)
"""The factor by which the standard error grows if each half chooses the attack for the other, and
the two attacks are equally strong and independent, which is the worst case."""


@dataclass(frozen=True, slots=True, eq=False)
class ScoredRecords:
    """The scores that membership inference attacks on one hospital give to some records."""

    scores: Measurements
    """float64[attacks, n]; higher means "member"."""
    strata: Labels
    """The stratum of each record, int64[n]."""
    patients: Labels
    """int64[n], a number that identifies the record's patient in all sets."""


@dataclass(frozen=True, slots=True)
class Membership:
    """How well an attack recognises training records."""

    records: int
    """The number of training records that were compared with similar untrained ones."""
    auc: tuple[float, float, float]
    """How often the training record has the higher score, and the 95 % confidence interval over
    patients. Ties count half, and guessing gives 0.5."""


class _Placements(NamedTuple):
    """DeLong's placement values for the members, or the non-members, of one stratum.

    Each is the share of a record's member/non-member pairs in which the member scores higher.
    """

    wins: Measurements
    """float64[attacks, n]."""
    patients: Labels
    weight: float
    """The number of members for which each record stands."""


_Stratum = tuple[_Placements, _Placements]
"""The placement values of a stratum's members, and those of its non-members."""


def estimate_membership(
    hospitals: Sequence[tuple[ScoredRecords, ScoredRecords]],
) -> Membership | None:
    """Estimate the membership inference AUC from each hospital's members and non-members.

    The result is None if the two have no stratum in common.

    Taking the largest AUC would show a leak where there is none. With several attacks, the patients
    are therefore halved, and each half is scored by the attack that does best on the other half.
    """
    has_choice = any(len(members.scores) > 1 for members, _ in hospitals)
    count = 2 if has_choice else 1
    parts = [
        [stratum for pair in hospitals for stratum in _compare(*pair, part, count)]
        for part in range(count)
    ]
    chosen = [
        (stratum, _find_strongest(other_part))
        for part, other_part in zip(parts, reversed(parts), strict=True)
        for stratum in part
    ]
    if not chosen:
        return None
    members = [(stratum[0], attack) for stratum, attack in chosen]
    others = [(stratum[1], attack) for stratum, attack in chosen]
    wins = np.concatenate([placements.wins[attack] for placements, attack in members])
    auc = float(wins.mean())

    # DeLong et al. (1988). A patient may have several rows, and be compared at several hospitals,
    # so its influences are added before they are squared (Obuchowski, 1997).
    influences = [_sum_influences(side, auc) / len(wins) for side in (members, others)]
    variance = sum(side @ side * len(side) / max(1, len(side) - 1) for side in influences)
    margin = _Z * sqrt(variance) * (_CHOICE_FACTOR if has_choice else 1)

    # Wilson's form keeps the interval from vanishing if a few patients are separated perfectly.
    unseen = _Z**2 / (min(map(len, influences)) + _Z**2)
    middle, spread = (1 - unseen) * auc + unseen / 2, hypot((1 - unseen) * margin, unseen / 2)
    low, high = min(middle - spread, auc - margin), max(middle + spread, auc + margin)
    return Membership(len(wins), (auc, max(0.0, low), min(1.0, high)))


def _compare(
    members: ScoredRecords, others: ScoredRecords, part: int, count: int
) -> Iterator[_Stratum]:
    """Yield the placement values of each stratum with members and non-members in one part.

    The patients are divided into `count` parts, and `part` selects one.
    """
    in_members, in_others = (_divide(records, count) == part for records in (members, others))
    for stratum in np.intersect1d(members.strata[in_members], others.strata[in_others]):
        own = in_members & (members.strata == stratum)
        rivals = in_others & (others.strata == stratum)
        wins = _share_below(members.scores[:, own], others.scores[:, rivals])
        defeats = 1 - _share_below(others.scores[:, rivals], members.scores[:, own])
        yield (
            _Placements(wins, members.patients[own], 1),
            _Placements(defeats, others.patients[rivals], own.sum() / rivals.sum()),
        )


def _divide(records: ScoredRecords, count: int) -> Labels:
    """Assign each record to one of `count` parts, int64[n], by patient and evenly by stratum."""
    _, first_rows, numbers = np.unique(records.patients, return_index=True, return_inverse=True)
    turns = records.strata[first_rows].argsort(kind="stable").argsort()
    return np.asarray(turns[numbers] % count, np.int64)


def _share_below(scores: Measurements, rivals: Measurements) -> Measurements:
    """For each attack and score, the share of the rivals with a lower one; ties count half."""
    halves = [
        ranked.searchsorted(row, "left") + ranked.searchsorted(row, "right")
        for row, ranked in zip(scores, np.sort(rivals), strict=True)
    ]
    return np.asarray(np.stack(halves) / (2 * rivals.shape[1]), np.float64)


def _find_strongest(strata: Sequence[_Stratum]) -> int:
    """The number of the attack with the largest AUC; without any stratum, the first."""
    return int(np.argmax(sum(members.wins.sum(axis=1) for members, _ in strata)))


def _sum_influences(side: Sequence[tuple[_Placements, int]], auc: float) -> Measurements:
    """Sum each patient's influence on the AUC (times the number of members), for its variance."""
    patients = np.concatenate([placements.patients for placements, _ in side])
    shifts = [placements.weight * (placements.wins[attack] - auc) for placements, attack in side]
    numbers = np.unique(patients, return_inverse=True)[1]
    return np.asarray(np.bincount(numbers, np.concatenate(shifts)), np.float64)
