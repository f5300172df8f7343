"""Membership inference by loss: a model tends to fit the patients that it was trained on better."""

import numpy as np
from torch.nn.functional import cross_entropy

from tclearn.fl.data import Samples
from tclearn.fl.data.dataset import Measurements
from tclearn.fl.models.model import ModelSpec, Weights, as_tensors, scores
from tclearn.fl.privacy.dp import number_patients
from tclearn.fl.tasks.ranking import auroc


def patient_losses(spec: ModelSpec, weights: Weights, samples: Samples) -> Measurements:
    """The mean cross-entropy over each patient's rows, float64[patients]."""
    features, labels = as_tensors(spec, samples)
    losses = cross_entropy(scores(spec, weights, features).double(), labels, reduction="none")
    patients = number_patients(samples)
    return np.asarray(np.bincount(patients, losses.numpy()) / np.bincount(patients), np.float64)


def attack_auc(members: Measurements, others: Measurements) -> float:
    """How often a member has a lower loss than a non-member; ties count half, 0.5 is chance."""
    losses = np.concatenate([members, others])
    is_other = np.arange(len(losses)) >= len(members)
    return float(auroc(losses, is_other))
