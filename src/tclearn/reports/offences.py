"""Each kind of misconduct in words."""

from collections.abc import Mapping
from typing import Final

from tclearn.ledger.format.notice import Misconduct

OFFENCES: Final[Mapping[Misconduct, str]] = {
    Misconduct.EQUIVOCATION: "contradictory statements",
    Misconduct.FORK: "both branches of a fork",
    Misconduct.NORM: "an update with an invalid norm proof",
    Misconduct.OPENING: "a masked update other than the proven one",
    Misconduct.CLAIM: "a false claim about a mask",
    Misconduct.ROWS: "an overstated number of training rows",
    Misconduct.SUM: "a false sum of masked updates",
    Misconduct.SHARES: "false shares of a mask",
    Misconduct.UPDATES: "two updates for one round",
    Misconduct.VERDICT: "a verdict that contradicts its own scores",
}
"""What a hospital has signed, if it is convicted of each kind of misconduct."""
