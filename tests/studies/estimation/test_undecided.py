"""An undecided comparison projects no number of replications, but stored numbers stay."""

import json

import numpy as np
import pytest

from tclearn.studies.estimation.summary import summarise_rows
from tclearn.studies.presentation.headline import describe_finding
from tclearn.studies.results_schema import StudyFacts
from tests.support.studies import planned

DIFFERENCE = {"kind": "difference", "against": {"method": "m0"}}


def summarise(values, of="test_score", **question):
    """The results of a study whose methods have these values, one list for each."""
    methods = {f"m{index}": {"rounds": index + 1} for index in range(len(values))}
    tree = {"study": "s", "fidelity": "learning", "sweep": {"method": methods}}
    plan = planned(json.dumps(tree | {"question": {"kind": "mean", "of": of, **question}}))
    rows = {
        family.cell(None).id: [{of: float(value)} for value in own]
        for family, own in zip(plan.families, values, strict=True)
    }
    return summarise_rows(plan, lambda cell: rows[cell.id])


def draw_scores(effect, count):
    """Two methods whose paired differences have exactly this mean, in standard deviations."""
    noise = np.random.default_rng(0).normal(size=count)
    noise = (noise - noise.mean()) / noise.std(ddof=1)
    return np.full(count, 500_000), 500_000 + 10_000 * (effect + noise)


@pytest.mark.parametrize("question", [{}, DIFFERENCE], ids=["ranking", "difference"])
def test_a_stored_projection_is_kept_and_not_shown(question):
    facts = summarise(draw_scores(0.1, 8), **question)
    assert facts.to_json()["undecided"] == []
    projected = [{"cell": facts.cells[1].id, "against": None, "replications": 400}]
    stored = StudyFacts.model_validate(facts.to_json() | {"undecided": projected})
    assert stored.undecided == projected
    assert describe_finding(stored) == describe_finding(facts)
