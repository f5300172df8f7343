"""Partitions the patients outside the shared validation, test and root sets among the hospitals.

Dirichlet split: Hsu, Qi and Brown, "Measuring the effects of non-identical data distribution for
federated visual classification", 2019, here per class over hospitals, as Yurochkin et al. do,
"Bayesian nonparametric federated learning of neural networks", ICML 2019. The minimum of ten: Li,
Diao, Chen and He, "Federated learning on non-IID data silos: an experimental study", ICDE 2022, who
draw until each hospital has them. Here patients are moved instead, so that one draw suffices.
"""

from collections.abc import Callable
from dataclasses import dataclass

import numpy as np

from .dataset import Labels, Rows
from .grouping import group_positions

SAMPLES_MIN = 10
"""The fewest patients that a hospital may have."""


@dataclass(frozen=True, slots=True)
class Iid:
    """Every hospital draws from the same distribution; parts differ in size by at most one."""


@dataclass(frozen=True, slots=True)
class Dirichlet:
    """Each class is divided over the hospitals in proportions drawn from Dirichlet(alpha).

    A hospital with fewer than `SAMPLES_MIN` gets random patients of the largest one.
    """

    alpha: float
    """Concentration: 0.1 is strongly skewed, 100 nearly even."""


@dataclass(frozen=True, slots=True)
class Quantity:
    """Hospitals of different sizes: their shares of the patients follow Dirichlet(alpha)."""

    alpha: float
    """The concentration, as in `Dirichlet`; all hospitals have the same class distribution."""


@dataclass(frozen=True, slots=True)
class BySite:
    """Each site of the data is a hospital, in the order of the sites."""

    wards: int = 1
    """The number of IID hospitals into which each site is split."""


@dataclass(frozen=True, slots=True)
class ByLabel:
    """The patients are sorted by class, and cut into equal parts (Karimireddy et al., 2022)."""


@dataclass(frozen=True, slots=True)
class Custom:
    """A function assigns each patient to a hospital."""

    assign: Callable[[Labels, int, np.random.Generator], Labels]
    """Maps the class of each patient, the number of hospitals and a generator to the hospital of
    each patient, from 0. It must give every hospital at least `SAMPLES_MIN`."""


Partition = Iid | Dirichlet | Quantity | BySite | ByLabel | Custom


def partition_patients(
    labels: Labels,
    sites: Labels,
    units: Rows,
    hospital_count: int,
    partition: Partition,
    rng: np.random.Generator,
) -> list[Rows]:
    """Assign patients to the hospitals, at least `SAMPLES_MIN` to each.

    Args:
        labels: The class of each patient.
        sites: The site of each patient.
        units: The patients that are divided.
        hospital_count: How many parts to make.
        partition: The method of partitioning.
        rng: The only randomness.
    """
    match partition:
        case Iid():
            return np.array_split(rng.permutation(units), hospital_count)
        case Dirichlet(alpha):
            parts = _partition_by_class(labels, units, hospital_count, alpha, rng)
            return rebalance_parts(parts, rng)
        case Quantity(alpha):
            return rebalance_parts(_split_by_dirichlet(units, hospital_count, alpha, rng), rng)
        case ByLabel():
            shuffled = rng.permutation(units)
            by_class = shuffled[np.argsort(labels[shuffled], kind="stable")]
            return np.array_split(by_class, hospital_count)
        case Custom(assign):
            hospitals = assign(labels[units], hospital_count, rng)
            return [units[hospitals == hospital] for hospital in range(hospital_count)]
        case BySite(wards):
            patients_by_site = (units[rows] for rows in group_positions(sites[units]).values())
            return [
                ward
                for site_patients in patients_by_site
                for ward in np.array_split(rng.permutation(site_patients), wards)
            ]


def _partition_by_class(
    labels: Labels,
    units: Rows,
    hospital_count: int,
    alpha: float,
    rng: np.random.Generator,
) -> list[Rows]:
    """Draw a Dirichlet partition, class by class."""
    pieces: list[list[Rows]] = [[] for _ in range(hospital_count)]
    for label in np.unique(labels[units]):
        chunks = _split_by_dirichlet(units[labels[units] == label], hospital_count, alpha, rng)
        for piece, chunk in zip(pieces, chunks, strict=True):
            piece.append(chunk)
    return [np.concatenate(piece) for piece in pieces]


def _split_by_dirichlet(
    units: Rows, count: int, alpha: float, rng: np.random.Generator
) -> list[Rows]:
    """Cut patients in random order into parts whose proportions are drawn."""
    shuffled = rng.permutation(units)
    proportions = rng.dirichlet(np.full(count, alpha))
    cuts = np.floor(np.cumsum(proportions[:-1]) * len(shuffled)).astype(np.int64)
    return np.split(shuffled, cuts)


def rebalance_parts(parts: list[Rows], rng: np.random.Generator) -> list[Rows]:
    """Move patients from the largest part, one at a time, to each part below `SAMPLES_MIN`.

    There are enough patients for all parts, so the largest always has one to spare. That patient is
    drawn at random, so the largest part keeps its class proportions on average.
    """
    members = [part.tolist() for part in parts]
    sizes = np.array([len(part) for part in parts])
    for receiver in np.flatnonzero(sizes < SAMPLES_MIN):
        while sizes[receiver] < SAMPLES_MIN:
            giver = int(np.argmax(sizes))
            members[receiver].append(members[giver].pop(int(rng.integers(sizes[giver]))))
            sizes[receiver] += 1
            sizes[giver] -= 1
    return [np.array(part, dtype=np.int64) for part in members]
