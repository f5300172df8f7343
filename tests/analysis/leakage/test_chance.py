"""The chance level of gradient inversion, on invented scores with a known leak."""

import pytest
import torch

from tclearn.analysis.leakage.patients import AttackScores, compare_with_chance


def draw_scores(rng, stratum, count, test_strata, leak):
    """A hospital of one stratum, whose reconstructions resemble everybody in that stratum."""
    trained = 0.5 + leak + 0.1 * torch.randn(count, generator=rng)
    unseen = 0.5 * (test_strata == stratum) + 0.1 * torch.randn(len(test_strata), generator=rng)
    return AttackScores(torch.full((count,), stratum), trained, unseen)


@pytest.mark.parametrize("leak", [0, 0.1])
def test_the_interval_covers_the_true_leak_among_unlike_hospitals(leak):
    rng, test_strata = torch.Generator().manual_seed(1), torch.arange(120) % 3
    covered = 0
    for _ in range(300):
        sizes = {0: 150, 1: 40, 7: 50}  # T has nobody like the patients of the last
        hospitals = [draw_scores(rng, *each, test_strata, leak) for each in sizes.items()]
        _, (_, low, high) = compare_with_chance(hospitals, test_strata)
        covered += low <= leak <= high
    assert 0.91 < covered / 300 < 0.98


def test_without_like_patients_there_is_no_chance_level():
    test_strata = torch.tensor([1, 1, 2])
    hospital = draw_scores(torch.Generator().manual_seed(1), 0, 5, test_strata, 0)
    assert compare_with_chance([hospital], test_strata) == (None, None)
