"""Seven hospitals that train a logistic model in turn, as in the README."""

from tclearn.loading.scenario import parse
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn

SEVEN = """
scenario: seven
hospitals: 7
rounds: 10
model: logistic
signature: Ed25519
training: {baselines: none}
"""
WIDE = "data={source: low-dose, global_fraction: 5 %, test_fraction: 30 %, prepare: {scale: false}}"
"""A setting with more weights than shared validation rows; most honest steps exceed the limit."""
UNLIMITED = "validation.checks=[global, local]"


def seven(*settings):
    return parse(SEVEN, "seven.yaml", overrides=settings)


def learned(*settings):
    scenario = seven(*settings)
    return learn(scenario, bootstrap(scenario))


def poison(keys):
    return f"faults=[{{kind: poison, {keys}}}]"
