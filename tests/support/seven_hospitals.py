"""A small coalition that averages its updates, for attacks by several hospitals."""

from tclearn.loading.scenario import load
from tclearn.simulation.coalition.bootstrap import bootstrap
from tclearn.simulation.coalition.fl_only import learn
from tests.support.engine import MADE_BY
from tests.support.places import ROOT

SCENARIO = ROOT / "tests" / "cases" / "seven-hospitals" / "scenario.yaml"


def poison(number, attack):
    return f"{{kind: poison, hospital: hospital-{number}, attack: {attack}}}"


def hide(number, keys="shows: 0"):
    return f"{{kind: hide, hospital: hospital-{number}, {keys}}}"


def scenario_with(*settings, faults=()):
    return load(SCENARIO, [*settings, f"faults=[{', '.join(faults)}]"])


def learn_with(*settings, faults=()):
    scenario = scenario_with(*settings, faults=faults)
    return learn(scenario, bootstrap(scenario, MADE_BY))


def accuracy_of(outcome):
    """The accuracy on the test set, in percent."""
    return outcome.on_test.coalition / 10_000
