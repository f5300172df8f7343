"""Thresholds from what candidates were like: false alarms at the rate that is stated."""

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from tclearn.fl.errors import SpecError
from tclearn.fl.validation.adaptive_thresholds import ConformalCheck, StepLengthCheck

LOSSES = st.lists(st.integers(-1_000_000, 1_000_000), max_size=12)


@pytest.mark.parametrize("shape", ["normal", "standard_cauchy", "exponential"])
@pytest.mark.parametrize("history", [4, 20])
def test_false_alarms_come_at_the_stated_rate_however_losses_are_distributed(
    shape: str, history: int
) -> None:
    """What was refused is remembered, too, or alarms would make more alarms."""
    losses = (getattr(np.random.default_rng(1), shape)(size=4000) * 1000).astype(int).tolist()
    rule = ConformalCheck(history, least_ppm=0)
    alarms = [rule.tolerated(losses[now - history : now]) for now in range(history, len(losses))]
    rate = np.mean([loss > most for loss, most in zip(losses[history:], alarms, strict=True)])
    assert rate == pytest.approx(1 / (history + 1), abs=0.015)


@given(losses=LOSSES, loss=st.integers(-1_000_000, 1_000_000), history=st.integers(1, 6))
def test_a_loss_is_refused_exactly_if_none_so_large_was_seen(
    losses: list[int], loss: int, history: int
) -> None:
    rule = ConformalCheck(history, least_ppm=0)
    most, chance = rule.tolerated(losses), rule.chance(losses, loss)
    if len(losses) < history:
        assert most is chance is None
        return
    assert most is not None
    assert chance is not None
    assert 0 < chance <= 1_000_000
    if loss > 0:
        assert (loss > most) == (chance == 1_000_000 // (history + 1))


def test_the_usual_length_is_a_median_that_few_cannot_move() -> None:
    rule = StepLengthCheck(5, 2.0)
    assert rule.longest([]) is None
    assert rule.longest([10, 12, 11, 9_000, 9_000]) == 24
    assert rule.longest([500, 10, 10, 10, 10, 10]) == 20


def test_rules_that_make_no_sense_are_refused() -> None:
    with pytest.raises(SpecError, match="history is at least 1, not 0"):
        ConformalCheck(0, 0)
    with pytest.raises(SpecError, match="least_ppm is 0 to 1000000, not -1"):
        ConformalCheck(1, -1)
    with pytest.raises(SpecError, match=r"times_median is at least 1, not 0\.5"):
        StepLengthCheck(1, 0.5)
