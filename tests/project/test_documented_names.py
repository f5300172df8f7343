"""The second promise of CONTRIBUTING.md: what the last release's manual shows still exists.

To remove a name on purpose, add an upgrade step to the changelog, and delete the name's line from
`tests/releases/documented.txt`.
"""

import pytest

from tclearn.cli.app import app
from tests.releases import documented, probe
from tests.releases.record import DOCUMENTED
from tests.support.places import ROOT
from tests.support.program import called

pytestmark = pytest.mark.slow

EXAMPLES = {
    "module tclearn.protocols": "module tclearn.protocol",
    "name tclearn.protocols:say": "name tclearn.protocols:shout",
    "argument tclearn:run workers": "argument tclearn:load_run workers",
    "attribute RunResult.rounds": "attribute StudyResults.rounds",
    "command ledger log": "command ledger erase",
    "flag audit --level": "flag run --level",
    "key scenario faults[](crash).hospital": "key scenario faults[](crash).attack",
    "key study replications": "key scenario replications",
    "extra images": "extra pictures",
}
"""A documented name of each kind, and a similar one that does not exist."""


@pytest.fixture(scope="module")
def session():
    return probe.Session(app, lambda words: called(*words)[:2])


def test_every_name_that_the_last_manual_shows_exists(session):
    lines = DOCUMENTED.read_text("utf-8").splitlines()
    assert set(EXAMPLES) <= set(lines)
    assert documented.find_missing(lines, ROOT, session) == []


def test_a_missing_name_of_each_kind_is_found(session):
    lines = [*EXAMPLES, *EXAMPLES.values()]
    assert documented.find_missing(lines, ROOT, session) == [*EXAMPLES.values()]


def test_the_next_release_lists_the_names_that_its_manual_shows_and_no_others(session):
    shown = set(documented.list_shown(ROOT, session))
    assert set(EXAMPLES) <= shown
    assert shown.isdisjoint({"module tclearn.cli.app", "extra test-quick"})
