"""The defaults that protect patients follow the scenario, also after it was spelled out."""

from pathlib import Path

import pytest

from tclearn.config.errors import ScenarioError
from tclearn.datasets.semantics import CURRENT_SEMANTICS
from tclearn.loading.scenario import (
    announce_notes,
    check,
    parse,
    parse_document,
    resolved_yaml,
    scenario_digest,
)

PLAIN = "scenario: plain\n"
PRIVATE = PLAIN + "privacy: {epsilon: 3}\n"


@pytest.mark.parametrize(
    ("text", "fraction_ppm"),
    [
        (PLAIN, 250_000),
        (PLAIN + "privacy: none", 250_000),
        (PLAIN + "data: {local_fraction: auto}", 250_000),
        (PRIVATE, 0),
        (PRIVATE + "data: low-dose", 0),
        (PRIVATE + "data: {local_fraction: auto}", 0),
        (PRIVATE + "data: {local_fraction: 25 %}", 250_000),
    ],
)
def test_privacy_leaves_no_local_sets_unless_the_user_asks_for_them(text, fraction_ppm):
    scenario = parse(text, "s.yaml")
    assert scenario.data.local_fraction_ppm == fraction_ppm
    assert parse(resolved_yaml(scenario), "resolved.yaml") == scenario
    written = parse(text, "s.yaml", overrides=[f"data.local_fraction={fraction_ppm // 10_000} %"])
    assert scenario_digest(written) == scenario_digest(scenario)


@pytest.mark.parametrize(
    ("text", "setting", "fraction_ppm"),
    [
        (PLAIN, "privacy.epsilon=3", 0),
        (PRIVATE, "privacy=none", 250_000),
        (PLAIN + "data: {local_fraction: 25 %}", "privacy.epsilon=3", 250_000),
    ],
)
def test_a_resolved_file_pins_only_a_written_fraction(text, setting, fraction_ppm):
    resolved = resolved_yaml(parse(text, "s.yaml"))
    edited = parse(resolved, "resolved.yaml", overrides=[setting])
    assert edited.data.local_fraction_ppm == fraction_ppm


def test_a_recall_under_privacy_needs_a_written_fraction():
    with pytest.raises(ScenarioError, match=r"recall: .*data\.local_fraction.*'privacy'"):
        parse(PRIVATE + "recall: {}", "s.yaml")
    assert parse(PRIVATE + "recall: {}\ndata: {local_fraction: 25 %}", "s.yaml").recall


@pytest.mark.parametrize(
    ("text", "settings", "fraction_ppm"),
    [
        (PLAIN, [], 250_000),
        (PLAIN, ["privacy.epsilon=3"], 0),
        (PRIVATE, [], 0),
        (PRIVATE, ["data.local_fraction=25 %"], 250_000),
        (PRIVATE + "recall: {}\n", [], 250_000),
    ],
)
def test_a_file_of_an_earlier_release_does_not_pin_its_default(text, settings, fraction_ppm):
    stored = resolved_yaml(parse(text + "data: {local_fraction: 25 %}", "s.yaml"))
    old = stored.replace(f"semantics: {CURRENT_SEMANTICS.number}", "semantics: 13")
    assert parse(old, "old.yaml", overrides=settings).data.local_fraction_ppm == fraction_ppm


@pytest.mark.parametrize(("tolerance", "note_count"), [("auto", 0), ("5 %", 1)])
def test_only_a_fixed_local_tolerance_is_idle_under_privacy(tolerance, note_count):
    text = f"{PRIVATE}validation: {{epsilon_local: {tolerance}}}"
    document = parse_document(text, "s.yaml", Path())
    assert len(announce_notes(document, check(document), lambda _: None)) == note_count
