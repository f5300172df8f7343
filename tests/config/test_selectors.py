"""Tags as the keys of a mapping, and sites in the spelling of their table."""

import pytest

from tclearn.config.errors import ScenarioError
from tclearn.loading.scenario import parse

REGIONS = """
scenario: case
hospitals: [n1, n2, n3, s1, s2]
tags: {region: {north: [n1, n2, n3], south: [s1, s2]}, size: {large: [n1, s1]}}
protocol:
  quorum_sets:
"""


def with_quorum_sets(thresholds):
    lines = [
        f"    {owner}: {{threshold: {threshold}, validators: [region=north, region=south]}}"
        for owner, threshold in {"default": 3, **thresholds}.items()
    ]
    return parse(REGIONS + "\n".join(lines), "x.yaml")


def test_a_tag_owns_a_quorum_set():
    assert with_quorum_sets({"region=south": 5}) == with_quorum_sets({"s1": 5, "s2": 5})


def test_a_hospital_with_two_owning_tags_needs_an_entry_of_its_own():
    tags = {"region=south": 5, "size=large": 4}
    with pytest.raises(ScenarioError, match="size=large: 's1'"):
        with_quorum_sets(tags)
    assert with_quorum_sets({"s1": 2, **tags}) == with_quorum_sets({"s1": 2, "s2": 5, "n1": 4})


def silenced(folder, selector, hospitals="by-site"):
    sites = ["St. Mary", "Liège", "Αθήνα", "101"]
    rows = [f"{sites[row % 4]},{row / 7},{row % 3 % 2}" for row in range(120)]
    (folder / "t.csv").write_text("\n".join(["site,x,y", *rows]), "utf-8")
    text = f"""
    scenario: x
    hospitals: {hospitals}
    data: {{source: t.csv, label: y, site: site, partition: by-site}}
    faults: [{{kind: silence, hospital: {selector}}}]
    """
    return [fault.hospital for fault in parse(text, "x.yaml", folder).faults]


def test_sites_are_spelled_as_in_the_table(tmp_path):
    assert silenced(tmp_path, "[St. Mary, Liège, Αθήνα]") == ["st-mary", "liege", "site-1"]
    assert silenced(tmp_path, "Liège", "[St. Mary, Liège, site-1, site-101]") == ["liege"]


def test_a_number_is_never_taken_for_a_site(tmp_path):
    with pytest.raises(ScenarioError, match="write site-101"):
        silenced(tmp_path, "101")
