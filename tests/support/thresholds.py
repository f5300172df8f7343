"""The runs that `tclearn threshold` makes of a small scenario, in this process."""

from tclearn.loading.scenario import parse
from tclearn.studies.threshold.designs import plan_control
from tclearn.studies.threshold.progress import ToleranceProgress, WorkMeter
from tclearn.studies.threshold.remembering import RememberingEngine
from tclearn.studies.threshold.scoring import Scorer
from tests.support.studies import Here

TURNS = """
scenario: turns
hospitals: 5
rounds: 5
model: {kind: logistic}
"""
UNPROTECTED = "data.semantics=4"
"""A setting with a known hole for the search to find: the vote has no floor and no step limit."""


def scorer_of(*settings, margin="3 %", engine=None, progress=None):
    control = plan_control(parse(TURNS, "turns", overrides=settings), margin)
    meter = WorkMeter(progress or ToleranceProgress())
    return Scorer(control, RememberingEngine(engine or Here(), lambda: False, meter))
