"""Old rules load from a file that tclearn has stored, and are refused from a user."""

import pytest

from tclearn.config.errors import ScenarioError
from tclearn.datasets.semantics import CURRENT_SEMANTICS, LAST_WITH_PAST_RULES
from tclearn.loading.scenario import parse, resolved_yaml

WRITTEN = "scenario: old\nhospitals: 4\n"
CURRENT = f"semantics: {CURRENT_SEMANTICS.number}"


def test_a_stored_file_runs_under_the_current_rules():
    scenario = parse(WRITTEN, "a.yaml")
    stored = resolved_yaml(scenario)
    assert CURRENT in stored
    assert parse(stored.replace(CURRENT, "semantics: 8"), "a.yaml").data == scenario.data


def test_old_rules_that_a_user_writes_are_refused():
    stored = resolved_yaml(parse(WRITTEN, "a.yaml"))
    for text, overrides in (WRITTEN + "data: {semantics: 8}", []), (stored, ["data.semantics=8"]):
        with pytest.raises(ScenarioError, match=LAST_WITH_PAST_RULES):
            parse(text, "a.yaml", overrides=overrides)
