"""The results that ZKFL-PQ published. These are quotations; tclearn measured none of them.

Source: arXiv 2603.03398, and `results/experiment_results.json` and the figures of its code
(github.com/edlansiaux/pq-zkfl-medical at b1aa9d6).
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final


@dataclass(frozen=True, slots=True)
class Quoted:
    """The paper's results for one protocol after ten rounds."""

    results: tuple[str, str, str, str, str]
    """Accuracy, loss, poisoned updates detected, and time and traffic per round."""
    dimensions: tuple[int, ...]
    """The six scores of the paper's radar chart, from 0 to 10, as its authors assigned them."""


PROTOCOLS: Final[Mapping[str, Quoted]] = {
    "plain": Quoted(("23.0 %", "15.4", "0 of 7", "0.15 s", "4.4 MB"), (0, 0, 3, 6, 0, 0)),
    "ml-kem": Quoted(("23.5 %", "21.1", "0 of 7", "2.38 s", "4.4 MB"), (10, 0, 3, 10, 0, 10)),
    "zkfl-pq-he": Quoted(("100.0 %", "0.00565", "7 of 7", "2.91 s", "0.1 MB"), (10,) * 6),
}
"""The paper's results for each protocol, by the name of our counterpart.

The 0.1 MB omit the parameters that are sent in plaintext.
"""

STAGES: Final[Mapping[str, str]] = {
    "train": "1.85 s (with ML-KEM)",
    "encrypt": "1.00 s",
    "decrypt": "0.05 s",
    "prove": "0.01 s",
    "check-proof": "< 0.01 s",
}
"""Time per round of ZKFL-PQ, by our name of the stage."""

ABLATION: Final[Mapping[tuple[float, int], str]] = {
    (1, 1): "3/3, 3/22",
    (2, 1): "3/3, 3/22",
    (5, 1): "3/3, 0/22",
    (5, 2): "6/6, 0/19",
    (5, 3): "9/9, 0/16",
    (10, 1): "3/3, 0/22",
    (50, 1): "3/3, 0/22",
}
"""Poisoned and honest updates refused in five rounds, by threshold and number of attackers."""
