"""Gradient inversion: reconstructs patients from a plaintext update.

The first layer is dense. Its weights change by a sum over patients of error times features, its
biases by the sum of the errors: their quotient, unit by unit, is a mean of patients, and of a
single patient it is that patient. A rectifier that only one of a batch switches on isolates that
patient. Source: Phong et al., "Privacy-preserving deep learning via additively homomorphic
encryption", 2018. Attacks that search for patients (Zhu, Liu and Han, "Deep leakage from
gradients", 2019) find more, and are not implemented.
"""

import torch

from ..data import Samples
from ..models.model import ModelSpec, as_tensors, unflatten


def reconstruct_inputs(spec: ModelSpec, delta: torch.Tensor) -> torch.Tensor:
    """Return the input that each unit of the first layer leaks, float32[units, input_count].

    Units whose bias did not change leak nothing, and are omitted.
    """
    weights = unflatten(spec, delta)
    bias, weight = weights["layers.00.bias"], weights["layers.00.weight"]
    changed = bias.abs() > 1e-12
    inputs: torch.Tensor = weight[changed] / bias[changed, None]
    return inputs[inputs.isfinite().all(1)]


def reconstruction_correlation(
    spec: ModelSpec, reconstructed: torch.Tensor, samples: Samples
) -> torch.Tensor:
    """Return each patient's highest correlation with any reconstructed row, float32[n].

    Compare it with `class_mean_correlation`: patients of one class resemble each other anyway.

    Args:
        reconstructed: Rows of features, float32[k, input_count].
        samples: The patients.
    """
    features, _ = as_tensors(spec, samples)
    rows, patient_rows = (
        matrix - matrix.mean(1, keepdim=True) for matrix in (reconstructed, features)
    )
    rows, patient_rows = (
        matrix / matrix.norm(dim=1, keepdim=True).clamp(min=1e-12)
        for matrix in (rows, patient_rows)
    )
    nearest: torch.Tensor = (patient_rows @ rows.T).max(1).values
    return nearest


def class_mean_correlation(spec: ModelSpec, public: Samples, samples: Samples) -> torch.Tensor:
    """Return each patient's correlation with the mean of its class in a public set, float32[n].

    For a class that the public set lacks, the mean of the whole set is taken.
    """
    features, _ = as_tensors(spec, public)
    correlations = reconstruction_correlation(spec, features.mean(0, keepdim=True), samples)
    for label in set(public.labels.tolist()):
        mean = features[torch.tensor(public.labels == label)].mean(0, keepdim=True)
        is_of_class = torch.tensor(samples.labels == label)
        correlations = torch.where(
            is_of_class, reconstruction_correlation(spec, mean, samples), correlations
        )
    return correlations


def normal_interval(values: torch.Tensor) -> tuple[float, float, float]:
    """Return a mean over patients and its 95 % confidence interval (normal approximation)."""
    mean = float(values.mean())
    margin = 1.96 * float(values.std()) / len(values) ** 0.5 if len(values) > 1 else 2.0
    return mean, mean - margin, mean + margin
