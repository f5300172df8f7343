"""Small scenarios in which hospitals score updates, and a rule invites."""

from tclearn.ledger.format.candidate import ModelCandidate
from tests.support.places import ROOT

COMMITTEE = str(ROOT / "tests/cases/committees/committee.py")
STAKE = str(ROOT / "tests/cases/committees/stake.py")


def committee_keys(file=COMMITTEE, fraction="100 %", faulty=0, **arguments):
    """The keys of seven hospitals with the `score` and the `combine` of a file."""
    combination = {"scoring": file, "rules": [file], "declared_faulty": faulty}
    return {
        "hospitals": 7,
        "training": {"scheme": "fedavg", "steps": 2, "fraction": fraction, "baselines": "none"},
        "validation": "none",
        "combination": combination | {"arguments": arguments},
    }


def list_models(blocks):
    """The models that some blocks record, accepted or not."""
    return [block.core.body for block in blocks if isinstance(block.core.body, ModelCandidate)]
