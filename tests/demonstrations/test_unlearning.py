"""The membership attack on withdrawn patients, and what it claims to be able to find."""

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from tclearn.demonstrations.unlearning.measuring import estimate_excess, measure_unlearning
from tclearn.demonstrations.unlearning.membership_inference import attack_auc
from tclearn.loading.scenario import load

pytestmark = pytest.mark.slow

LOSSES = st.lists(st.integers(0, 4), min_size=1, max_size=6)


@given(LOSSES, LOSSES)
def test_the_auc_is_that_of_all_pairs(members, others):
    pairs = [(one < other) + (one == other) / 2 for one in members for other in others]
    assert attack_auc(np.array(members), np.array(others)) == pytest.approx(np.mean(pairs))


def test_the_smallest_detectable_effect_is_found_four_times_in_five():
    samples = [
        estimate_excess(each) for each in np.random.default_rng(1).normal(size=(500, 10)).tolist()
    ]
    effect = np.mean([each.detectable for each in samples])
    assert np.mean([each.low + effect > 0 for each in samples]) == pytest.approx(0.8, abs=0.06)
    assert estimate_excess([0.1, 0.1, 0.1]) is None


def test_the_attack_finds_withdrawn_patients_until_they_are_unlearned():
    changes = ["data.source=low-dose", "rounds=8", "withdraw.0.patients=30 %", "signature=Ed25519"]
    changes.append("training.baselines=none")
    models = measure_unlearning(load("patients-withdraw", changes), 3, lambda *_: None).models
    assert models["not unlearned"].excess.mean > 0.03 > abs(models["unlearned"].excess.mean)
